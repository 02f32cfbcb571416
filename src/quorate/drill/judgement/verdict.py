"""The verdict of a drill: every measurement beside its objective.

A drill is `kept` if every objective was met and every check that applies has passed: downtime plus its precision
within the objective, every acknowledged row on both replicas, replicas that are equal block by block, the node fenced
through its BMC, and one primary at every moment in the journals of all nodes. An impossible check counts as failed,
except the one for duplicate addresses.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from quorate.drill.audit.audit import Audit
from quorate.drill.audit.phases import Phase
from quorate.drill.clients.outage import Clients
from quorate.drill.judgement.durability import Holding
from quorate.drill.prediction.forecast import ComparedForecast
from quorate.drill.prediction.recovery import ObservedRecovery


@dataclass(frozen=True)
class Promise:
    """The objective."""

    downtime: float | None
    """Seconds; None if no objective applies, as for more than one failure."""
    lost_writes: int


@dataclass(frozen=True)
class ServiceResult:
    """The result of one service, or of one address."""

    service: str
    what: str
    """The plural of one operation: `rows`."""
    before: str
    """The active node before the fault."""
    after: str | None
    """The active node when the cluster was ready again, before any switch-over by the drill."""
    volume: str | None
    promise: Promise
    clients: Clients
    holding: Holding
    phases: tuple[Phase, ...]
    """Of its recovery."""
    writes: bool = True
    """Whether its probe writes data that can be searched for; that of an address doesn't."""

    def broken(self, thorough: bool) -> list[str]:
        """The reasons for `broken`, in sentences; none if it is `kept`. See `Verdict.thorough`."""
        return [*self._broken_for_clients(), *self._broken_data(), *(self._broken_replicas() if thorough else ())]

    def _broken_for_clients(self) -> list[str]:
        outage = self.clients.outage
        if outage is None:
            return ["no operation was acknowledged before the fault, so the downtime can't be measured"]
        for gap in (outage.gap, *outage.others):
            if gap.end is None:
                return [f"no answer to clients for {gap.seconds:.1f} s, until the probe ended"]
        if self.promise.downtime is not None and outage.downtime + outage.precision > self.promise.downtime:
            measured = f"{outage.downtime:.2f} ± {outage.precision:.2f} s"
            return [f"downtime of {measured} isn't within the objective of {self.promise.downtime:g} s"]
        return []

    def _broken_data(self) -> list[str]:
        found = []
        if not self.clients.complete:
            found.append("the probe ended early, so its record may lack operations")
        if not self.writes:
            return found
        # No read can find a write that is lost.
        if (stale := self.clients.stale) and not (self.holding.lost and self.promise.lost_writes):
            found.append(f"{len(stale)} operations missed an earlier acknowledged write: {_some(stale)}")
        for node, ledger in self.holding.ledgers.items():
            if len(ledger.lost) > self.promise.lost_writes:
                found.append(f"{len(ledger.lost)} acknowledged {self.what} are lost on {node}: {_some(ledger.lost)}")
            for numbers, wrong in (
                (ledger.never_sent, f"on {node}, but were refused or never sent"),
                (ledger.duplicated, f"duplicated on {node}"),
                (ledger.disordered, f"out of order on {node}"),
            ):
                if numbers:
                    found.append(f"{len(numbers)} {self.what} are {wrong}: {_some(numbers)}")
            found += [f"on {node}, {sentence}" for sentence in ledger.wrong]
        if not self.holding.ledgers:
            found.append(f"the data could not be searched for acknowledged {self.what}")
        return found

    def _broken_replicas(self) -> list[str]:
        if self.volume is None:
            return []
        searched = self.holding.ledgers
        found = [
            f"{node} could not be searched for acknowledged {self.what}"
            for node in self.holding.nodes
            if searched and node not in searched
        ]
        if self.holding.verify is None:
            found.append("the replicas were not compared")
        elif self.holding.verify.out_of_sync:
            found.append(f"the replicas differ in {self.holding.verify.out_of_sync} KiB")
        return found


