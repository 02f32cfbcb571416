"""`quorate upgrade`: package updates of the whole cloud, one host at a time."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Annotated

import typer

from quorate.backup import failures
from quorate.cli import audit, backup, effects
from quorate.cli.progress import progress
from quorate.cli.routine import Yes, require_host
from quorate.cli.site import ClusterFile
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts
from quorate.hosts.turns import in_turns
from quorate.hosts.waiting import until
from quorate.live.effects import by_service
from quorate.monitoring import health
from quorate.operations import draining, updates, upgrading
from quorate.operations.draining import Terms
from quorate.operations.upgrading import Candidate
from quorate.reconcile.audit import Audit, look
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import only_one

HEALTH_TIMEOUT = 600.0
Stuck = Mapping[str, Mapping[str, str]]
"""By host: its servers that can't move, each with the reason."""


@dataclass(frozen=True)
class Plan:
    """What the preview has shown."""

    due: Sequence[Candidate]
    left_out: Stuck = field(default_factory=dict)
    terms: Terms = draining.USUAL
    before: Audit | None = None
    """None if no host with servers is due."""


def register(app: typer.Typer) -> None:
    """Adds the command."""
    app.command()(upgrade)


def upgrade(
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only show the updates and the blockers.")] = False,
    backup_to: Annotated[str | None, typer.Option(metavar="FOLDER", help="As `--to` of `quorate backup`.")] = None,
    no_backup: Annotated[bool, typer.Option("--no-backup", help="Make no backup first.")] = False,
    yes: Yes = False,
    file: ClusterFile = DEFAULT_FILE,
    host: Annotated[
        list[str] | None, typer.Option("--host", metavar="NAME", help="Only this host. Can be repeated.")
    ] = None,
    stop_servers: Annotated[
        bool, typer.Option("--stop-servers", help="Restart the servers that can't move, with their host.")
    ] = False,
) -> None:
    """Install package updates on all hosts, one at a time, with a reboot where it is needed.

    A host with servers that can't move is left out, and the exit status is 1.
    """
    site = Site.open(file)
    for name in host or ():
        require_host(site, name, "--host")
    database = site.cluster.services.database
    backup_hosts = database.on if database and not no_backup else ()
    with only_one(site.enter()):
        plan = asyncio.run(_announce(site, backup_hosts, host or (), stop_servers=stop_servers))
        if not plan.due and not plan.left_out:
            print("No host has updates to install.")
        left_out = plan.left_out
        if plan.due and not dry_run:
            if not yes:
                typer.confirm("Upgrade these hosts?", abort=True)
            if backup_hosts:
                backup.make(site, backup_to)
            left_out = {**left_out, **asyncio.run(_upgrade(site, plan))}
            print(f"Upgraded: {', '.join(each.name for each in plan.due if each.name not in left_out) or 'no host'}.")
    if left_out:
        raise Refused(
            "\n".join(["servers keep hosts from their upgrade:", *_lines(left_out)]),
            means="These hosts are in service, and still need their updates or their reboot.",
            todo="Solve that, and run this command again. Or restart the servers with their host: "
            f"`quorate upgrade --host {next(iter(left_out))} --stop-servers`",
        )


async def _announce(site: Site, backup_hosts: Sequence[str], only: Sequence[str], *, stop_servers: bool) -> Plan:
    """Prints the updates and their effects. Raises Refused with all blockers."""
    async with site.hosts() as hosts:
        with progress().phase("Look for updates"):
            found = await upgrading.survey(site, hosts, only)
        _show(found)
        plan = Plan([each for each in found if each.is_due])
        blockers = [f"{each.name}: {blocker}" for each in found for blocker in each.blockers]
        if plan.due and not blockers:
            blockers += await _without_backup(hosts, backup_hosts)
        is_new = bool(plan.due) and not plan.due[0].has_begun
        if is_new:
            blockers += await _faults(site, hosts)
        if plan.due and not blockers:
            plan = await _with_servers(site, hosts, plan.due, stop_servers=stop_servers)
        if is_new and not blockers:
            expected = []
            for each in plan.due:
                try:
                    expected += (await draining.maintain(site, hosts, each.name, terms=plan.terms)).effects
                except Refused as error:
                    blockers.append(error.what.replace("\n", "\n  "))
            if plan.due:
                effects.show(by_service(site.design, expected))
    if reasons := "".join(f"\n  - {each}" for each in blockers):
        todo = "Solve that, and run this command again."
        raise Refused(f"the upgrade is blocked:{reasons}", means="No package was changed.", todo=todo)
    return plan


async def _with_servers(site: Site, hosts: Hosts, due: Sequence[Candidate], *, stop_servers: bool) -> Plan:
    """Prints the servers that can't move. Only these may be stopped later."""
    if not (names := [each.name for each in due if each.name in site.cluster.compute_nodes]):
        return Plan(due)
    before = await look(hosts, site.design)
    held = Terms(before.endangered)
    stuck = {name: await draining.Hypervisor(site, hosts, name, upgrading.REASON, held).stuck() for name in names}
    stuck = {name: own for name, own in stuck.items() if own}
    restarted = {name: own for name, own in stuck.items() if stop_servers and not own.keys() & held.held.keys()}
    others = {name: own for name, own in stuck.items() if name not in restarted}
    if restarted:
        print(
            "These servers can't move. They are stopped, and start again with their host:", *_lines(restarted), sep="\n"
        )
    if others:
        print("These servers can't move, so their hosts are left out:", *_lines(others), sep="\n")
    left_out = {} if due[0].has_begun else others  # the return of an unfinished host may make room
    terms = Terms(held.held, frozenset(server for own in restarted.values() for server in own))
    return Plan([each for each in due if each.name not in left_out], left_out, terms, before)


def _lines(stuck: Stuck) -> list[str]:
    return [f"  - {name}: the server {server} {why}" for name, own in stuck.items() for server, why in own.items()]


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


async def _upgrade(site: Site, plan: Plan) -> Stuck:
    """Returns the hosts that it had to leave out."""
    due, left_out = plan.due, {}
    async with site.hosts() as hosts:

        async def download(name: str) -> None:
            await updates.download(await hosts.host(name))

        with progress().phase("Download the packages"):
            await in_turns(hosts, [each.name for each in due if not each.has_begun], download)
        for each in due:
            with progress().phase(f"Upgrade {each.name}") as say, hosts.briefly(each.name):
                if stuck := await upgrading.upgrade(site, hosts, each.name, say, plan.terms):
                    left_out[each.name] = stuck
                say("waiting until the cloud is healthy")
                await _await_health(site, hosts, each.name)
        if plan.before:
            await audit.warn_of_changes(site, hosts, plan.before)
    return left_out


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
    return (await health.look(site, hosts)).missing
