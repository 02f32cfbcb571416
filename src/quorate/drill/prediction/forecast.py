"""The prediction of the dependency graph for a fault, and how the drill differed from it. Pure.

`quorate check` assumes the worst active node (`proof.dependencies.faulttree`). A drill knows the real one. A node that
is lost but can't be fenced blocks the services that were active there, and no others.
"""

import enum
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import date

from quorate.cluster.model import Cluster
from quorate.design.model import Design
from quorate.drill.clients.outage import Outage
from quorate.proof.dependencies.damage import Damage, MachineGraph, machine_graph
from quorate.proof.dependencies.downtime import behind_front, required_services
from quorate.proof.dependencies.topology import Study, study, what_if, with_serving
from quorate.proof.dependencies.tree import QUORUM, Tree
from quorate.services.blocks.floating_address import unfenced

BEFORE_HEALING = 5.0
"""A service is down until the healing if it didn't answer in these last seconds before it. Clients with few or slow
operations also have gaps without an outage, so for them it is longer."""


class Fate(enum.StrEnum):
    """The state of a service while parts are broken. report.json has these values; for people there is `PHRASES`."""

    STAYS = "goes on where it is"
    MOVES = "is taken over"
    GONE = "is gone until it is healed"


PHRASES: Mapping[str, str] = {
    Fate.STAYS: "stays where it is",
    Fate.MOVES: "fails over",
    Fate.GONE: "is down until the fault is healed",
}


def sentences(lost: Collection[str], fenced: Collection[str], fates: Mapping[str, str]) -> Iterator[str]:
    """A prediction in sentences: `ctl1 lost and fenced`, `database fails over`."""
    unfenced = [node for node in lost if node not in fenced]
    if not lost:
        yield "no node lost"
    if fenced:
        yield f"{' and '.join(fenced)} lost and fenced"
    if unfenced:
        yield f"{' and '.join(unfenced)} lost and not fenced"
    yield from (f"{service} {PHRASES.get(fate, fate)}" for service, fate in fates.items())


@dataclass(frozen=True)
class Forecast:
    """The prediction."""

    parts: tuple[str, ...]
    """The parts that fail."""
    damage: Damage
    lost: tuple[str, ...]
    """The nodes that the cluster loses."""
    fenced: tuple[str, ...]
    """The lost nodes that are fenced while the parts are broken. Others can't be, or there is no majority to do it."""
    quorate: bool
    """Whether the remaining nodes have the majority."""
    fates: Mapping[str, Fate]
    """By service."""
    why: Mapping[str, str]
    """By service: the result of `quorate check --what-if`."""
    borne: tuple[str, ...] = ()
    """The services whose outage is accepted: several parts failed, or the cluster file has a waiver."""

    def sentences(self) -> Iterator[str]:
        """See `sentences`."""
        return sentences(self.lost, self.fenced, self.fates)


@dataclass(frozen=True)
class Snapshot:
    """The cluster while the parts were broken, just before the healing."""

    lost: tuple[str, ...]
    """The nodes that were not members."""
    fenced: tuple[str, ...]
    """The nodes whose BMC got a power request since the fault."""
    serving: Mapping[str, str | None]
    """By service: the active node."""
    healed: float
    """When the healing began."""


@dataclass(frozen=True)
class ComparedForecast:
    """The prediction beside the observation."""

    forecast: Forecast
    seen: Snapshot
    fates: Mapping[str, Fate] = field(default_factory=dict)
    """By probed service: the state that was observed."""

    @property
    def differences(self) -> list[str]:
        """The differences, each as a sentence."""
        forecast, seen = self.forecast, self.seen
        found = [
            *_differing_nodes("lost", forecast.lost, seen.lost),
            *_differing_nodes("fenced", forecast.fenced, seen.fenced),
        ]
        return found + [
            f"{service} {PHRASES[fate]}, but the prediction was that it {PHRASES[forecast.fates[service]]}"
            for service, fate in self.fates.items()
            if fate is not forecast.fates[service]
        ]


