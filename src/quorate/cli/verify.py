"""`quorate verify`: run OpenStack's own tests, Tempest, against the cloud."""

import asyncio
import json
import os
import re
import shutil
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated

import typer

from quorate.cli import first_server
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Format, Output
from quorate.drill.server import cloud
from quorate.drill.server.first import System
from quorate.errors import InputError, LabError, Refused
from quorate.lab import guest
from quorate.live import read, unmet
from quorate.progress import Progress, Silent
from quorate.services.identity import ADMIN_SECRET
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import locked
from quorate.verify import configuration, leftovers, preparation, results, selection, tempest
from quorate.verify.results import Outcome, Result
from quorate.verify.running import CONFIGURATION, Workers

APIS = (*first_server.APIS, "placement")
WITHOUT_SERVERS = re.compile(r"tempest\.api\.(identity|image|network|object_storage)\.(?!v2\.test_images_dependency)")


def register(app: typer.Typer) -> None:
    """Adds the command."""
    app.command()(verify)


def verify(
    file: ClusterFile = DEFAULT_FILE,
    full: Annotated[bool, typer.Option("--full", help="Run all API tests instead of the smoke tests.")] = False,
    only: Annotated[
        list[str] | None,
        typer.Option(
            "--only", metavar="PATTERN", help="Run the API tests that match a regular expression. Repeatable."
        ),
    ] = None,
    list_: Annotated[bool, typer.Option("--list", help="Print the names of the tests, and run none.")] = False,
    image: Annotated[
        str | None, typer.Option("--image", help="A public image for servers. Default: upload the lab's small guest.")
    ] = None,
    workers: Annotated[int, typer.Option("--workers", min=1, max=64, help="Tests that run at the same time.")] = 3,
    junit: Annotated[Path | None, typer.Option("--junit", help="Write the results as JUnit XML to this file.")] = None,
    output: Output = Format.TEXT,
) -> None:
    """Run OpenStack's own tests (Tempest) against the cloud, and delete what they have created.

    Exit status 0: no test failed. 1: a test failed, or something couldn't be deleted.
    """
    site, patterns = Site.open(file), selection.patterns(only or ())
    if site.cluster.services.identity is None:
        raise InputError(
            "the cluster has no OpenStack services", where=str(file), todo="`quorate drill` tests this cluster."
        )
    if junit and (junit.is_dir() or not os.access(junit.parent, os.W_OK)):
        raise InputError(f"{junit} can't be written", where="--junit", todo="Name a file in an existing folder.")
    shown = Silent() if output is Format.JSON else progress()
    with locked(site, "verify.lock", "`quorate verify`"):
        with shown.phase("Select Tempest's tests"):
            run = Run(site, Workers(tempest.python(), _empty_folder(site), site.authority.public_ca), shown)
            tests, run.results = selection.select(run.workers.tests(), patterns, full=full)
        if list_:
            print(*(test.partition("[")[0] for test in tests), sep="\n")
            return
        site.require_bmcs()
        needs_servers = site.cluster.compute_nodes and not all(map(WITHOUT_SERVERS.match, tests))
        system = (image or _guest(shown)) if needs_servers else None
        site.enter().lab.resolve_names()
        try:
            asyncio.run(run.test(tests, system, workers))
        finally:
            if junit and run.has_begun:
                junit.write_bytes(results.junit(run.results))
    _print(run, output)
    raise typer.Exit(1 if run.remaining or results.counts(run.results)[Outcome.FAILED] else 0)


@dataclass
class Run:
    """One run of Tempest."""

    site: Site
    workers: Workers
    shown: Progress
    results: list[Result] = field(default_factory=list)
    remaining: list[str] = field(default_factory=list)
    """What couldn't be deleted, each a sentence."""
    has_begun: bool = False

    async def test(self, tests: Sequence[str], image: System | str | None, workers: int) -> None:
        """Prepares the cloud, runs the tests, and cleans up, also after an interruption. Raises QuorateError."""
        site = self.site
        await _require_ready(site)
        apis = {name: site.design.services[name] for name in APIS if name in site.design.services}
        password, authority = site.secrets.read(ADMIN_SECRET).decode(), site.authority.ca
        settings = self.workers.folder / CONFIGURATION
        async with cloud.connected(apis, password, authority, self.shown, "The run isn't complete.") as connected:
            try:
                with connected.phase("Prepare the cloud"):
                    facts = await preparation.prepare(connected, apis, image, first_server.outside(site))
                folder, public_ca = self.workers.folder, self.workers.authority
                settings.write_text(configuration.text(site.cluster, facts, password, public_ca, folder))
                await self._run(tests, workers)
            finally:
                settings.unlink()
                with connected.phase("Clean up"):
                    self.remaining = await leftovers.delete(connected, apis)

    async def _run(self, tests: Sequence[str], workers: int) -> None:
        total, self.has_begun = len(tests) + len(self.results), True
        with self.shown.phase(f"Run {len(tests)} tests") as say:

            def report(result: Result) -> None:
                self.results.append(result)
                if result.outcome is not Outcome.SKIPPED:
                    name = result.name.removeprefix("tempest.api.")
                    cause = result.cause and f": {result.cause}"
                    say(f"{len(self.results)}/{total} {result.outcome}: {name}  {result.seconds:.1f} s{cause}")

            await self.workers.run(tests, workers, report)


async def _require_ready(site: Site) -> None:
    async with site.hosts() as hosts:
        missing = unmet(site.design, await read(hosts, site.design))
    if missing:
        raise Refused(
            f"the cluster isn't ready: {missing[0]}",
            where=str(site.path),
            means="Tests could fail for this reason alone.",
            todo="`quorate status` shows everything that is missing.",
        )


def _empty_folder(site: Site) -> Path:
    """The folder for Tempest's configuration and logs. Listing the tests needs no setting."""
    folder = site.folder / "verify"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(mode=0o700)
    (folder / CONFIGURATION).touch(mode=0o600)
    return folder


def _guest(shown: Progress) -> System:
    try:
        with shown.phase("System for servers"):
            return System(guest.build().disk, guest.MEMORY)
    except LabError as error:
        error.todo = f"Name a small public image of the cloud with --image. Or: {error.todo}"
        raise


def _print(run: Run, output: Format) -> None:
    if output is Format.JSON:
        tests = [
            {"name": each.name, "outcome": each.outcome, "detail": each.detail, "seconds": round(each.seconds, 1)}
            for each in run.results
        ]
        print(json.dumps({**results.counts(run.results), "tests": tests, "remaining": run.remaining}, indent=2))
        return
    for sentence in run.remaining:
        print(f"Warning: couldn't delete {sentence}", file=sys.stderr)
    failed = [each for each in run.results if each.outcome is Outcome.FAILED]
    for each in failed:
        print(f"Failed: {each.name}\n  {each.cause}")
    if failed:
        print(f"Tempest's log: {run.workers.folder / 'tempest.log'}")
    print(f"{results.summary(run.results)}.")
