"""Collects the elements of a CIB, and the lines that aren't understood.

A message has the number of a line but none of its text: in a damaged line, any word may be a password.
"""

import contextlib
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from lxml import etree

from quorate.proof.evidence.listings import schema
from quorate.proof.evidence.listings.paste import Word
from quorate.proof.evidence.pacemaker import Element

LAST_LINE = 65_534
"""libxml2 stores no higher line number. Later elements get none."""
RESOURCES = ("primitive", "template", "group", "clone", "master", "bundle")
UNKNOWN = "its syntax is unknown"
Attributes = Mapping[str, str | None]


class NotUnderstood(Exception):
    """A part of a listing that is skipped."""


def element(tag: str, line: int, attributes: Attributes | None = None, children: Iterable[Element] = ()) -> Element:
    """An element from a line, without the attributes that are None. Raises NotUnderstood."""
    given = {name: schema.spelt(name, value) for name, value in (attributes or {}).items() if value is not None}
    if why := schema.objection(tag, given):
        raise NotUnderstood(why)
    made = etree.Element(tag, given)
    set_line(made, line)
    made.extend(children)
    return made


def set_line(made: Element, line: int) -> None:
    """Sets the line that findings name."""
    made.sourceline = line if line <= LAST_LINE else 0  # type: ignore[assignment]


def line_of(made: Element) -> int:
    """The line of an element, or 0."""
    return made.sourceline if isinstance(made.sourceline, int) else 0


def matched(pattern: str, text: str) -> re.Match[str]:
    """The match for a whole text. Raises NotUnderstood."""
    if match := re.fullmatch(pattern, text):
        return match
    raise NotUnderstood(UNKNOWN)


def pair(word: Word) -> tuple[str, str]:
    """The name and the value in a word. Raises NotUnderstood."""
    if not word.is_pair:
        raise NotUnderstood("a word isn't `NAME=VALUE`")
    if word.text.partition("=")[2].startswith('"') and (word.text.count('"') - word.text.count('\\"')) % 2:
        raise NotUnderstood("a quotation mark is missing")
    return word.pair


def options(words: Iterable[Word]) -> dict[str, str]:
    """The values by name, without crmsh's `$`. Raises NotUnderstood."""
    return {name.removeprefix("$"): value for name, value in map(pair, words)}


def operation(line: int, attributes: Attributes) -> Element:
    """An operation. Both tools show its parameters, such as OCF_CHECK_LEVEL, among its options."""
    own = {name: value for name, value in attributes.items() if name in schema.ATTRIBUTES["op"]}
    others = [element("nvpair", line, {"name": k, "value": v}) for k, v in attributes.items() if k not in own]
    inner = [element("instance_attributes", line, {}, others)] if others else []
    return element("op", line, {"interval": "0", **own}, inner)


