"""Expected downtime per year, from the cut sets, the failovers and the figures of the parts.

A part is down for `mttr / (mtbf + mttr)` of the time, independently of other parts. A service is down for
1 - prod(1 - P) over its cut sets up to order two. Failovers add the failure rate of the active node's parts, times the
duration of a failover. The result is for ranking weaknesses and fixes. `LEFT_OUT` lists the effects that it ignores.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from math import prod

from quorate.cluster.facility import YEAR
from quorate.cluster.graphs import children_first
from quorate.cluster.keys.schema import DEPENDS_ON
from quorate.proof.dependencies.cutsets import CutSets
from quorate.proof.dependencies.tree import BALANCED, Component, Tree
from quorate.proof.dependencies.why import causes

LEFT_OUT = (
    "three simultaneous failures, and common causes that the cluster file doesn't declare",
    "operator errors",
    "failures that hit only a passive node: the estimate assumes the worst case",
)
"""Effects that the figure doesn't include, for the user."""


@dataclass(frozen=True)
class Takeover:
    """The downtime of a service when its active node fails."""

    seconds: float
    source: str
    """The drill that measured it, or the source of the estimate."""


@dataclass(frozen=True)
class Share:
    """The downtime that one cut set causes."""

    parts: tuple[tuple[str, ...], ...]
    """Each entry has parts in series: the failure of any of them counts."""
    minutes: float


@dataclass(frozen=True)
class Downtime:
    """One service's downtime in an average year."""

    outages: float
    """Minutes of outages that last until a repair."""
    takeovers: float
    """Minutes of failovers."""
    takeovers_a_year: float
    takeover: Takeover
    shares: tuple[Share, ...]
    """The cut sets, largest downtime first."""
    defaulted: tuple[str, ...]
    """Their parts with default figures."""

    @property
    def minutes(self) -> float:
        """The total, in minutes."""
        return self.outages + self.takeovers


MINUTES_A_YEAR = YEAR / timedelta(minutes=1)


def work_out(tree: Tree, cuts: CutSets, takeovers: Mapping[str, Takeover]) -> dict[str, Downtime]:
    """The downtime of each service.

    `cuts` has the cut sets of all services and members, up to order two. Parts with unknown contents never fail here.
    """
    lost = [1 - prod(1 - _lost(tree.parts[name]) for name in members) for members in cuts.classes]
    found = {}
    for name, top in tree.tops.items():
        merged = [
            (
                cut,
                prod(lost[i] for i in cut)
                if len(cut) > 1
                else sum(down_fraction(tree, top, part) for part in cuts.classes[cut[0]]),
            )
            for cut in cuts.merged(top)
        ]
        shares = [
            Share(tuple(cuts.classes[i] for i in cut), share * MINUTES_A_YEAR) for cut, share in merged if share > 0
        ]
        shares.sort(key=lambda share: -share.minutes)
        parts = dict.fromkeys(part for share in shares for several in share.parts for part in several)
        rate = takeovers_a_year(tree, cuts, name)
        takeover = takeovers.get(name, NOT_MEASURED)
        found[name] = Downtime(
            outages=(1 - prod(1 - share for _, share in merged)) * MINUTES_A_YEAR,
            takeovers=rate * takeover.seconds / 60,
            takeovers_a_year=rate,
            takeover=takeover,
            shares=tuple(shares),
            defaulted=tuple(part for part in parts if tree.parts[part].defaulted and tree.parts[part].known),
        )
    return found


NOT_MEASURED = Takeover(30, "not measured: the default objective")


def _lost(part: Component) -> float:
    return part.unavailability if part.known else 0.0


def down_fraction(tree: Tree, top: str, name: str) -> float:
    """The share of time in which the failure of one part alone keeps a gate failed.

    If the only cause is a node that can't be fenced, the outage ends when an operator confirms that the node is off.
    """
    part = tree.parts[name]
    codes = {tree.codes.get(cause) for cause in causes(tree, top, tree.failing([name]))}
    if part.known and codes == {"fencing-together"}:
        return min(part.mttr, CONFIRMED) / part.mtbf
    return _lost(part)


CONFIRMED = timedelta(hours=1)
"""The time until an operator has confirmed that a node is off (assumed)."""


def takeovers_a_year(tree: Tree, cuts: CutSets, service: str) -> float:
    """How often per year the service, or one on which it depends, fails over successfully."""
    fatal = set(cuts.singles(tree.tops[service]))
    hit: dict[str, float] = {}
    for group in {*required_services(service), "front"} & {*tree.active}:
        if group == "front" and not behind_front(tree, service):
            continue
        nodes = tree.active[group]
        of_group: dict[str, float] = {}
        for node in nodes:
            for part in cuts.singles(tree.left[group, node]):
                of_group[part] = of_group.get(part, 0.0) + 1 / len(nodes)
        for part, share in of_group.items():
            hit[part] = min(1.0, hit.get(part, 0.0) + share)
    return sum(
        share * (YEAR / tree.parts[part].mtbf)
        for part, share in hit.items()
        if part not in fatal and tree.parts[part].known
    )


def behind_front(tree: Tree, service: str) -> bool:
    """Whether clients reach the service, or one on which it depends, through the API address."""
    gates = tree.gates
    return BALANCED in children_first([tree.tops[service]], lambda name: gates[name].children if name in gates else ())


def required_services(service: str) -> set[str]:
    """A service and all services on which it depends, by their names in the cluster file."""
    found = {service}
    for other in DEPENDS_ON.get(service, ()):
        found |= required_services(other)
    return found
