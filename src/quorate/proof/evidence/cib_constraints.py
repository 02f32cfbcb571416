"""Reads the constraints of a CIB. Sets, tags, templates and patterns are resolved to the resources that they mean."""

import itertools
import re
from collections.abc import Iterable, Iterator

from quorate.proof.evidence.cib_elements import Elements
from quorate.proof.evidence.documents import Spot
from quorate.proof.evidence.pacemaker import (
    FOREVER,
    Colocation,
    Element,
    Holder,
    Location,
    Order,
    Primitive,
    is_true,
    score,
)


class Constraints:
    """The constraints by kind, and in `references` every ID that one of them names."""

    def __init__(self, cib: Elements, resources: Iterable[Primitive | Holder]) -> None:
        self.cib = cib
        self.outermost = [each.id for each in resources if not each.within]
        self.locations: list[Location] = []
        self.colocations: list[Colocation] = []
        self.orders: list[Order] = []
        self.tickets: list[tuple[str, str, Spot]] = []
        self.references: list[tuple[str, Spot]] = []
        for element in self.cib.section("constraints"):
            for name in ("rsc", "with-rsc", "first", "then"):
                if element.get(name):
                    self.references.append((str(element.get(name)), self.cib.spot(element)))
            for ref in element.iterfind("resource_set/resource_ref"):
                self.references.append((str(ref.get("id")), self.cib.spot(element)))
            match element.tag:
                case "rsc_location":
                    self.locations += self._location(element)
                case "rsc_colocation":
                    self.colocations += self._colocation(element)
                case "rsc_order":
                    self.orders += self._order(element)
                case "rsc_ticket":
                    ids = [*self._set_members(element)] or self._named([element.get("rsc")])
                    self.tickets += [(str(element.get("ticket")), id_, self.cib.spot(element)) for id_ in ids]
                case _:
                    self.cib.unknown.append(f"the constraint <{element.tag}> on line {element.sourceline}")

    def _location(self, element: Element) -> Iterator[Location]:
        resources = tuple(self._set_members(element)) or self._matching(element)
        role = str(element.get("role") or "")
        rules = [self.cib.resolved(rule) for rule in element.iterfind("rule")]
        where, id_ = self.cib.spot(element), str(element.get("id") or "")
        if not rules:
            yield Location(
                id_, resources, str(element.get("node") or ""), score(element.get("score")), role, False, where
            )
        for rule in rules:
            # Only simple rules are evaluated, as fence-peer handlers and `crm resource ban` write them.
            names = [each for each in rule.iter("expression") if each.get("attribute") == "#uname"]
            names = names if all(each.get("operation") in ("eq", "ne") for each in names) else []
            node = str(names[0].get("value") or "") if len(names) == 1 else ""
            yield Location(
                id_,
                resources,
                node,
                score(rule.get("score")),
                str(rule.get("role") or role),
                True,
                where,
                negated=bool(node) and names[0].get("operation") == "ne",
                conditional=not node or len(rule.findall(".//*")) > 1,
            )

    def _matching(self, element: Element) -> tuple[str, ...]:
        if element.get("rsc"):
            return tuple(self._named([element.get("rsc")]))
        pattern = str(element.get("rsc-pattern") or "")
        negated = pattern.startswith("!")
        try:
            expression = re.compile(pattern.removeprefix("!"))
        except re.error:
            self.cib.unknown.append(f"the rsc-pattern on line {element.sourceline}")
            return ()
        return tuple(id_ for id_ in self.outermost if pattern and bool(expression.search(id_)) is not negated)

    def _named(self, ids: Iterable[str | None]) -> list[str]:
        """The IDs, with the members of each tag and the users of each template instead of these."""
        found: list[str] = []
        for id_ in (each or "" for each in ids):
            primitives = (
                self.cib.root.iterfind("configuration/resources//primitive") if id_ in self.cib.templates else ()
            )
            users = [str(each.get("id")) for each in primitives if each.get("template") == id_]
            found += self.cib.tags.get(id_) or users or [id_]
        return found

    def _sets(self, element: Element) -> list[tuple[Element, list[str]]]:
        found = [self.cib.resolved(each) for each in element.iterfind("resource_set")]
        return [(each, self._named(ref.get("id") for ref in each.iterfind("resource_ref"))) for each in found]

    def _set_members(self, element: Element) -> Iterator[str]:
        for _, members in self._sets(element):
            yield from members

    def _colocation(self, element: Element) -> Iterator[Colocation]:
        where, id_ = self.cib.spot(element), str(element.get("id") or "")
        worth = score(element.get("score"), default=0.0)
        if element.get("rsc"):
            roles = [str(element.get(name) or "") for name in ("rsc-role", "with-rsc-role")]
            for rsc, other in itertools.product(*(self._named([element.get(name)]) for name in ("rsc", "with-rsc"))):
                yield Colocation(id_, rsc, roles[0], other, roles[1], worth, where)
            return
        sets = self._sets(element)
        for one, members in sets:
            role, own = str(one.get("role") or ""), score(one.get("score"), worth)
            pairs = itertools.combinations(members, 2) if own < 0 else itertools.pairwise(members)
            for first, second in pairs if _is_sequential(one) else ():
                yield Colocation(id_, second, role, first, role, own, where)
        # The first of two sets depends on the second (Pacemaker Explained, "Colocating sets of resources").
        for (one, members), (next_, others) in itertools.pairwise(sets):
            roles = [str(each.get("role") or "") for each in (one, next_)]
            for first in members[:1] if worth < 0 and _is_sequential(one) else members:
                for second in others[-1:] if _is_sequential(next_) else others:
                    yield Colocation(id_, first, roles[0], second, roles[1], worth, where)

    def _order(self, element: Element) -> Iterator[Order]:
        where, id_ = self.cib.spot(element), str(element.get("id") or "")
        kind = str(element.get("kind") or ("Optional" if score(element.get("score"), FOREVER) == 0 else "Mandatory"))
        both_ways = is_true(element.get("symmetrical"), default=True)
        if element.get("first"):
            action = str(element.get("first-action") or "start")
            then = str(element.get("then-action") or action)
            requires_all = is_true(element.get("require-all"), default=True)
            for first, later in itertools.product(*(self._named([element.get(name)]) for name in ("first", "then"))):
                yield Order(id_, first, action, later, then, kind, where, requires_all, both_ways)
            return
        sets = self._sets(element)
        for one, members in sets:
            action, own = str(one.get("action") or "start"), str(one.get("kind") or kind)
            for first, second in itertools.pairwise(members) if _is_sequential(one) else ():
                yield Order(id_, first, action, second, action, own, where, symmetrical=both_ways)
        for (one, members), (next_, others) in itertools.pairwise(sets):
            before, after = str(one.get("action") or "start"), str(next_.get("action") or "start")
            requires_all = is_true(one.get("require-all"), default=True)
            for first in members[-1:] if _is_sequential(one) else members:
                for second in others[:1] if _is_sequential(next_) else others:
                    yield Order(id_, first, before, second, after, kind, where, requires_all, both_ways)


def _is_sequential(resource_set: Element) -> bool:
    return is_true(resource_set.get("sequential"), default=True)
