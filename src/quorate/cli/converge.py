"""`quorate plan` and `quorate apply`: list the changes that the cluster file requires, and make them."""

import asyncio
import json
import sys
import time
from collections.abc import Mapping, Sequence
from typing import Annotated

import typer

from quorate.cli import clouds, moment, plan_output
from quorate.cli.backup_site import save_settings
from quorate.cli.plan_output import Prospect
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Format, Output
from quorate.converge import (
    ComputeNodes,
    Converging,
    Outcome,
    Phase,
    Step,
    changed_lines,
    consequences,
    failed_starts,
    sizes,
    steps,
)
from quorate.converge.compute_nodes import Result
from quorate.converge.requirements import all_at_once, unmet
from quorate.design import work_out
from quorate.errors import QuorateError, Refused
from quorate.hosts import Hosts
from quorate.live import State, faults, interpret, planned, requests, wait_until_ready
from quorate.live.effects import by_service
from quorate.live.settling import settle
from quorate.progress import Progress, Say, Silent
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import only_one
from quorate.steps.host import clocks
from quorate.steps.storage import volume_stores
from quorate.steps.storage.ceph_access import ceph_steps
from quorate.steps.storage.stores import store_steps

HAS_CHANGES = 3
"""An exit status. 2 means bad input."""
SETTLE_TIMEOUT = 180.0
"""Seconds for changed services to start and for temporary failures to end, before the wait for "ready" begins."""


def register(app: typer.Typer) -> None:
    """Adds the commands."""
    app.command()(plan)
    app.command()(apply)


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

    async def look() -> tuple[list[Prospect], list[str], bool]:
        async with site.hosts() as hosts:
            prospects, result = await _prospects(site, hosts)
            due = [each.planned.step for each in prospects]
            bare = [step.host for step in due if step.host and step.phase is Phase.PYTHON]
            found = await unmet(site.cluster, site.design, hosts, bare)
            warnings = [
                *result.notices,
                *await _clocks(site, hosts, result),
                *(f"`apply` will refuse {each.host}: {each.what}. {each.todo}" for each in found),
                *_failures(result.failures),
            ]
            return prospects, warnings, bool(found or result.failures)

    prospects, warnings, has_failed = asyncio.run(look())
    plan_output.show(site.design, prospects, output)
    _warn(warnings)
    if detailed_exitcode:
        raise typer.Exit(1 if has_failed else HAS_CHANGES if prospects else 0)


async def _prospects(site: Site, hosts: Hosts) -> tuple[list[Prospect], Result]:
    """All steps that are due; and the plan of the compute nodes, with the notices of all hosts."""
    async with all_at_once(site.cluster, site.design, hosts):
        converging, compute_nodes = await _converging(site, hosts, steps(site.design, site.secret))
        own = await converging.plan()
    result = await compute_nodes.plan()
    result.notices[:0] = own.notices
    prospects = []
    for due, view in ((own.planned, own.view), ([each for each, _ in result.done], result.view)):
        lines = await changed_lines.read(due, site.design, site.secret, view, hosts)
        for each in due:
            found = await consequences.of_step(each.step, site.design, view, hosts)
            prospects.append(Prospect(each, lines.get((each.step.host, each.step.title), []), found))
    return prospects, result


async def _refuse_outages(site: Site, hosts: Hosts, limit: float) -> None:
    prospects, _ = await _prospects(site, hosts)
    effects = by_service(site.design, (effect for each in prospects for effect in each.effects))
    if over := "".join(f"\n  - {each.service}: {each.outage}" for each in effects if each.seconds > limit):
        raise Refused(
            f"the changes would interrupt services for more than {limit:g} s:{over}",
            where="--max-outage",
            means="Nothing was changed.",
            todo="`quorate plan` shows the reasons. Raise or omit the limit when an outage suits you.",
        )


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
    shown = Silent() if quiet else progress()
    outcome = converge(site.enter(), shown, verbose=verbose, max_outage=limit)
    stores = [] if outcome.maintenance else asyncio.run(_verify_stores(site, shown))
    outcome.notices += stores
    exceptions = {"planned work": outcome.maintenance, "compute nodes": outcome.compute_failures, "Cinder": stores}
    unready = " and ".join(name for name, found in exceptions.items() if found)
    ready = not unready
    if quiet:
        done = [{**plan_output.as_json(planned), "seconds": round(seconds, 1)} for planned, seconds in outcome.done]
        seconds = round(time.monotonic() - started, 1)
        whole = {"changed": bool(done), "steps": done, "ready": ready, "seconds": seconds, "notices": outcome.notices}
        failures = {name: str(error) for name, error in outcome.compute_failures.items()}
        print(json.dumps({**whole, "maintenance": outcome.maintenance, "compute_failures": failures}, indent=2))
    else:
        changes = f"Steps completed: {len(outcome.done)}." if outcome.done else "No changes were needed."
        print(f"Ready{unready and f', except for {unready}'}. {changes}")
        for sentence in outcome.maintenance:
            print(f"  {sentence}")
        _warn(outcome.notices)
        _warn(_failures(outcome.compute_failures))
    raise typer.Exit(0 if ready else 1)