class Builder:
    """A CIB in the making."""

    def __init__(self) -> None:
        self._root = etree.Element("cib", admin_epoch="0", epoch="0", num_updates="0")
        self._configuration = etree.SubElement(self._root, "configuration")
        etree.SubElement(self._root, "status")
        for name in ("crm_config", "nodes", "resources", "constraints"):
            self.section(name)
        self.nodes: dict[str, Element] = {}
        self.resources: dict[str, Element] = {}
        self._unknown: set[tuple[int, int, str]] = set()

    def section(self, name: str) -> Element:
        """A section of the configuration. It is added if necessary."""
        found = self._configuration.find(name)
        return etree.SubElement(self._configuration, name) if found is None else found

    def note(self, why: str, first: int, last: int = 0) -> None:
        """Records lines that aren't understood."""
        self._unknown.add((first, max(first, last), why))

    @contextlib.contextmanager
    def attempt(self, first: int, last: int = 0) -> Iterator[None]:
        """Records these lines and continues, if the block raises NotUnderstood."""
        try:
            yield
        except NotUnderstood as error:
            self.note(str(error), first, last)

    def add_node(self, node: Element) -> Element:
        """Adds a node unless it is known, and returns the one in the CIB."""
        known = self.nodes.setdefault(node.get("uname", ""), node)
        if known is node:
            node.set("id", str(node.get("id") or node.get("uname")))
            self.section("nodes").append(node)
        return known

    def add_resource(self, resource: Element) -> Element:
        """Adds a resource outside any group or clone. Raises NotUnderstood."""
        if self.resources.setdefault(resource.get("id", ""), resource) is not resource:
            raise NotUnderstood("an earlier resource has the same ID")
        self.section("resources").append(resource)
        return resource

    def adopt(self, holder: Element, name: str) -> None:
        """Moves a resource into a group, clone or bundle. Raises NotUnderstood."""
        member = self.resources.get(name)
        if member is None or member.getparent() is not self.section("resources"):
            raise NotUnderstood(f"a member of the {holder.tag} is missing, or belongs to another resource")
        fits = member.tag == "primitive" or (member.tag == "group" and holder.tag in ("clone", "master"))
        if not fits or (holder.tag != "group" and _has(holder, *RESOURCES)):
            raise NotUnderstood(f"a {holder.tag} can't have this member")
        holder.append(member)

    def finish(self) -> tuple[Element, list[str]]:
        """The CIB, and a message for each part that isn't understood."""
        self._identify()
        self._drop_incomplete()
        schema.choose(self._root)
        merged: list[tuple[int, int, str]] = []
        for first, last, why in sorted(self._unknown):
            if merged and merged[-1][1:] == (first - 1, why):
                first = merged.pop()[0]
            merged.append((first, last, why))
        return self._root, [f"line {a}: {why}" if a == b else f"lines {a} to {b}: {why}" for a, b, why in merged]

    def _drop(self, found: Iterable[Element], why: str) -> None:
        for each in list(found):
            if (parent := each.getparent()) is not None:
                self.note(f"<{each.tag}> {why}", line_of(each))
                parent.remove(each)

    def _drop_incomplete(self) -> None:
        """Removes what depends on a missing part. Constraints on missing resources stay: a rule reports them."""
        every, missing = self._root.iter, "refers to something that the text lacks"
        templates = {None, *(each.get("id") for each in every("template"))}
        self._drop((each for each in every("primitive") if each.get("template") not in templates), missing)
        for tag in ("group", "clone", "master"):
            self._drop((each for each in every(tag) if not _has(each, *RESOURCES)), "has no member")
        self._drop((each for each in every("bundle") if not _has(each, *schema.CONTAINERS)), "has no container")
        ids = {None, *(each.get("id") for each in every() if each.tag not in ("obj_ref", "resource_ref", "node"))}
        self._drop((each for each in every() if each.get("id-ref") not in ids), missing)
        self._drop((each for each in every("obj_ref") if each.get("id") not in ids), missing)
        self._drop((each for each in every("tag") if not len(each)), "has no member")
        empty = (each for each in every("rsc_location") if not each.get("node") and not _has(each, "rule"))
        self._drop(empty, "has neither a node nor a rule")

    def _identify(self) -> None:
        """Gives each element a unique ID: as written, or else from its parent and its name, as the tools do."""
        fixed = (*RESOURCES, "node", "obj_ref", "resource_ref")
        taken = {each.get("id") for each in self._root.iter(*RESOURCES)}
        waiting = []
        for each in self._root.iter(*(tag for tag, names in schema.ATTRIBUTES.items() if "id" in names)):
            id_ = each.get("id")
            if each.tag not in fixed and not each.get("id-ref") and (id_ in taken if id_ else each.tag != "operations"):
                waiting.append(each)
            elif each.tag not in fixed:
                taken.add(id_)
        counts: Counter[str] = Counter()
        for each in waiting:
            parent = next((up.get("uname") or up.get("id") for up in each.iterancestors() if up.get("id")), None)
            stem = each.get("id") or "-".join(filter(None, [parent, each.get("name", each.tag), each.get("interval")]))
            id_ = stem = re.sub(r"[^A-Za-z0-9_.-]|^(?=[0-9.-])", "_", stem)
            while id_ in taken:
                counts[stem] += 1
                id_ = f"{stem}-{counts[stem]}"
            taken.add(id_)
            each.set("id", id_)


def _has(parent: Element, *tags: str) -> bool:
    return any(child.tag in tags for child in parent)
