"""`quorate upgrade`: package updates of the whole cloud, one host at a time."""

import asyncio
from collections.abc import Sequence
from typing import Annotated

import typer

from quorate import live
from quorate.backup import failures
from quorate.cli import backup, effects
from quorate.cli.progress import progress
from quorate.cli.routine import Yes
from quorate.cli.site import ClusterFile
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts
from quorate.hosts.turns import in_turns
from quorate.hosts.waiting import until
from quorate.live.effects import by_service
from quorate.monitoring import health
from quorate.operations import draining, updates, upgrading
from quorate.operations.upgrading import Candidate
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import only_one

HEALTH_TIMEOUT = 600.0


def register(app: typer.Typer) -> None:
    """Adds the command."""
    app.command()(upgrade)


def upgrade(
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only show the updates and the blockers.")] = False,
    backup_to: Annotated[str | None, typer.Option(metavar="FOLDER", help="As `--to` of `quorate backup`.")] = None,
    no_backup: Annotated[bool, typer.Option("--no-backup", help="Make no backup first.")] = False,
    yes: Yes = False,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Install package updates on all hosts, one at a time, with a reboot where it is needed."""
    site = Site.open(file)
    database = site.cluster.services.database
    backup_hosts = database.on if database and not no_backup else ()
    with only_one(site.enter()):
        if not (due := asyncio.run(_announce(site, backup_hosts))):
            print("No host has updates to install.")
        if dry_run or not due:
            return
        if not yes:
            typer.confirm("Upgrade these hosts?", abort=True)
        if backup_hosts:
            backup.make(site, backup_to)
        asyncio.run(_upgrade(site, due))
    print(f"Upgraded: {', '.join(each.name for each in due)}.")


async def _announce(site: Site, backup_hosts: Sequence[str]) -> list[Candidate]:
    """Prints the updates and their effects. Raises Refused with all blockers."""
    async with site.hosts() as hosts:
        with progress().phase("Look for updates"):
            found = await upgrading.survey(site, hosts)
        _show(found)
        due = [each for each in found if each.is_due]
        blockers = [f"{each.name}: {blocker}" for each in found for blocker in each.blockers]
        if due and not blockers:
            blockers += await _without_backup(hosts, backup_hosts)
        if due and not due[0].has_begun and not (blockers := blockers + await _faults(site, hosts)):
            expected = []
            for each in due:
                try:
                    expected += (await draining.maintain(site, hosts, each.name)).effects
                except Refused as error:
                    blockers.append(error.what.replace("\n", "\n  "))
            effects.show(by_service(site.design, expected))
    if reasons := "".join(f"\n  - {each}" for each in blockers):
        todo = "Solve that, and run this command again."
        raise Refused(f"the upgrade is blocked:{reasons}", means="No package was changed.", todo=todo)
    return due


async def _without_backup(hosts: Hosts, names: Sequence[str]) -> list[str]:
    for name in names:
        if missing := await failures.missing_programs(await hosts.host(name)):
            return [f"{name}: the backup needs {', '.join(missing)}. {failures.INSTALL} Or add `--no-backup`."]
    return []


def _show(found: Sequence[Candidate]) -> None:
    alike: dict[tuple[str, ...], list[str]] = {}
    for each in found:
        lines = [f"{name} {old or '(new)'} -> {new}" for name, (old, new) in sorted(each.updates.versions.items())]
        lines += [f"{name} is kept back by apt" for name in each.updates.kept_back]
        lines += ["continues an unfinished upgrade"] * each.has_begun + ["reboots"] * each.reboots
        if lines:
            alike.setdefault(tuple(lines), []).append(each.name)
    for text, names in alike.items():
        print(", ".join(names), *text, sep="\n  ", flush=True)


async def _upgrade(site: Site, due: Sequence[Candidate]) -> None:
    async with site.hosts() as hosts:

        async def download(name: str) -> None:
            await updates.download(await hosts.host(name))

        with progress().phase("Download the packages"):
            await in_turns(hosts, [each.name for each in due if not each.has_begun], download)
        for each in due:
            with progress().phase(f"Upgrade {each.name}") as say, hosts.briefly(each.name):
                await upgrading.upgrade(site, hosts, each.name, say)
                say("waiting until the cloud is healthy")
                await _await_health(site, hosts, each.name)


async def _await_health(site: Site, hosts: Hosts, name: str) -> None:
    faults = ["Its state can't be read."]

    async def is_healthy() -> bool:
        faults[:] = await _faults(site, hosts)
        return not faults

    if not await until(is_healthy, HEALTH_TIMEOUT, every=3):
        raise HostError(
            "\n  - ".join([f"the cloud isn't healthy after the upgrade of {name}:", *faults]),
            means="No further host was changed.",
            todo="`quorate status` shows what to do. Then run `quorate upgrade` again.",
        )


async def _faults(site: Site, hosts: Hosts) -> list[str]:
    return (await health.look(site, hosts, await live.read(hosts, site.design))).missing