async def _verify_stores(site: Site, shown: Progress) -> list[str]:
    async with site.hosts() as hosts:
        return await volume_stores.verify(hosts, site.cluster, shown)


def converge(
    site: Site, shown: Progress | None = None, *, verbose: bool = False, max_outage: float | None = None
) -> Outcome:
    """Applies the cluster file and waits until the cluster is ready, or only planned work is missing. Raises
    QuorateError.
    """
    shown = shown or progress()
    clouds.write(site)
    all_steps = steps(site.design, site.secret)  # refuses bad secrets and certificates before any connection

    async def bring_about() -> Outcome:
        async with site.hosts() as hosts:
            if max_outage is not None:
                await _refuse_outages(site, hosts, max_outage)
            async with all_at_once(site.cluster, site.design, hosts):
                converging, compute_nodes = await _converging(site, hosts, all_steps)
                outcome = await converging.apply(shown, verbose=verbose)
            state = interpret(outcome.view, site.design)
            if outcome.done or faults(site.design, state):
                with shown.phase("Wait until the cluster is ready") as say:
                    state = await _until_ready(hosts, site, say, after_changes=bool(outcome.done))
                if outcome.notices:  # Pacemaker may have restarted these services in the meantime
                    outcome.notices = await converging.notices()
            outcome.maintenance = tuple(planned(site.design, state))
            of_compute_nodes = await compute_nodes.apply(shown, verbose=verbose)
            outcome.done += of_compute_nodes.done
            outcome.notices += of_compute_nodes.notices
            if any(each.clock for each in outcome.view.values()):
                outcome.notices += await _clocks(site, hosts, of_compute_nodes)
            outcome.compute_failures = of_compute_nodes.failures
            return outcome

    with only_one(site):
        outcome = asyncio.run(bring_about())
        save_settings(site, shown)
    return outcome


async def _until_ready(hosts: Hosts, site: Site, say: Say, *, after_changes: bool) -> State:
    async with failed_starts.watched(site.design, hosts, say):
        if after_changes:  # for example a broker that was slow to find its peers
            settled = await settle(hosts, site.design, say, SETTLE_TIMEOUT, despite_maintenance=True)
            for failure in settled.failures:
                say(f"failed temporarily, now recovered: {failure}")
        return await wait_until_ready(hosts, site.design, say, despite_maintenance=True)


async def _converging(site: Site, hosts: Hosts, all_steps: Sequence[Step]) -> tuple[Converging, ComputeNodes]:
    cluster, design = site.cluster, site.design
    # Without Identity there is no API.
    if cluster.services.identity and (size := await sizes.measure(hosts, cluster.nodes)) > 1:
        cluster = cluster.model_copy(update={"size": size})
        design = work_out(cluster)
        all_steps = steps(design, site.secret)
    all_steps = (*map(clocks.InstallChrony, cluster.nodes), *all_steps)
    # The inspection also collects the state that `live` needs. So a run without changes needs no second one.
    all_steps = (*all_steps, *ceph_steps(cluster, all_steps, site.secret), *store_steps(cluster, all_steps))
    controllers = Converging(cluster, design, all_steps, hosts, also=requests(design))
    return controllers, ComputeNodes(cluster, design, site.secret, hosts)


async def _clocks(site: Site, hosts: Hosts, result: Result) -> list[str]:
    working = [name for name in site.cluster.dedicated_nodes if name not in result.failures]
    return await clocks.look(hosts, site.cluster.nodes, working)


def _failures(errors: Mapping[str, QuorateError]) -> list[str]:
    """Why compute nodes aren't ready, with the solutions."""
    return [
        f"compute node {name}: {error.what.removesuffix('.')}. {error.todo}".rstrip() for name, error in errors.items()
    ]


def _warn(notices: Sequence[str]) -> None:
    """Prints warnings that need action by the operator."""
    for notice in notices:
        print(f"Warning: {notice}", file=sys.stderr)
