"""Divides a cluster into parts that the scheduler handles independently, so that a question needs only some of them.

A part is a set of resources that constraints connect. Parts influence each other in one way only: of equally good
nodes, Pacemaker takes the one with the fewest resources. Two rules follow from that:

- A part is `even` if it has one instance of each resource on every node. It adds the same to all nodes. So the answer
  for the other parts stays equal without it. With 30 nodes and 60 such clones, that saves nine tenths of the time.
- A part is `restless` if one of its resources may move because of the number of resources on its node. All other
  parts stay where they are unless they lose something, and then influence others only by their number (`bystanders`).

`Parts` is only for clusters of full members without bundles, while they have quorum.
"""

import copy
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property

from lxml import etree

from quorate.proof.evidence import Pacemaker
from quorate.proof.evidence.pacemaker import FOREVER, Element, is_true, score, value
from quorate.proof.scheduler.healthy import THRESHOLD
from quorate.proof.scheduler.simulation import Running
from quorate.proof.scheduler.transition import Action, primitive_of

Shape = tuple[frozenset[str], tuple[tuple[str, str], ...]]
"""A part and the nodes of its primitives, as `Parts.shape` describes them."""

_SHARED = ("@id-ref", "self::utilization", "@rsc-pattern")
"""What connects resources in other ways than by their IDs in a constraint."""
_DECISIVE = (0, FOREVER, -FOREVER)
"""Scores that require, forbid or do nothing."""
NODE_HEALTH = "node-health-strategy"
"""The option that lets attributes of a node change the scores of all resources."""
_SPECIAL = ("clone-min", "placement-strategy", "priority", "provides", "requires")
"""Options with which the number of instances, the order of assignment or a certain fence device matters."""


@dataclass(frozen=True)
class Role:
    """What a node has of a part: the primitives that run there, each with whether it is promoted.

    `node` is its name if a constraint on this part may mention it.
    """

    primitives: frozenset[tuple[str, bool]]
    node: str