@dataclass(frozen=True)
class Verdict:
    """One drill. Times are seconds, or seconds since the epoch, UTC."""

    fault: str
    on: str
    """The target as typed: `active:database`."""
    nodes: tuple[str, ...]
    """The target's nodes."""
    target: str | None
    """The target's service, if it has one."""
    injected: float
    fences: tuple[str, ...]
    """The nodes that the cluster must fence."""
    may_fence: tuple[str, ...]
    """The nodes that the cluster may fence."""
    thorough: bool
    """Both replicas of each volume are searched and compared; otherwise the verdict doesn't cover the second one."""
    services: Mapping[str, ServiceResult]
    """By probed service and address."""
    audit: Audit
    problems: tuple[str, ...]
    """What else went wrong, in sentences."""
    seconds: float
    """Duration of the whole drill."""
    folder: str
    """The drill's folder."""
    prediction: ComparedForecast | None = None
    """The dependency graph's prediction beside the observation; None without a prediction."""
    over: float | None = None
    """When the cluster was ready again, or the drill stopped waiting for it."""
    course: ObservedRecovery | None = None
    """The recovery plan of Pacemaker's scheduler beside the observation; None without a plan."""
    node_kind: str = ""
    """`containers` or `kernels` in a lab, else `hosts`."""
    cluster: str = ""
    """The cluster's name."""
    healed_after: float | None = None
    """Seconds from the fault until the drill healed it; None if the cluster recovered by itself."""
    time_to_ready: float | None = None
    """Seconds from the fault, or from its healing, until the cluster was ready again; None if that took too long."""

    @property
    def kept(self) -> bool:
        """All objectives were met, and all checks passed."""
        return not self.broken

    @property
    def broken(self) -> list[str]:
        """The reasons for `broken`, in sentences; none if the drill is `kept`."""
        of_services = [
            f"{name}: {sentence}" for name, part in self.services.items() for sentence in part.broken(self.thorough)
        ]
        differences = [each for of in (self.prediction, self.course) if of for each in of.differences]
        return [*of_services, *self._broken_cluster(), *self.problems, *differences]

    @property
    def lost(self) -> int | None:
        """Lost acknowledged writes of all services; None if one could not be searched."""
        lost = [part.holding.lost for part in self.services.values() if part.writes]
        return None if None in lost else sum(filter(None, lost))

    def _broken_cluster(self) -> list[str]:
        audit = self.audit
        found = [f"two primaries of {o.volume} for {o.seconds:.3f} s: {' and '.join(o.nodes)}" for o in audit.overlaps]
        found += [
            f"the journal of {node} is missing or incomplete ({why}), so a second primary can't be ruled out"
            for node, why in audit.journals_unread.items()
        ]
        found += [
            f"the journals don't show how {part.after} became primary of {part.volume}"
            for part in self.services.values()
            if part.volume is not None
            and part.after not in (None, part.before)
            and part.after not in [reign.node for reign in audit.reigns[part.volume]]
        ]
        found += [
            f"{node} was not fenced: its BMC got no power request" for node in self.fences if node not in audit.fenced
        ]
        found += [f"{node} was fenced unnecessarily" for node in audit.fenced if node not in self.may_fence]
        found += [f"a constraint was left behind in the cluster: {constraint}" for constraint in audit.leftovers]
        found += audit.remains
        found += [
            f"{crash.kind} on {crash.node}, after {crash.time - self.injected:.1f} s: {crash.evidence}"
            for crash in audit.crashes
            if not crash.expected
        ]
        found += [
            f"two hosts used {contest.address} at once for {contest.seconds:.1f} s: {' and '.join(contest.macs)}"
            for contest in audit.contests
            if not contest.expected
        ]
        return found


def _some(numbers: tuple[int, ...], most: int = 5) -> str:
    more = f" and {len(numbers) - most} more" if len(numbers) > most else ""
    return ", ".join(map(str, numbers[:most])) + more
