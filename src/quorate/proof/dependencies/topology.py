"""The weaknesses of a topology, and the effect of given failures. Pure.

A weakness is a single part whose failure takes down a service until it is repaired. Parts with the same effect in the
same way form one weakness.

- **Pairs aren't findings**, because an objective covers one failure, and every design has pairs that take it down. They
  are counted in two groups: `by_design` has failures at two different nodes, `shared` all others, such as a switch and
  a power feed. The most likely pairs are shown.
- **Undeclared parts are never blamed.** A network without `via` is one part with unknown contents. `--what-if` accepts
  it, but no finding or figure includes it. The end of each check lists these gaps.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, timedelta

from quorate.cluster import units
from quorate.cluster.facility import Kind, Waiver
from quorate.cluster.findings import Path, Problem, Severity, quoted, suggestion
from quorate.cluster.model import Cluster
from quorate.design.model import Design
from quorate.errors import InputError
from quorate.proof.dependencies import downtime, single_part
from quorate.proof.dependencies.cutsets import CutSets, Gate, cut_sets
from quorate.proof.dependencies.downtime import Downtime, Share, Takeover
from quorate.proof.dependencies.faulttree import build
from quorate.proof.dependencies.server_paths import Outcome
from quorate.proof.dependencies.topology_rules import RULES
from quorate.proof.dependencies.tree import FLOATING_IPS, NEW_SERVERS, Tree
from quorate.proof.dependencies.why import Why, causes, explain
from quorate.proof.evidence import Spot
from quorate.proof.lint.run import Finding
from quorate.services.network import chassis


@dataclass(frozen=True)
class Weakness:
    """A cause, with the services that it takes down."""

    code: str
    severity: Severity
    parts: tuple[str, ...]
    """Each of them is enough. The first is shown."""
    services: tuple[str, ...]
    why: tuple[str, ...]
    """The path of the failure, as lines."""
    minutes: float
    """The downtime that it causes per year, over all services."""
    problem: Problem
    """The weakness as a problem of the cluster file. Its `means` has the reason, and then the lines of `why`."""
    waiver: Waiver | None = None
    """The waiver that covers it, unless expired."""


@dataclass(frozen=True)
class Study:
    """The results of the graph for a design."""

    tree: Tree
    cuts: CutSets
    weaknesses: tuple[Weakness, ...]
    downtime: Mapping[str, Downtime]
    by_design: Mapping[str, tuple[Share, ...]]
    """By service: pairs of failures at two different nodes."""
    shared: Mapping[str, tuple[Share, ...]]
    """By service: all other pairs."""

    @property
    def counted(self) -> list[Weakness]:
        """The weaknesses that aren't waived."""
        return [weakness for weakness in self.weaknesses if weakness.waiver is None]


def study(
    cluster: Cluster, design: Design, *, takeovers: Mapping[str, Takeover] | None = None, today: date = date.min
) -> Study:
    """Examines a design. `takeovers` has measured failover times; waivers expire by `today`."""
    tree = build(design, cluster)
    rings = {node: f"rings {node}" for node in tree.members}
    cuts = cut_sets(tree.gates, [*tree.services, *tree.members.values(), *tree.left.values(), *rings.values()], 2)
    known = downtime.work_out(tree, cuts, _takeovers(cluster, takeovers or {}))
    waivers = [waiver for waiver in cluster.waivers if today <= waiver.until]
    found = [*_single(cluster, tree, cuts, waivers), *_rings(tree, cuts, waivers), *_promises(cluster, known, waivers)]
    pairs = {
        name: [share for share in figures.shares if len(share.parts) == 2 and share.minutes > 0]
        for name, figures in known.items()
    }
    at_nodes = {name: [share for share in shares if _at_two_nodes(tree, share)] for name, shares in pairs.items()}
    return Study(
        tree=tree,
        cuts=cuts,
        weaknesses=tuple(found),
        downtime=known,
        by_design={name: tuple(shares) for name, shares in at_nodes.items()},
        shared={
            name: tuple(share for share in shares if share not in at_nodes[name]) for name, shares in pairs.items()
        },
    )