class Parts:
    """The parts of a healthy cluster."""

    def __init__(self, cib: Element, pacemaker: Pacemaker, running: Running) -> None:
        """`cib` is that of the healthy cluster, where all resources run as in `running`."""
        self._pacemaker, self._running = pacemaker, running
        self.nodes = frozenset(str(state.get("uname")) for state in cib.iterfind("status/node_state"))
        self.tops = [str(each.get("id")) for each in cib.iterfind("configuration/resources/*[@id]")]
        self.tops = [top for top in self.tops if pacemaker.members_of(top)]
        self._fencing = [
            top for top in self.tops if any(pacemaker.primitives[id_].is_fencing for id_ in pacemaker.members_of(top))
        ]
        names = {str(name) for name in cib.xpath("configuration//nvpair/@name")}  # type: ignore[union-attr]
        self.is_special = not names.isdisjoint({*_SPECIAL, *(name.replace("-", "_") for name in _SPECIAL)})
        """Whether options connect resources of different parts."""
        self._known_on = {**_with_failure(cib, pacemaker), **{id_: on for id_, on in running.on.items() if on}}
        """By primitive: the nodes on which it runs. If there are none, those where it has failed. Once such a node is
        lost, it may start elsewhere."""
        self._devices = frozenset(self._fencing if self.is_special else self._fencing[:1])
        shared = any(cib.xpath(f"boolean(configuration//*[{each}])") for each in _SHARED)
        by_template = any(names_in(each) & pacemaker.templates for each in cib.iterfind("configuration/constraints/*"))
        self._part = {top: frozenset(self.tops) for top in self.tops}
        if not shared and not by_template:
            self._part = self._connected(cib.iterfind("configuration/constraints/*"))
        evaluated = self._evaluated(cib)
        self.even = frozenset(
            top for top, part in self._part.items() if all(self._is_even(each, part, evaluated) for each in part)
        )
        """The resources of even parts, by the ID of the outermost clone."""
        has_health = NODE_HEALTH in names or NODE_HEALTH.replace("-", "_") in names
        moving = pacemaker.primitives if has_health else self._moving()
        self.restless = self._whole(moving)
        """The resources that may move because of the number of resources on their node, with their whole parts."""

    def may_stay(self, id_: str) -> bool:
        """Whether a primitive may recover where it was after its first failure, as far as its options show."""
        operations = self._pacemaker.primitives[id_].operations
        return score(self._pacemaker.meta(id_, THRESHOLD), FOREVER) != 1 and all(
            each.on_fail in ("", "restart") for each in operations if each.interval
        )

    def without_even(self, failing: Iterable[str] = ()) -> frozenset[str]:
        """All resources except the even parts in which nothing fails."""
        return frozenset(self.tops) - (self.even - self.around(failing))

    def around(self, ids: Iterable[str]) -> frozenset[str]:
        """The whole parts of these primitives, and a fence device, without which Pacemaker starts nothing."""
        return self._devices | self._whole(ids)

    def on(self, nodes: Collection[str]) -> frozenset[str]:
        """The parts with a resource on one of these nodes, without even ones."""
        here = [id_ for id_, found in self._known_on.items() if not set(found).isdisjoint(nodes)]
        return self.around(id_ for id_ in here if self._pacemaker.top(id_) not in self.even)

    @property
    def is_steady(self) -> bool:
        """Whether no resource moves because of the number of resources on its node."""
        return not self.restless

    @cached_property
    def spread(self) -> frozenset[str]:
        """The clones with one instance of each resource on every node, by the ID of the outermost clone."""
        return frozenset(top for top in self.tops if self._pacemaker.holders.get(top) and self._is_everywhere(top))

    @cached_property
    def alone(self) -> frozenset[str]:
        """Primitives and groups that no constraint connects with others.

        One transition puts them into their final place: the scheduler decides about them in a fixed order, by scores
        that don't depend on other resources, and then prefers the node that it has chosen before.
        """
        return frozenset(
            top
            for top in self.tops
            if len(self._part[top]) == 1
            and (top in self._pacemaker.primitives or self._pacemaker.holders[top].kind == "group")
        )

    @cached_property
    def by_node(self) -> Mapping[str, Mapping[frozenset[str], Role]]:
        """By node: the parts with a resource on it, without even ones, each with the role of the node in this part.

        The scheduler reacts to the loss of two nodes in the same way if their roles in a part are equal: the same
        resources run on both, and no constraint mentions a node.
        """
        found: dict[str, dict[frozenset[str], set[tuple[str, bool]]]] = {node: {} for node in self.nodes}
        for id_, nodes in self._known_on.items():
            top = self._pacemaker.top(id_)
            if top in self._part and top not in self.even:
                for node in nodes:
                    is_promoted = node in self._running.promoted.get(id_, ())
                    found[node].setdefault(self._part[top], set()).add((id_, is_promoted))
        return {
            node: {
                part: Role(frozenset(role), "" if self._located.isdisjoint(part) else node)
                for part, role in parts.items()
            }
            for node, parts in found.items()
        }

    @cached_property
    def _located(self) -> frozenset[str]:
        """The resources with a location constraint, by the ID of the outermost clone or group."""
        named = {name for each in self._pacemaker.locations for name in each.resources}
        return frozenset(self._pacemaker.top(id_) for name in named for id_ in self._pacemaker.members_of(name))

    def moved(self, part: Iterable[str], lost: Collection[str], actions: Iterable[Action]) -> Mapping[str, str] | None:
        """By primitive: its node after a failure. None if one of them isn't on a single node, or is part of a clone."""
        ids = [id_ for top in part for id_ in self._pacemaker.members_of(top)]
        on = {id_: {*self._running.on.get(id_, ())} - {*lost} for id_ in ids}
        for each in actions:
            if each.what == "start" and each.resource in on:
                on[each.resource].add(each.node)
            elif each.what == "stop" and each.resource in on:
                on[each.resource].discard(each.node)
        if any(len(nodes) != 1 for nodes in on.values()) or any(self._pacemaker.clone_of(id_) for id_ in ids):
            return None
        return {id_: node for id_, (node,) in on.items()}

    def shape(self, part: frozenset[str], nodes: Mapping[str, str]) -> Shape:
        """What the stability of a part depends on. `nodes` has the node of each primitive.

        The nodes themselves count only if a constraint may mention them, and otherwise which resources run together.
        """
        names = sorted(nodes)
        if not self._located.isdisjoint(part):
            return part, tuple((name, nodes[name]) for name in names)
        numbers: dict[str, int] = {}
        return part, tuple((name, str(numbers.setdefault(nodes[name], len(numbers)))) for name in names)

    def top(self, id_: str) -> str:
        """The outermost clone or group of a primitive."""
        return self._pacemaker.top(id_)

    def members_of(self, top: str) -> tuple[str, ...]:
        """The primitives in a clone or group."""
        return self._pacemaker.members_of(top)

    def part(self, id_: str) -> frozenset[str]:
        """The part of a primitive."""
        return self._part[self._pacemaker.top(id_)]

    def assigned_with(self, top: str) -> tuple[str, ...]:
        """The resources that the scheduler assigns to nodes when it comes to this one, in this order.

        Usually it is only this one. Those with which it must run together come first.
        """
        return self._assigned[top]

    @cached_property
    def _assigned(self) -> Mapping[str, tuple[str, ...]]:
        first: dict[str, list[str]] = {}
        for each in self._pacemaker.colocations:
            first.setdefault(self._pacemaker.top(each.resource), []).append(self._pacemaker.top(each.other))
        found: dict[str, tuple[str, ...]] = {}
        seen: set[str] = set()
        for top in self.tops:
            waiting, assigned = [] if top in seen else [top], []
            seen.add(top)
            while waiting:
                other = next((each for each in first.get(waiting[-1], ()) if each not in seen), None)
                if other is None:
                    assigned.append(waiting.pop())
                else:
                    seen.add(other)
                    waiting.append(other)
            found[top] = tuple(assigned)
        return found

    def merged(self, part: Running, tops: Collection[str], lost: Collection[str]) -> Running:
        """The placement in the whole cluster: that of a part, and the old one of all others on the nodes left."""
        others = self._running.without(lost)
        known = {id_ for top in tops for id_ in self._pacemaker.members_of(top)}
        on, promoted = (
            {id_: found for id_, found in old.items() if id_ not in known}
            | {id_: found for id_, found in new.items() if id_ in known}
            for old, new in ((others.on, part.on), (others.promoted, part.promoted))
        )
        return Running(on, promoted)

    def stays(self, actions: Iterable[Action], after: Running, tops: Collection[str]) -> bool:
        """Whether a part recovers where it was, and no node is fenced."""
        ids = [id_ for top in tops for id_ in self._pacemaker.members_of(top)]
        return all(each.what != "fence" for each in actions) and all(
            set(old.get(id_, ())) == set(new.get(id_, ()))
            for id_ in ids
            for old, new in ((self._running.on, after.on), (self._running.promoted, after.promoted))
        )

    def _whole(self, ids: Iterable[str]) -> frozenset[str]:
        """The whole parts of these primitives."""
        tops = {self._pacemaker.top(id_) for id_ in ids}
        return frozenset[str]().union(*(self._part[top] for top in tops if top in self._part))

    def _connected(self, constraints: Iterable[Element]) -> dict[str, frozenset[str]]:
        part = {top: {top} for top in self.tops}
        for constraint in constraints:
            ids = {member for name in names_in(constraint) for member in self._pacemaker.members_of(name)}
            whole = set[str]().union(*(part[top] for top in map(self._pacemaker.top, ids) if top in part))
            part |= dict.fromkeys(whole, whole)
        frozen = {id(each): frozenset(each) for each in part.values()}
        return {top: frozen[id(each)] for top, each in part.items()}

    def _evaluated(self, cib: Element) -> set[str]:
        """The resources with a rule on their location, which a dead link may change."""
        ruled = cib.iterfind("configuration/constraints/rsc_location[rule]")
        ids = {id_ for each in ruled for name in names_in(each) for id_ in self._pacemaker.members_of(name)}
        return {self._pacemaker.top(id_) for id_ in ids}

    def _is_even(self, top: str, part: Collection[str], evaluated: Collection[str]) -> bool:
        clone = self._pacemaker.holders.get(top)
        if clone is None or clone.kind != "clone" or clone.promotable or top in evaluated or top in self._fencing:
            return False
        if is_true(value(clone.options, "globally-unique")) or score(value(clone.options, "clone-node-max"), 1) != 1:
            return False
        if len(part) > 1 and not is_true(self._pacemaker.meta(top, "interleave")):
            return False  # one instance that stops may stop those on other nodes
        return self._is_everywhere(top)

    def _is_everywhere(self, top: str) -> bool:
        found = [self._running.on.get(id_, ()) for id_ in self._pacemaker.members_of(top)]
        return all(len(nodes) == len(self.nodes) and set(nodes) == self.nodes for nodes in found)

    def _moving(self) -> Iterator[str]:
        """The primitives whose score on their present node may be zero or less.

        Only then does Pacemaker compare the number of resources on the nodes, for a resource that is running.
        """
        members_of = self._pacemaker.members_of
        yield from (id_ for id_ in self._pacemaker.primitives if not self._is_sticky(id_))
        for each in self._pacemaker.colocations:
            if each.score not in _DECISIVE:
                yield from (*members_of(each.resource), *members_of(each.other))
        apart = self._whole(
            id_ for each in self._pacemaker.colocations if each.score < 0 for id_ in members_of(each.resource)
        )
        for place in self._pacemaker.locations:
            if place.score not in _DECISIVE:
                is_preference = place.score > 0 and not place.rule and not place.role
                ids = [id_ for name in place.resources for id_ in members_of(name)]
                yield from (id_ for id_ in ids if not is_preference or self.top(id_) in apart)

    def _is_sticky(self, id_: str) -> bool:
        stickiness = self._pacemaker.meta(id_, "resource-stickiness")
        return score(stickiness, 1 if self._pacemaker.clone_of(id_) else 0) > 0


