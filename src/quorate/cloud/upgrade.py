"""Package updates of a whole site: what blocks them, and the hosts in turn."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol

from quorate.backup import failures
from quorate.cloud import health, maintenance
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts
from quorate.hosts.turns import in_turns
from quorate.hosts.waiting import until
from quorate.live.effects import Effect, by_service
from quorate.operations import draining, updates, upgrading
from quorate.operations.draining import Terms
from quorate.operations.upgrading import Candidate
from quorate.progress import Progress
from quorate.reconcile.audit import Audit, look
from quorate.site import Site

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
    revert: bool = False


class Operator(Protocol):
    """Gets each part of the preview as soon as it is known."""

    def updates(self, found: Sequence[Candidate]) -> None:
        """The packages of each host."""

    def stuck(self, restarted: Stuck, left_out: Stuck) -> None:
        """The servers that can't move."""

    def effects(self, expected: Sequence[Effect]) -> None:
        """The effects on clients."""


async def announce(
    site: Site,
    backup_hosts: Sequence[str],
    only: Sequence[str],
    operator: Operator,
    shown: Progress,
    *,
    stop_servers: bool,
    revert: bool = False,
) -> Plan:
    """Shows the updates and their effects. Raises Refused with all blockers.

    `revert` needs no healthy cloud, because a fault is its usual reason.
    """
    async with site.hosts() as hosts:
        with shown.phase("Look for updates"):
            found = await upgrading.survey(site, hosts, only, revert=revert)
        operator.updates(found)
        plan = Plan([each for each in found if each.is_due])
        blockers = [f"{each.name}: {blocker}" for each in found for blocker in each.blockers]
        if revert and not plan.due and not blockers:
            raise Refused(
                "no host has a previous environment to return to",
                means="`--revert` undoes only the upgrade to the present lock, and no update of Debian's packages.",
                todo="For other versions, run `quorate packages pin`, and then `quorate upgrade`.",
            )
        if plan.due and not blockers:
            blockers += await _without_backup(hosts, backup_hosts)
        is_new = bool(plan.due) and not plan.due[0].has_begun
        if is_new and not revert:
            blockers += await _faults(site, hosts)
        if plan.due and not blockers:
            plan = await _with_servers(site, hosts, plan.due, operator, stop_servers=stop_servers)
        if is_new and not blockers:
            expected = []
            for each in plan.due[:1] if revert else plan.due:  # the cloud may spare no other before its repair
                try:
                    expected += (await draining.maintain(site, hosts, each.name, terms=plan.terms)).effects
                except Refused as error:
                    blockers.append(error.what.replace("\n", "\n  "))
            if plan.due:
                operator.effects(by_service(site.design, expected))
    if reasons := "".join(f"\n  - {each}" for each in blockers):
        todo = "Solve that, and run this command again."
        raise Refused(f"the upgrade is blocked:{reasons}", means="No package was changed.", todo=todo)
    return replace(plan, revert=revert)


async def _with_servers(
    site: Site, hosts: Hosts, due: Sequence[Candidate], operator: Operator, *, stop_servers: bool
) -> Plan:
    """Shows the servers that can't move. Only these may be stopped later."""
    if not (names := [each.name for each in due if each.name in site.cluster.compute_nodes]):
        return Plan(due)
    before = await look(hosts, site.design)
    held = Terms(before.endangered)
    stuck = {name: await draining.Hypervisor(site, hosts, name, upgrading.REASON, held).stuck() for name in names}
    stuck = {name: own for name, own in stuck.items() if own}
    restarted = {name: own for name, own in stuck.items() if stop_servers and not own.keys() & held.held.keys()}
    others = {name: own for name, own in stuck.items() if name not in restarted}
    operator.stuck(restarted, others)
    left_out = {} if due[0].has_begun else others  # the return of an unfinished host may make room
    terms = Terms(held.held, frozenset(server for own in restarted.values() for server in own))
    return Plan([each for each in due if each.name not in left_out], left_out, terms, before)


async def _without_backup(hosts: Hosts, names: Sequence[str]) -> list[str]:
    for name in names:
        if missing := await failures.missing_programs(await hosts.host(name)):
            return [f"{name}: the backup needs {', '.join(missing)}. {failures.INSTALL} Or add `--no-backup`."]
    return []


async def carry_out(site: Site, plan: Plan, shown: Progress) -> Stuck:
    """Returns the hosts that it had to leave out. Before it drains the first one, it checks the packages of all."""
    due, left_out = plan.due, {}
    environments = {each.name: each.environment for each in due if each.environment}
    async with site.hosts() as hosts:

        async def download(name: str) -> None:
            await updates.download(await hosts.host(name))

        async def check(name: str) -> None:
            host = await hosts.host(name)
            await updates.check_patches(host, await updates.available(host), say, "No package was changed.")

        async def prepare(name: str) -> None:
            await environments[name].prepare(await hosts.host(name), say)

        with shown.phase("Check the packages" if plan.revert else "Download the packages") as say:
            if not plan.revert:
                await in_turns(hosts, [each.name for each in due if not each.has_begun], download)
                await in_turns(hosts, [each.name for each in due if each.uses_debian], check)
            await in_turns(hosts, environments, prepare)
        # A fault of the new packages may last until all hosts are back.
        is_faulty = plan.revert and bool(await _faults(site, hosts))
        for each in due:
            with shown.phase(f"Upgrade {each.name}") as say, hosts.briefly(each.name):
                if stuck := await upgrading.upgrade(
                    site, hosts, each.name, say, plan.terms, each.environment, revert=plan.revert
                ):
                    left_out[each.name] = stuck
                if not is_faulty or each is due[-1]:
                    say("waiting until the cloud is healthy")
                    await _await_health(site, hosts, each.name)
        if plan.before:
            with shown.phase("Compare the records with the compute nodes") as say:
                await maintenance.warn_of_changes(site, hosts, plan.before, say)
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
