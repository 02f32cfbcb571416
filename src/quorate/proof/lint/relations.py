"""What groups and constraints imply for two primitives, directly or through others."""

import itertools
from collections import defaultdict
from collections.abc import Iterable, Mapping

from quorate.proof.evidence.pacemaker import FOREVER, Colocation, Pacemaker, is_true


class Relations:
    """The orders and colocations of one cluster. Each ID may also be that of a group, clone, bundle or tag."""

    def __init__(self, pacemaker: Pacemaker, least: float = FOREVER) -> None:
        """`least` is the lowest score at which a colocation counts."""
        self._members = pacemaker.members_of
        self._earlier: dict[str, set[str]] = defaultdict(set)
        self._beside: dict[str, set[str]] = defaultdict(set)
        self._followers: dict[str, set[str]] = defaultdict(set)
        """By clone: the resources beside any of its instances. Two of them may run on different nodes."""
        self._dependents: dict[str, set[str]] = defaultdict(set)
        for holder in pacemaker.holders.values():
            for first, then in itertools.pairwise(holder.children):
                if is_true(pacemaker.meta(holder.id, "ordered"), default=True):
                    self._add(self._earlier, then, first)
                    self._add(self._dependents, first, then)
                if is_true(pacemaker.meta(holder.id, "collocated"), default=True):
                    self._colocate(then, first)
        for order in pacemaker.orders:
            if {order.first_action, order.then_action} <= {"start", "promote"}:
                self._add(self._earlier, order.then, order.first)
                if order.kind.lower() == "mandatory":
                    self._add(self._dependents, order.first, order.then)
            elif {order.first_action, order.then_action} <= {"stop", "demote"} and order.symmetrical:
                self._add(self._earlier, order.first, order.then)
        for each in pacemaker.colocations:
            if each.score < least:
                continue
            has_choice = _has_choice(pacemaker, each)
            if has_choice:
                self._add(self._followers, each.other, each.resource)
            self._colocate(
                each.resource, each.other, is_mutual=not has_choice or pacemaker.instances(each.resource) > 1
            )

    def with_earlier(self, id_: str) -> set[str]:
        """The primitives of a resource, and those that start before them."""
        return _reachable(self._earlier, self._members(id_))

    def with_colocated(self, id_: str) -> set[str]:
        """The primitives of a resource, and those on the same node."""
        return _reachable(self._beside, _reachable(self._followers, self._members(id_)))

    def with_dependents(self, id_: str) -> set[str]:
        """The primitives of a resource, and those that can't run without them."""
        return _reachable(self._dependents, self._members(id_))

    def _colocate(self, dependent: str, other: str, *, is_mutual: bool = True) -> None:
        self._add(self._beside, dependent, other)
        if is_mutual:
            self._add(self._beside, other, dependent)
        self._add(self._dependents, other, dependent)

    def _add(self, edges: dict[str, set[str]], source: str, target: str) -> None:
        for member in self._members(source):
            edges[member].update(self._members(target))


def _has_choice(pacemaker: Pacemaker, colocation: Colocation) -> bool:
    """Whether several instances of a clone satisfy a colocation. Without a role, it is meant for the only primary."""
    with_primary = has_one_primary(pacemaker, colocation.other)
    is_for_replica = colocation.other_role.lower() in ("unpromoted", "slave")
    return pacemaker.instances(colocation.other) > 1 and (is_for_replica or not with_primary)


def has_one_primary(pacemaker: Pacemaker, id_: str) -> bool:
    """Whether only one instance of a promotable clone is promoted."""
    clone = pacemaker.holders.get(pacemaker.top(id_))
    return clone is not None and clone.primaries == 1


def _reachable(edges: Mapping[str, set[str]], start: Iterable[str]) -> set[str]:
    found = {*start}
    todo = [*found]
    while todo:
        new = edges.get(todo.pop(), set()) - found
        found |= new
        todo += new
    return found