def findings(
    found: Study, source: str, line: Callable[[Path], int], tried: Mapping[str, str] | None = None
) -> list[Finding]:
    """The weaknesses as findings of a check, including the waived ones.

    Args:
        found: the study.
        source: the cluster file's name.
        line: the line of a value or key in it, from 1.
        tried: by the text of a weakness: a tested fix for this site (`fixes.helping`).
    """
    return [
        Finding(
            code=weakness.code,
            severity=weakness.severity,
            subject=RULES[weakness.code].subject,
            where=Spot(source, line(weakness.problem.path), next(iter((*weakness.parts, *weakness.services)))),
            what="\n    ".join([weakness.problem.what, *weakness.why]),
            means=weakness.problem.means.partition("\n")[0],
            todo=(tried or {}).get(weakness.problem.what) or weakness.problem.todo,
        )
        for weakness in found.weaknesses
    ]


def _takeovers(cluster: Cluster, measured: Mapping[str, Takeover]) -> dict[str, Takeover]:
    """The measured failover times, or else the objectives."""
    objectives = {
        name: Takeover(objective.downtime.total_seconds(), "not measured: the objective")
        for name, objective in cluster.objectives.items()
    }
    gateways, servers = Takeover(chassis.FAILOVER, "measured for gateways"), Takeover(0, "servers don't fail over")
    return {**objectives, FLOATING_IPS: gateways, NEW_SERVERS: servers, **measured}


# Single parts


@dataclass
class _Cause:
    """Parts that take down the same services in the same way."""

    code: str
    gate: str
    services: tuple[str, ...]
    waiver: Waiver | None
    parts: dict[str, Why] = field(default_factory=dict)


def _single(cluster: Cluster, tree: Tree, cuts: CutSets, waivers: Sequence[Waiver]) -> list[Weakness]:
    """The parts that take down a service alone: one weakness per cause, the largest downtime first."""
    hit: dict[str, list[str]] = {}
    for name, top in tree.tops.items():
        for part in cuts.singles(top):
            if tree.parts[part].known:
                hit.setdefault(part, []).append(name)
    found: dict[object, _Cause] = {}
    for part, hurt in hit.items():
        down = tree.failing([part])
        by_cause: dict[str, list[str]] = {}
        for service in hurt:
            cause = min(causes(tree, tree.tops[service], down), key=lambda cause: _rank(tree.codes.get(cause)))
            by_cause.setdefault(cause, []).append(service)
        # A room and a feed can both cost the majority. They are separate causes if they do so through different nodes.
        nodes = frozenset(node for node, member in tree.members.items() if member in down)
        for cause, services in by_cause.items():
            code = tree.codes.get(cause, "single-part")
            waiver = _waiver(code, part, waivers)
            key = (cause, tuple(services), nodes, waiver and waiver.because)
            of_cause = found.setdefault(key, _Cause(code, cause, tuple(services), waiver))
            of_cause.parts[part] = explain(tree, tree.tops[services[0]], [part], cause)
    return sorted((_weakness(cluster, tree, cause) for cause in found.values()), key=lambda weakness: -weakness.minutes)


def _rank(code: str | None) -> int:
    """Which of several causes to show: the one that would remain after the others are fixed."""
    order = ("quorum-together", "replicas-together", "no-fencing", "fencing-together", "link-unwatched")
    return order.index(code) if code in order else len(order)


def _weakness(cluster: Cluster, tree: Tree, cause: _Cause) -> Weakness:
    # Show the part with the highest unavailability.
    parts = sorted(cause.parts, key=lambda name: -tree.parts[name].unavailability)
    lines = tuple(cause.parts[parts[0]].lines())
    shown = tree.parts[parts[0]]
    place: Path = shown.place
    if cause.code == "link-unwatched":  # the link needs the fix, not the failed part
        _, node, network = cause.gate.split(" ")
        place = ("nodes", node, "links", network)
    share = sum(downtime.down_fraction(tree, tree.tops[cause.services[0]], part) for part in parts)
    any_of = str(shown) if len(parts) == 1 else f"{shown} (or {_listed(parts[1:])})"
    what = f"{any_of} alone takes down {_listed(cause.services)}"
    means, todo = RULES[cause.code].why, RULES[cause.code].fix
    if cause.code == "single-part":
        means, todo = single_part.advice(cluster, tree, shown, cause.parts[shown.name])
    problem = Problem(cause.code, place, what, "\n  ".join([means, *lines]), todo, at_key=True)
    cost = share * downtime.MINUTES_A_YEAR * len(cause.services)
    return Weakness(cause.code, Severity.ERROR, tuple(parts), cause.services, lines, cost, problem, cause.waiver)


