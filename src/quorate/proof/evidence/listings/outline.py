"""The tree in the indented text of `pcs config`."""

import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property

from quorate.proof.evidence.listings import paste
from quorate.proof.evidence.listings.paste import Line, Word

DEEPEST = 40
"""Deeper lines count as siblings, which limits the recursion."""
_LABEL = re.compile(r"([A-Z][A-Za-z ]{0,30}?)(?: \([a-z ]+\))?:(?:\s+|$)")
_ID = re.compile(r"\(id: ?([^\s()]+)\)$")
_WRAPPED = 4
"""On a terminal, pcs 0.11 wraps long lines, and indents the rest by so much more."""


@dataclass
class Item:
    """A line, `[Label:] text [(id:ID)]`, and the lines that are indented below it."""

    line: Line
    children: list["Item"] = field(default_factory=list)

    @property
    def number(self) -> int:
        """The number of its line."""
        return self.line.number

    @property
    def span(self) -> tuple[int, int]:
        """The numbers of its first and its last line."""
        return self.number, self.children[-1].span[1] if self.children else self.number

    @cached_property
    def label(self) -> str:
        """Empty if it has none."""
        return match[1] if (match := _LABEL.match(self.line.text)) else ""

    @property
    def id(self) -> str | None:
        """The ID at the end of the line."""
        return match[1] if (match := _ID.search(self.line.text)) else None

    @cached_property
    def text(self) -> str:
        """The line without label and ID."""
        return _ID.sub("", self.line.text.partition(":")[2] if self.label else self.line.text).strip()

    @property
    def words(self) -> list[Word]:
        """The words of `text`."""
        return paste.words([Line(self.number, 0, self.text)])

    @property
    def all_words(self) -> list[Word]:
        """Its words, and those of all lines below it."""
        return [*self.words, *(word for child in self.children for word in child.all_words)]


def tree(lines: list[Line]) -> list[Item]:
    """The outermost items."""
    path = [Item(Line(0, -1, ""))]
    for line in _unwrapped(lines):
        while path[-1].line.indent >= line.indent or len(path) > DEEPEST:
            path.pop()
        path[-1].children.append(item := Item(line))
        path.append(item)
    return path[0].children


def _unwrapped(lines: list[Line]) -> Iterator[Line]:
    groups: list[list[Line]] = []
    for line in lines:
        first = groups[-1][0] if groups else line
        if line.indent != first.indent + _WRAPPED or _LABEL.match(line.text):
            groups.append([])
        groups[-1].append(line)
    width = max((line.indent + len(line.text) for line in lines), default=0)
    for group in groups:
        parts = [group[0].text]
        for before, line in itertools.pairwise(group):
            # pcs also wraps after a hyphen, and within a word that is longer than a line.
            word = before.text.split()[-1] + line.text.split()[0]
            is_cut = before.indent + len(before.text) == width < line.indent + len(word) and line.text[0] != "("
            parts += ["" if is_cut or re.search(r"\w-$", before.text) else " ", line.text]
        yield Line(group[0].number, group[0].indent, "".join(parts))
