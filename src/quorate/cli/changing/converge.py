"""`quorate plan` and `quorate apply`: list the changes that the cluster file requires, and make them."""

import asyncio
import time
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli import moment
from quorate.cli.changing import plan_output
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Format, Output
from quorate.cloud import applying
from quorate.design import firewall
from quorate.site import DEFAULT_FILE, Site

HAS_CHANGES = 3
"""An exit status. 2 means bad input."""


def plan(
    file: ClusterFile = DEFAULT_FILE,
    output: Output = Format.TEXT,
    detailed_exitcode: Annotated[
        bool, typer.Option("--detailed-exitcode", help=f"Exit with {HAS_CHANGES} if there are changes.")
    ] = False,
) -> None:
    """Show the changes that `apply` would make. Changes nothing."""
    site = Site.open(file)
    site.require_bmcs()
    site.enter().warn()
    found = asyncio.run(applying.preview(site))
    plan_output.show(site.design, found.prospects, output)
    terminal.warn(*found.warnings, *firewall.hints(site.cluster))
    if detailed_exitcode:
        raise typer.Exit(1 if found.would_fail else HAS_CHANGES if found.prospects else 0)


def apply(
    file: ClusterFile = DEFAULT_FILE,
    output: Output = Format.TEXT,
    verbose: Annotated[bool, typer.Option("--verbose", "-v", help="Print a line for each file.")] = False,
    max_outage: Annotated[
        str | None, typer.Option(metavar="DURATION", help="Change nothing if a longer outage of a service is expected.")
    ] = None,
) -> None:
    """Configure the hosts and the cluster as in the cluster file, and wait until the cluster is ready.

    Exit status 0: the cluster is ready. 1: a change failed, or the cluster isn't
    ready. That includes a node in standby or maintenance, and a compute node that
    is off; all other changes are made then.
    """
    quiet, started = output is Format.JSON, time.monotonic()
    limit = None if max_outage is None else moment.seconds(max_outage, "--max-outage", may_be_zero=True)
    site = Site.open(file)
    site.warn()
    site.require_bmcs()
    shown = progress(quiet=quiet)
    outcome = applying.apply(site.enter(), shown, verbose=verbose, max_outage=limit)
    stores = [] if outcome.maintenance else asyncio.run(applying.verify_stores(site, shown))
    outcome.notices += stores + outcome.offering_failures
    exceptions = {"planned work": outcome.maintenance, "compute nodes": outcome.compute_failures, "Cinder": stores}
    exceptions["offerings"] = outcome.offering_failures
    unready = " and ".join(name for name, found in exceptions.items() if found)
    ready = not unready
    if quiet:
        done = [{**plan_output.as_json(planned), "seconds": round(seconds, 1)} for planned, seconds in outcome.done]
        seconds = round(time.monotonic() - started, 1)
        whole = {"changed": bool(done), "steps": done, "ready": ready, "seconds": seconds, "notices": outcome.notices}
        failures = {name: str(error) for name, error in outcome.compute_failures.items()}
        terminal.out_json({**whole, "maintenance": outcome.maintenance, "compute_failures": failures})
    else:
        changes = f"Steps completed: {len(outcome.done)}." if outcome.done else "No changes were needed."
        terminal.out(f"Ready{unready and f', except for {unready}'}. {changes}")
        for sentence in outcome.maintenance:
            terminal.out(f"  {sentence}")
        terminal.warn(*outcome.notices, *applying.failures(outcome.compute_failures), *firewall.hints(site.cluster))
    raise typer.Exit(0 if ready else 1)