def _rings(tree: Tree, cuts: CutSets, waivers: Sequence[Waiver]) -> list[Weakness]:
    """Parts that fail all rings of a node but not the node: a failover that the second ring should prevent."""
    found = []
    for node in tree.members:
        rings = f"rings {node}"
        # This finding is about cabling, so the dependencies of a switch don't count.
        kinds = (Kind.CARD, Kind.NIC, Kind.SWITCH)
        parts = [part for part in cuts.singles(rings) if tree.parts[part].kind in kinds]
        if len(tree.gates[rings].children) < 2 or not parts:
            continue
        parts.sort(key=lambda name: -tree.parts[name].unavailability)
        lines = tuple(explain(tree, tree.members[node], parts[:1]).lines())
        what = f"all rings of {node} depend on {_listed(str(tree.parts[part]) for part in parts)}"
        means = "\n  ".join([RULES["rings-together"].why, *lines])
        problem = Problem(
            *("rings-together", ("nodes", node, "links"), what, means, RULES["rings-together"].fix),
            at_key=True,
            severity=Severity.WARNING,
        )
        waiver = _waiver("rings-together", node, waivers) or _waiver("rings-together", parts[0], waivers)
        found.append(Weakness("rings-together", Severity.WARNING, tuple(parts), (), lines, 0.0, problem, waiver))
    return found


def _promises(cluster: Cluster, known: Mapping[str, Downtime], waivers: Sequence[Waiver]) -> list[Weakness]:
    """Objectives below the expected downtime per year."""
    found = []
    for name, objective in cluster.objectives.items():
        if objective.per_year is None or (figures := known[name]).minutes * 60 <= objective.per_year.total_seconds():
            continue
        allowed = units.write_duration(objective.per_year)
        what = f"{name}: the expected downtime is {minutes(figures.minutes)} per year, but the objective is {allowed}"
        lines = [
            f"{minutes(share.minutes)}: {' together with '.join(_listed(parts, 3) for parts in share.parts)}"
            for share in figures.shares[:3]
        ]
        if figures.takeovers:
            lines.append(f"{minutes(figures.takeovers)}: failovers, {figures.takeovers_a_year:.2f} per year")
        code = "downtime-promise"
        means = "\n  ".join([RULES[code].why, *lines])
        problem = Problem(code, ("objectives", name, "per_year"), what, means, RULES[code].fix, at_key=True)
        waiver = _waiver(code, name, waivers)
        found.append(Weakness(code, Severity.ERROR, (), (name,), tuple(lines), figures.minutes, problem, waiver))
    return found


def _waiver(code: str, name: str, waivers: Sequence[Waiver]) -> Waiver | None:
    return next((waiver for waiver in waivers if waiver.finding == code and name in waiver.where), None)


def minutes(count: float) -> str:
    """Formats minutes in a suitable unit."""
    if count >= 600:
        return f"{count / 60:.0f} h"
    return f"{count:.0f} min" if count >= 2 else f"{count * 60:.0f} s" if count * 60 >= 1 else "under 1 s"


def _listed(names: Iterable[str], most: int = 6) -> str:
    names = list(names)
    shown = names[:most]
    return ", ".join(shown) + (f" and {len(names) - most} more" if len(names) > most else "")


def _at_two_nodes(tree: Tree, share: Share) -> bool:
    """Whether each side of a pair belongs to one node, and the two nodes differ."""
    sides = [{tree.parts[part].node for part in parts} for parts in share.parts]
    return all(len(side) == 1 and None not in side for side in sides) and sides[0] != sides[1]


# What if


@dataclass(frozen=True)
class Consequence:
    """The effect of failed parts on a service."""

    service: str
    verdict: str
    """`outage`, `takeover`, `less redundancy` or `no impact`."""
    what: str
    why: tuple[str, ...] = ()
    seconds: float | None = None
    """The duration of a failover; None for an outage until a repair, or for no outage."""


def known_parts(names: Sequence[str], tree: Tree) -> tuple[str, ...]:
    """The parts of `--what-if`, each once. Raises InputError, with a suggestion."""
    for name in names:
        if name not in tree.parts:
            todo = suggestion(name, tree.parts)
            raise InputError(f"no service depends on a part called {quoted(name)}", where="--what-if", todo=todo)
    return tuple(dict.fromkeys(names))