def _with_failure(cib: Element, pacemaker: Pacemaker) -> dict[str, tuple[str, ...]]:
    """By primitive: the nodes with a recorded failure of it."""
    found: dict[str, dict[str, None]] = {}
    for node, id_, history in histories(cib):
        if id_ in pacemaker.primitives and any(each.get("op-status", "0") not in ("0", "-1") for each in history):
            found.setdefault(id_, {})[node] = None
    return {id_: tuple(nodes) for id_, nodes in found.items()}


def histories(cib: Element) -> Iterator[tuple[str, str, Element]]:
    """All histories, each with its node and primitive."""
    for state in cib.iterfind("status/node_state"):
        for history in state.iterfind("lrm/lrm_resources/lrm_resource"):
            yield str(state.get("uname")), primitive_of(str(history.get("id"))), history


def names_in(constraint: Element) -> set[str]:
    """All names in a constraint, and the members of its tags. Those of nodes and roles match no resource."""
    names = {str(text) for each in constraint.iter("*") for text in each.attrib.values()}
    tags = (tag for each in constraint.iterancestors("configuration") for tag in each.iterfind("tags/tag"))
    return names | {str(each.get("id")) for tag in tags if tag.get("id") in names for each in tag}


def only(cib: Element, tops: Collection[str]) -> Element:
    """The CIB with only these resources, and the constraints and histories of these."""
    small = _shallow(cib)
    kept: set[str] = set()
    for section in cib.iterfind("configuration/resources"):
        kept = {str(each.get("id")) for top in section if top.get("id") in tops for each in top.iter("*")}
        kept |= {str(each.get("id")) for each in section.iterfind("template")}
    for part in cib:
        if part.tag == "configuration":
            small.append(_configuration(part, tops, kept))
        elif part.tag == "status":
            small.append(_status(part, kept))
    return small


