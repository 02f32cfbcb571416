"""What groups and constraints imply for two primitives, directly or through others."""

import itertools
from collections import defaultdict
from collections.abc import Iterable, Mapping

from quorate.proof.evidence.pacemaker import FOREVER, Pacemaker


class Relations:
    """The orders and colocations of one cluster. Each ID may also be that of a group, clone, bundle or tag."""

    def __init__(self, pacemaker: Pacemaker, least: float = FOREVER) -> None:
        """`least` is the lowest score at which a colocation counts."""
        self._members = pacemaker.members_of
        self._earlier: dict[str, set[str]] = defaultdict(set)
        self._beside: dict[str, set[str]] = defaultdict(set)
        self._dependents: dict[str, set[str]] = defaultdict(set)
        for holder in pacemaker.holders.values():
            for first, then in itertools.pairwise(holder.children):
                self._add(self._earlier, then, first)
                self._colocate(then, first)
        for order in pacemaker.orders:
            if {order.first_action, order.then_action} <= {"start", "promote"}:
                self._add(self._earlier, order.then, order.first)
                if order.kind.lower() == "mandatory":
                    self._add(self._dependents, order.first, order.then)
            elif {order.first_action, order.then_action} <= {"stop", "demote"}:  # starts have the reverse order
                self._add(self._earlier, order.first, order.then)
        for each in pacemaker.colocations:
            if each.score >= least:
                self._colocate(each.resource, each.other)

    def with_earlier(self, id_: str) -> set[str]:
        """The primitives of a resource, and those that start before them."""
        return _reachable(self._earlier, self._members(id_))

    def with_colocated(self, id_: str) -> set[str]:
        """The primitives of a resource, and those on the same node."""
        return _reachable(self._beside, self._members(id_))

    def with_dependents(self, id_: str) -> set[str]:
        """The primitives of a resource, and those that can't run without them."""
        return _reachable(self._dependents, self._members(id_))

    def _colocate(self, dependent: str, other: str) -> None:
        self._add(self._beside, dependent, other)
        self._add(self._beside, other, dependent)
        self._add(self._dependents, other, dependent)

    def _add(self, edges: dict[str, set[str]], source: str, target: str) -> None:
        for member in self._members(source):
            edges[member].update(self._members(target))


def _reachable(edges: Mapping[str, set[str]], start: Iterable[str]) -> set[str]:
    found = {*start}
    todo = [*found]
    while todo:
        new = edges.get(todo.pop(), set()) - found
        found |= new
        todo += new
    return found
