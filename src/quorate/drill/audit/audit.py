"""The results of the audit after a drill, from the nodes' journals, the BMCs and the cluster."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from quorate.design.model import Design
from quorate.drill.audit import fencing, phases, primaries
from quorate.drill.audit.crashes import Crash, crashes
from quorate.drill.audit.fencing import BmcLog, PowerRequest
from quorate.drill.audit.journals import Entry, Journals
from quorate.drill.audit.leftovers import Leftovers
from quorate.drill.audit.phases import Phase
from quorate.drill.audit.primaries import Overlap, Reign
from quorate.drill.clients import holders
from quorate.drill.clients.holders import ArpLog, Contest, Holder
from quorate.drill.faults.targets import Target
from quorate.live.state import State


@dataclass(frozen=True)
class Audit:
    """The results of an audit."""

    phases: tuple[Phase, ...]
    """The phases of the recovery that all services have in common."""
    fenced: Mapping[str, tuple[PowerRequest, ...]]
    """By node: the requests to its BMC since the fault."""
    reigns: Mapping[str, tuple[Reign, ...]]
    """By volume: the periods in which each node was primary, since the fault."""
    overlaps: tuple[Overlap, ...]
    """Periods with two primaries."""
    journals_unread: Mapping[str, str]
    """By node: why its journal could not be read, or what it lacks."""
    leftovers: tuple[str, ...]
    """Constraints in the cluster that are not in the design."""
    failures: tuple[str, ...] = ()
    """Failed actions of the cluster. The drill recorded them and then cleaned up their history."""
    remains: tuple[str, ...] = ()
    """Other remains in the cluster, each a sentence."""
    crashes: tuple[Crash, ...] = ()
    """All crashes in the journals, including those that the fault causes directly."""
    holders: Mapping[str, tuple[Holder, ...]] = field(default_factory=dict)
    """By address: the hosts that answered for it, and when."""
    contests: tuple[Contest, ...] = ()
    """Addresses that two hosts had at the same time."""
    unasked: Mapping[str, str] = field(default_factory=dict)
    """By address: why it was not checked for a second host."""


@dataclass(frozen=True)
class Injection:
    """An injected fault, with all data that the audit needs."""

    target: Target
    injected: float
    """The time just before the injection."""
    powerless: Mapping[str, float]
    """By node: a time at which its power was certainly off."""
    lost_nodes: tuple[str, ...]
    """The nodes that the cluster loses."""
    majority_left: bool
    """The remaining nodes have a majority. If so, the lost nodes' later entries in the journals are ignored: they are
    about the nodes' return, not about the recovery."""
    over: float
    """When the cluster was ready again, or the drill stopped waiting. Later moves are the drill's own."""
    lying_bmcs: tuple[str, ...] = ()
    """The nodes whose BMCs reported "off" while they ran."""
    crashes: tuple[str, ...] = ()
    """The crashes that the fault causes on its target; see `crashes.Kind`."""
    claimed_addresses: tuple[str, ...] = ()
    """The addresses that the fault assigns to another host."""
    healed: float | None = None
    """When the drill started to heal the fault; None if the cluster had to recover by itself."""
    ready: float | None = None
    """When the cluster was ready again; None if it wasn't in time."""

    @property
    def time_to_ready(self) -> float | None:
        """Seconds until the cluster was ready, from the start of healing, or else from the fault."""
        return None if self.ready is None else self.ready - (self.healed or self.injected)

    def recovery(self, read: Journals) -> list[Entry]:
        """The journal entries about the recovery."""
        ignored = self.lost_nodes if self.majority_left else ()
        return [e for e in read.entries if self.injected <= e.time <= self.over and e.node not in ignored]


def audit(
    injection: Injection,
    before: State,
    read: Journals,
    now: float,
    bmcs: BmcLog,
    leftovers: Leftovers,
    failures: Sequence[str],
    heard: Mapping[str, ArpLog],
    design: Design,
) -> Audit:
    """Evaluates the evidence. Pure, except for the BMCs' log.

    Args:
        injection: the fault.
        before: the cluster's state just before the fault.
        read: the journals since the fault.
        now: the end of the audited period.
        bmcs: the BMCs' log.
        leftovers: the remains in the cluster.
        failures: see `Audit`.
        heard: the ARP replies for each address.
        design: the design of the cluster.
    """
    reigns: dict[str, tuple[Reign, ...]] = {}
    overlaps: list[Overlap] = []
    fenced = fencing.requests_since(bmcs, list(design.all_hosts), injection.injected)
    cuts = {node: [time] for node, time in injection.powerless.items()}
    for node, requests in fenced.items():  # an isolated node stays primary until it is switched off
        if node not in injection.lying_bmcs:
            # `on` counts, too: it is the only request if the BMC reports that the node is off already, as after a panic
            cuts.setdefault(node, []).extend(request.time for request in requests)
    for volume in design.volumes:
        first = [host for host, replica in before.replicas[volume.name].items() if replica.role == "Primary"]
        frozen = primaries.frozen(read.entries, volume.name, injection.lying_bmcs)
        seen = primaries.reigns(read.entries, volume.minor, first, cuts, injection.injected, now, frozen)
        reigns[volume.name] = tuple(sorted(seen, key=lambda reign: reign.start))
        overlaps += primaries.overlaps(volume.name, seen, read.uncertainty)
    signs = (
        phases.node_loss_signs(injection.lost_nodes)
        if injection.lost_nodes
        else phases.service_failure_signs(injection.target)
    )
    return Audit(
        phases=tuple(phases.find(injection.recovery(read), injection.injected, signs)),
        fenced=fenced,
        reigns=reigns,
        overlaps=tuple(overlaps),
        journals_unread=read.unread,
        leftovers=leftovers.constraints,
        failures=tuple(failures),
        remains=leftovers.others,
        crashes=tuple(crashes(read.entries, injection.injected, injection.target.nodes, injection.crashes)),
        holders={name: tuple(holders.holders(each.answers)) for name, each in heard.items()},
        contests=tuple(
            contest
            for name, each in heard.items()
            for contest in holders.contests(name, each.answers, expected=each.address in injection.claimed_addresses)
        ),
        unasked={name: each.unasked for name, each in heard.items() if each.unasked},
    )
