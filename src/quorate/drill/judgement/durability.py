"""The search for every acknowledged write after a drill, on both replicas of a volume."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from quorate import live
from quorate.drill.clients import ledger
from quorate.drill.clients.ledger import Ledger
from quorate.drill.clients.probe import Probe
from quorate.drill.clients.record import Outcome, Record
from quorate.drill.judgement import replicas
from quorate.drill.judgement.replicas import Verify
from quorate.drill.spec import Drill, active_host
from quorate.errors import HostError
from quorate.live.settling import settle
from quorate.operations import switching
from quorate.progress import Progress

SETTLE_LIMIT = 10.0
"""Seconds for a cluster that should be ready already."""
SWITCH_OVER_LIMIT = 180.0


@dataclass(frozen=True)
class Holding:
    """The data of a service after a drill. With a replicated volume it is read on both replicas."""

    nodes: tuple[str, ...]
    """The nodes with a replica; none for a service without a volume."""
    ledgers: Mapping[str, Ledger]
    """By the node that was active when the data was read."""
    verify: Verify | None
    """None if the disks were not compared."""

    @property
    def lost(self) -> int | None:
        """The acknowledged writes that some replica lacks; None if no data was read."""
        return self._count(lambda found: found.lost)

    @property
    def duplicated(self) -> int | None:
        """The writes that some replica has more than once; None if no data was read."""
        return self._count(lambda found: found.duplicated)

    @property
    def disordered(self) -> int | None:
        """The writes that some replica has behind a later one; None if no data was read."""
        return self._count(lambda found: found.disordered)

    def _count(self, numbers: Callable[[Ledger], tuple[int, ...]]) -> int | None:
        return len(set().union(*map(numbers, self.ledgers.values()))) if self.ledgers else None


def acknowledged_between(record: Record, start: float, end: float) -> frozenset[int]:
    """The numbers of the writes that were acknowledged after a moment, and not after another."""
    return frozenset(
        write.number for write in record.writes if write.outcome is Outcome.ACKNOWLEDGED and start < write.ended <= end
    )


NO_DATA = Holding((), {}, None)
"""For a probe that writes nothing."""


@dataclass(frozen=True)
class Checked:
    """The result of the search."""

    holdings: Mapping[str, Holding]
    """By service."""
    problems: tuple[str, ...]
    """What could not be done, in sentences."""
    failures: tuple[str, ...]
    """The cluster's actions that failed in the meantime. They are cleaned up in its history."""


async def check(
    drill: Drill, probes: Mapping[str, Probe], records: Mapping[str, Record], progress: Progress
) -> Checked:
    """Searches the services for every acknowledged write.

    If the cluster is ready and the drill is `thorough`, each service on a volume is then switched over to the other
    replica and searched there, too, and DRBD compares both disks.
    """
    problems: list[str] = []
    failures: list[str] = []
    found: dict[str, dict[str, Ledger]] = {name: {} for name in probes}
    verified: dict[str, Verify] = {}

    async def search(name: str) -> None:
        try:
            with progress.phase(f"Searching {name} for all acknowledged {probes[name].what}") as say:
                host = await active_host(drill, name)
                compared = ledger.compare(records[name], await probes[name].read_back())
                found[name][host.name] = compared
                say(f"{name} on {host.name}: {compared.acknowledged} acknowledged, {len(compared.lost)} lost")
        except HostError as error:  # a service that doesn't answer is a problem of its own; the others are searched
            problems.append(f"{name} could not be searched for acknowledged writes: {error}")

    async def switch_over(name: str, to: str) -> None:
        with progress.phase(f"Planned switch-over of {name} to {to}") as say:
            await switching.switch_over(drill.hosts, drill.design, name, to)
            settled = await settle(drill.hosts, drill.design, say, SWITCH_OVER_LIMIT)
            failures.extend(settled.failures)
            if not settled.ready:
                problems.append(f"the cluster was not ready after a planned switch-over of {name}")
            elif (now := await live.active_on(drill.hosts, drill.design, name)) != to:
                problems.append(f"{name} moved by itself to {now} after a planned switch-over to {to}")

    settled = await settle(drill.hosts, drill.design, lambda _line: None, SETTLE_LIMIT)
    failures.extend(settled.failures)
    if not settled.ready:
        unmet = live.unmet(drill.design, await live.read(drill.hosts, drill.design))
        problems.extend(sentence.rstrip(".") for sentence in unmet)
    for name in probes:
        await search(name)
    for name in probes if settled.ready and drill.thorough else ():
        for volume in drill.design.volumes:
            if volume.name == drill.design.services[name].volume:
                here = next(iter(found[name]), volume.hosts[0])
                other = next(host for host in volume.hosts if host != here)
                await switch_over(name, other)
                await search(name)
                with progress.phase(f"Comparing both replicas of {name} block by block"):
                    verified[name] = await replicas.verify(await drill.hosts.host(other), volume)
    holdings = {name: Holding(_replica_nodes(drill, name), found[name], verified.get(name)) for name in probes}
    return Checked(holdings, tuple(problems), tuple(failures))


def _replica_nodes(drill: Drill, name: str) -> tuple[str, ...]:
    volume = drill.design.services[name].volume
    return next((each.hosts for each in drill.design.volumes if each.name == volume), ())