def what_if(found: Study, failed: Sequence[str]) -> list[Consequence]:
    """The effect on each service when these parts fail, at once or in the worst order."""
    tree = found.tree
    down = tree.failing(failed)
    left = _without(tree, down)
    _settled(left, down)
    alone = cut_sets(left, [top for top in tree.services if top in left], 1)
    consequences = []
    for name, top in tree.tops.items():
        if top in down:
            consequences.append(_outage(tree, name, failed))
            continue
        before = set(found.cuts.singles(top))
        now = set(alone.singles(top)) if top in left else set()
        more = sorted((now - before - set(failed)), key=lambda part: (-tree.parts[part].unavailability, part))
        takeover = found.downtime[name].takeover
        moved = _moved(tree, name, down)
        if name == NEW_SERVERS and (running := _running_servers(tree, down)):
            what = f"start on the other compute nodes; {running}"
            consequences.append(Consequence(name, "less redundancy", what))
        elif moved:
            what = f"fails over if {' or '.join(moved)} is active, in about {takeover.seconds:g} s ({takeover.source})"
            what += f"; then one more failure takes it down: {_listed(more)}" if more else ""
            consequences.append(Consequence(name, "takeover", what, seconds=takeover.seconds))
        elif more:
            what = f"continues, but now one more failure takes it down: {_listed(more)}"
            consequences.append(Consequence(name, "less redundancy", what))
        else:
            consequences.append(Consequence(name, "no impact", "continues, with unchanged redundancy"))
    return consequences


def _running_servers(tree: Tree, down: set[str]) -> str:
    """The effect on the servers of the affected compute nodes."""
    nodes: dict[str, list[str]] = {}
    for node, effects in tree.of_servers.items():
        if effect := next((words for gate, words in effects.items() if gate in down), ""):
            nodes.setdefault(effect, []).append(node)
    fenced = [effect for effect in nodes if Outcome.EVACUATED.value[0] in effect]
    if sum(len(nodes[each]) for each in fenced) > tree.most_evacuated:
        waiting = [node for each in fenced for node in nodes.pop(each)]
        nodes["the servers on {} are down: these are more nodes than `evacuate_at_most`"] = waiting
    return "; ".join(effect.format(_listed(names)) for effect, names in nodes.items())


def with_serving(found: Study, serving: Collection[str], awaited: Collection[str | None] | None = None) -> Study:
    """The study with known active nodes: the loss of any other node can't block a failover.

    With `awaited`, only those of them need fencing.
    """
    gates = {}
    for name, gate in found.tree.gates.items():
        kind, _, of = name.partition(" ")
        harmless = kind in ("stuck", "unnoticed") and of.split(" ")[0] not in serving
        harmless |= kind == "stuck" and awaited is not None and of not in awaited
        gates[name] = Gate(1, ()) if harmless else gate
    return replace(found, tree=replace(found.tree, gates=gates))


def _outage(tree: Tree, name: str, failed: Sequence[str]) -> Consequence:
    """An outage, and the repair that ends it."""
    why = explain(tree, tree.tops[name], failed)
    parts = list(dict.fromkeys(step.name for step in why.path() if step.name in tree.parts))
    part = min(parts, key=lambda part: tree.parts[part].mttr)
    until = tree.parts[part].mttr
    average = units.write_duration(until - until % timedelta(minutes=1))
    source = ", a default" if tree.parts[part].defaulted else ""
    what = f"down until {part} works again ({average} on average{source})"
    for step in why.path():
        if tree.codes.get(step.name) in ("fencing-together", "no-fencing"):
            node = step.name.removeprefix("stuck ")
            what = f"if {node} is active, down until an operator confirms that {node} is off, or {part} works again"
    return Consequence(name, "outage", what, tuple(why.lines()))


def _moved(tree: Tree, name: str, down: set[str]) -> list[str]:
    """The lost nodes on which the service, or one on which it depends, may have been active."""
    groups = {*downtime.required_services(name)} | ({"front"} if downtime.behind_front(tree, name) else set())
    hosts = dict.fromkeys((*tree.members, *(node for _, node in tree.left)))
    return [node for node in hosts if any(tree.left.get((group, node)) in down for group in groups)]


def _without(tree: Tree, down: set[str]) -> dict[str, Gate]:
    """The graph after everything in `down` has failed, without the failed gates."""
    left = {}
    for name, gate in tree.gates.items():
        if name not in down:
            children = tuple(child for child in gate.children if child not in down)
            left[name] = Gate(gate.fails_at - (len(gate.children) - len(children)), children)
    return left


def _settled(left: dict[str, Gate], down: set[str]) -> None:
    """Removes failures that can't happen any more.

    A fenced node needs no fencing, and after the loss of a host no replica becomes outdated.
    """
    for name in left:
        kind, _, of = name.partition(" ")
        if kind == "stuck" and f"member {of}" in down:
            left[name] = Gate(1, ())
        if kind == "stale" and any(gate.startswith(f"host {of} ") for gate in down):
            left[name] = Gate(1, ())