def predict(
    cluster: Cluster,
    design: Design,
    parts: tuple[str, ...],
    active: Mapping[str, str | None],
    *,
    today: date = date.min,
) -> Forecast:
    """Predicts the effect of failed parts.

    Args:
        cluster: the cluster file.
        design: its design.
        parts: the parts, as returned by `parts_of`.
        active: by service, the active node.
        today: decides which waivers are valid.
    """
    hardware, found = machine_graph(design, cluster), study(cluster, design, today=today)
    down, damage = found.tree.failing(parts), hardware.damage(parts)
    by_outlets = hardware.outlets.keys() - damage.silent_outlets
    lost = tuple(node for node, member in found.tree.members.items() if member in down)
    quorate = QUORUM not in down
    fates: dict[str, Fate] = {}
    why: dict[str, str] = {}
    # Without a volume there, no probe waits for the fencing of a node.
    awaited = {active.get(each.name) for each in design.volumes} if unfenced(design.resources) else None
    for service in design.services:
        serving = _active_groups(found.tree, service, active)
        known = with_serving(found, set(serving.values()), awaited)
        each = next(each for each in what_if(known, parts) if each.service == service)
        moves = any(found.tree.left.get(place) in down for place in serving.items())
        fates[service] = Fate.GONE if each.verdict == "outage" else Fate.MOVES if moves else Fate.STAYS
        why[service] = f"{each.verdict}: {each.what}"
    return Forecast(
        parts=parts,
        damage=damage,
        lost=lost,
        fenced=tuple(node for node in lost if quorate and (node not in damage.silent or node in by_outlets)),
        quorate=quorate,
        fates=fates,
        why=why,
        borne=tuple(name for name, fate in fates.items() if fate is Fate.GONE and _is_accepted(found, name, parts)),
    )


def parts_of(text: str, hardware: MachineGraph) -> tuple[str, ...]:
    """The parts that a drill's target names. Raises InputError, with a suggestion."""
    return hardware.parts(text.split(","), where=f"--on {text}")


def observed_fate(outage: Outage | None, seen: Snapshot, *, has_moved: bool) -> Fate:
    """The state of one service, from its clients' outage, and from whether its active node has changed."""
    if outage:
        latest = seen.healed - BEFORE_HEALING - 2 * outage.precision
        if any(g.start < latest and (g.end is None or g.end > seen.healed) for g in (outage.gap, *outage.others)):
            return Fate.GONE
    return Fate.MOVES if has_moved else Fate.STAYS


def observed_fates(
    forecast: Forecast, outages: Mapping[str, Outage | None], moved: Collection[str], seen: Snapshot
) -> Mapping[str, Fate]:
    """The state of every probed service. One counts as moved, too, if a service that it depends on has moved."""
    found = {name: observed_fate(outage, seen, has_moved=name in moved) for name, outage in outages.items()}
    for name, observed in found.items():
        with_others = forecast.fates.get(name) is Fate.MOVES and required_services(name).intersection(moved)
        if observed is Fate.STAYS and with_others:
            found[name] = Fate.MOVES
    return found


def _is_accepted(found: Study, service: str, parts: Collection[str]) -> bool:
    """Whether an outage of a service is accepted. `quorate check` has counted it in the downtime per year."""
    waived = (each for each in found.weaknesses if each.waiver and service in each.services)
    return len(parts) > 1 or any(part in each.parts for each in waived for part in parts)


def _active_groups(tree: Tree, service: str, active: Mapping[str, str | None]) -> dict[str, str]:
    """The active node of everything that a service depends on, as far as it runs on one node at a time."""
    groups = {name: active.get(name) for name in required_services(service)}
    if behind_front(tree, service):
        groups["front"] = active.get(service)
    return {group: node for group, node in groups.items() if node and tree.active.get(group)}


def _differing_nodes(what: str, predicted: Collection[str], seen: Collection[str]) -> Iterator[str]:
    if more := [node for node in seen if node not in predicted]:
        yield f"{' and '.join(more)} {what}, which was not predicted"
    if missing := [node for node in predicted if node not in seen]:
        yield f"{' and '.join(missing)} not {what}, which was predicted"
