"""Finds the elements of a CIB, by section or by ID."""

from collections.abc import Iterator

from lxml import etree

from quorate.proof.evidence.documents import Spot
from quorate.proof.evidence.pacemaker import Element


class Elements:
    """A CIB as XML. Its readers add what they don't understand to `unknown`."""

    def __init__(self, root: Element, source: str, unknown: list[str]) -> None:
        self.root, self.source, self.unknown = root, source, unknown
        self.ids = {str(each.get("id")): each for each in self.root.iter(etree.Element) if each.get("id")}
        self.templates = {str(each.get("id")): each for each in self.root.iterfind("configuration/resources/template")}
        self.tags = {
            str(tag.get("id")): tuple(str(ref.get("id")) for ref in tag.iterfind("obj_ref"))
            for tag in self.section("tags")
        }

    def section(self, name: str) -> Iterator[Element]:
        """The elements in a section of the configuration."""
        for holder in self.root.iterfind(f"configuration/{name}"):
            yield from holder.iterchildren(etree.Element)

    def spot(self, element: Element) -> Spot:
        """The place of an element, for a finding."""
        line = element.sourceline
        return Spot(self.source, line if isinstance(line, int) else 0, str(element.get("id") or ""))

    def resolved(self, element: Element) -> Element:
        """The element that an `id-ref` refers to, or the element itself."""
        reference = element.get("id-ref")
        if reference is None:
            return element
        if reference not in self.ids:
            self.unknown.append(
                f"the id-ref `{reference}` on line {element.sourceline}, because no element has this ID"
            )
        found = self.ids.get(str(reference), element)
        return found if found.tag == element.tag else element