def _configuration(configuration: Element, tops: Collection[str], kept: set[str]) -> Element:
    small = _shallow(configuration)
    for section in configuration:
        if section.tag == "resources":
            chosen = [each for each in section if each.tag == "template" or each.get("id") in tops]
        elif section.tag == "constraints":
            chosen = [each for each in section if _concerns(each, kept)]
        else:
            chosen = list(section)
        small.append(_shallow(section, chosen))
    return small


def _concerns(constraint: Element, ids: set[str]) -> bool:
    """Whether a constraint may apply to one of these resources. A pattern may match any."""
    return bool(constraint.get("rsc-pattern") or (names_in(constraint) - {str(constraint.get("id"))}) & ids)


def _status(status: Element, kept: set[str]) -> Element:
    small = _shallow(status)
    for state in status:
        one = _shallow(state, (each for each in state if each.tag != "lrm"))
        for lrm in state.iterfind("lrm"):
            histories = [
                _shallow(each, (entry for entry in each if primitive_of(str(entry.get("id"))) in kept))
                for each in lrm.iterfind("lrm_resources")
            ]
            one.append(_shallow(lrm, histories))
        small.append(one)
    return small


def _shallow(element: Element, children: Iterable[Element] = ()) -> Element:
    """A copy of an element with copies of these children."""
    found = etree.Element(element.tag, {str(key): str(text) for key, text in element.attrib.items()})
    found.extend(copy.deepcopy(each) for each in children)
    return found
