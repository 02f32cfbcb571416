"""Parses a cluster file into plain data, with the position of every key and value.

Supports the part of YAML that a cluster file needs: mappings, lists, text, whole numbers, true, false and null. `on`,
`yes` and `no` are text. Anchors, aliases and tags are refused, so that each value has one position and a small file
can't expand without limit. Time and memory are bounded for any input: the size is checked first, and the parser's
events are counted.
"""

import re
from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import islice
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.error import MarkedYAMLError, YAMLError
from ruamel.yaml.events import (
    AliasEvent,
    DocumentStartEvent,
    Event,
    MappingEndEvent,
    MappingStartEvent,
    NodeEvent,
    ScalarEvent,
    SequenceEndEvent,
    SequenceStartEvent,
    StreamEndEvent,
    StreamStartEvent,
)

from quorate.cluster.findings import ClusterFileError, Finding, Path, Place, Problem, quoted
from quorate.cluster.text import characters
from quorate.cluster.text.encoding import decode
from quorate.cluster.text.syntax import Position, cause, misindented, start

LARGEST = 1 << 18
"""Bytes. A cluster of 32 nodes with every key written needs 20,000."""
DEEPEST = 32
MOST_SPACES = 20
"""The maximum number of findings about tabs and special spaces."""
MOST_EVENTS = 20_000
"""About a third of a second of parsing. The same cluster needs 2,000."""
MOST_COPIES = 50_000
"""Values that ranges and groups may add."""

_LINE_BREAK = re.compile("\r\n|[\n\r]")
_UNPRINTABLE = re.compile("[^\t\n\r\x20-\x7e\x85\xa0-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
_LEADING_TAB = re.compile(r"^ *\t\s*[^\s#]", re.MULTILINE)
_MAY_BE_SECRET = re.compile("pass|secret|token|authkey|community|(api|access).?key", re.IGNORECASE)


@dataclass
class Document:
    """A file's data: text, int, bool, None, and lists and mappings of these. Keys are always text."""

    source: str
    lines: list[str]
    data: Any = None
    keys: dict[Path, Position] = field(default_factory=dict)
    """Line and column of each key, from 0, by path."""
    values: dict[Path, Position] = field(default_factory=dict)
    findings: list[Finding] = field(default_factory=list)
    broken: set[Path] = field(default_factory=set)
    """Paths of values with a finding."""
    invisible: dict[Position, str] = field(default_factory=dict)
    """By the position of a key or value: an invisible character in it."""

    copies: int = 0
    reported: dict[Position, set[str]] = field(default_factory=dict)
    """By the position of a key or value with copies: the codes of its findings, so that each is reported once."""

    def mapping(self, *path: str | int) -> dict[str, Any]:
        """The mapping at a path. Empty if there is none."""
        found = self.data
        for step in path:
            found = found.get(step) if isinstance(found, dict) else None
        return found if isinstance(found, dict) else {}

    def copy(self, value: Any, old: Path, new: Path) -> Any:
        """A copy of a value for a new path, with the same positions. Raises ClusterFileError after too many."""
        self.copies += 1
        if self.copies > MOST_COPIES:
            what = f"ranges and groups add more than {MOST_COPIES:,} values, the limit for a cluster file"
            raise self.stop(Problem("too-large", old, what))
        for places in (self.keys, self.values):
            if old in places:
                places[new] = places[old]
                self.reported.setdefault(places[old], set())
        if old in self.broken:
            self.broken.add(new)
        if isinstance(value, dict):
            return {key: self.copy(inner, (*old, key), (*new, key)) for key, inner in value.items()}
        if isinstance(value, list):
            return [self.copy(inner, (*old, index), (*new, index)) for index, inner in enumerate(value)]
        return value

    def stop(self, problem: Problem) -> ClusterFileError:
        """The error for a problem after which no other check is of use."""
        return _fatal(self, problem, self.key_place(problem.path) if problem.at_key else self.value_place(problem.path))

    def find(self, problem: Problem) -> None:
        """Adds a problem as a finding, unless it only follows from another."""
        if not problem.follows_from(self.broken):
            written = (path for path in (problem.path, *problem.also) if path in self.values or path in self.keys)
            path = next(written, problem.path)
            where = self.key_place(path) if problem.at_key else self.value_place(path)
            if problem.code in (codes := self.reported.get(where, set())):
                return
            codes.add(problem.code)
            if (path in self.keys or path in self.values) and (character := self.invisible.get(where)):
                problem = characters.explained(problem, character)
                where = self._next(character, where)
            self.findings.append(self.finding(problem, where))
            if (
                problem.code in ("bad-name", "undeclared-network") and problem.at_key
            ):  # other lines may have the intended name
                self.broken.add((*path[:-1], characters.visible(str(path[-1])).lower()))

    def _next(self, character: str, where: Position) -> Position:
        """The position of a character in the value that begins here, which may continue on the next line."""
        line, column = where
        lines = enumerate(self.lines[line : line + 2], line)
        found = ((at, text.find(character, column if at == line else 0)) for at, text in lines)
        return next((each for each in found if each[1] >= 0), where)

    def finding(self, problem: Problem, where: Position) -> Finding:
        """A problem at a line and column, both from 0."""
        line, column = where
        quote = self.lines[line] if line < len(self.lines) else ""
        return Finding(
            code=problem.code,
            severity=problem.severity,
            where=Place(self.source, line + 1, column + 1),
            what=problem.what,
            means=problem.means,
            todo=problem.todo,
            quote="" if _MAY_BE_SECRET.search(quote) else quote.replace("\t", " "),
        )

    def key_place(self, path: Path) -> Position:
        """The position of a key. If it isn't written: that of the nearest section around it."""
        return self.keys.get(path) or self.value_place(path)

    def value_place(self, path: Path) -> Position:
        """The position of a value. If it isn't written: that of the key of the nearest section around it."""
        if path in self.values:
            return self.values[path]
        while path and path not in self.keys and path not in self.values:
            path = path[:-1]
        return self.keys.get(path) or self.values.get(path) or (0, 0)

    def fail(self) -> ClusterFileError:
        """The error with all findings so far, in the order of the file."""
        ordered = sorted(self.findings, key=lambda found: (found.where.line, found.where.column))
        return ClusterFileError(self.source, ordered)


def parse(text: bytes, source: str) -> Document:
    """Parses a file's bytes.

    Duplicate keys, aliases and tags become findings of the document, so that the caller can continue and find more.
    Raises ClusterFileError, with all findings so far, where parsing can't continue.
    """
    document = Document(source, [])
    decoded = _decode(text, document)
    _Reader(document, decoded).read()
    return document


def _decode(text: bytes, document: Document) -> str:
    if len(text) > LARGEST:
        problem = Problem("too-large", (), f"the file has more than {LARGEST:,} bytes, the limit for a cluster file")
        raise _fatal(document, problem)
    try:
        decoded = decode(text)
    except UnicodeDecodeError as error:
        before = error.object[: error.start].decode(errors="replace")
        if b"\0" in text:
            raise _fatal(document, _binary("NUL")) from None
        document.lines = _LINE_BREAK.split(_UNPRINTABLE.sub("?", before))
        what = f"byte 0x{error.object[error.start]:02x} is not UTF-8"
        problem = Problem("not-utf8", (), what, todo="Save the file as UTF-8.")
        raise _fatal(document, problem, _position(before)) from None
    if bad := _UNPRINTABLE.search(decoded):
        before = decoded[: bad.start()]
        document.lines = _LINE_BREAK.split(before)
        raise _fatal(document, _binary(f"U+{ord(bad[0]):04X}"), _position(before))
    document.lines = _LINE_BREAK.split(decoded)
    for tab in islice(_LEADING_TAB.finditer(decoded), MOST_SPACES):
        problem = Problem(
            "tab", (), "this line is indented with a tab", "YAML allows only spaces.", "Replace the tab with spaces."
        )
        where = _position(decoded[: decoded.index("\t", tab.start())])
        document.findings.append(document.finding(problem, where))
    if document.findings:
        raise document.fail()
    return decoded


def _binary(character: str) -> Problem:
    what = f"the file is not text: it contains the control character {character}"
    return Problem("binary-file", (), what, todo="Give the path of a cluster file: YAML in UTF-8.")


def _position(before: str) -> Position:
    """Line and column, from 0, of the end of this text."""
    lines = _LINE_BREAK.split(before)
    return len(lines) - 1, len(lines[-1])


def _fatal(document: Document, problem: Problem, where: Position = (0, 0)) -> ClusterFileError:
    document.findings.append(document.finding(problem, where))
    return document.fail()


class _Reader:
    """Builds a document's data from the parser's events."""

    def __init__(self, document: Document, text: str) -> None:
        self.document = document
        self.events = self._bounded(YAML(typ="safe", pure=True).parse(text))
        self.last: Event | None = None
        self.texts: list[tuple[Position, Position]] = []
        """The beginning and end of each value in which a special space is no mistake of syntax, in order."""

    def read(self) -> None:
        try:
            self.document.data = self._document()
        except MarkedYAMLError as error:
            problem, where = cause(error, self.last, self.document.lines)
            self._refuse_invisible(until=max(where[0], error.problem_mark.line if error.problem_mark else 0) + 1)
            raise _fatal(self.document, problem, where) from None
        except (YAMLError, ValueError, OverflowError) as error:  # ruamel lets int() and chr() fail in escapes
            where = start(self.last) if self.last else (0, 0)
            raise _fatal(self.document, Problem("not-yaml", (), f"this is not YAML: {error}"), where) from None
        self._refuse_invisible()

    def _refuse_invisible(self, until: int | None = None) -> None:
        """Raises for special spaces between values. Up to a syntax error, also for other invisible characters."""
        found = (
            self.document.finding(characters.misplaced(line[column]), (number, column))
            for number, line in enumerate(self.document.lines[:until])
            for column in characters.between_values(line)
            if (until or characters.SPACE.match(line[column])) and not self._is_text((number, column))
        )
        if findings := list(islice(found, MOST_SPACES)):
            self.document.findings += findings
            raise self.document.fail()

    def _is_text(self, where: Position) -> bool:
        begun = bisect_right(self.texts, where, key=lambda text: text[0])
        return begun > 0 and where < self.texts[begun - 1][1]

    def _note_text(self, event: ScalarEvent, path: Path) -> None:
        """Records quoted and free text. Without quotes, a further line of a setting may be meant as a key or item."""
        (line, column), end = start(event), (event.end_mark.line, event.end_mark.column)
        is_free = characters.is_free_text(path)
        ends_in_key = self.document.lines[end[0]].startswith(":", end[1])
        if event.style or (is_free and path[0] == "waivers" and not ends_in_key):
            self.texts.append(((line, column), end))
        elif is_free and self.document.lines[line][:column].strip():
            self.texts.append(((line, column + 1), min(end, (line + 1, 0))))

    def _bounded(self, events: Iterator[Event]) -> Iterator[Event]:
        for count, event in enumerate(events):
            if count > MOST_EVENTS:
                what = f"the file has more than {MOST_EVENTS:,} keys and values, the limit for a cluster file"
                raise _fatal(self.document, Problem("too-large", (), what), start(event))
            self.last = event
            if isinstance(event, ScalarEvent) and (character := characters.invisible(event.value)):
                self.document.invisible[start(event)] = character
            yield event

    def _document(self) -> Any:
        event = next(self.events)
        while isinstance(event, StreamStartEvent | DocumentStartEvent):
            event = next(self.events)
        if isinstance(event, StreamEndEvent):
            problem = Problem("empty-file", (), "the file is empty", todo="A cluster file begins with `cluster: NAME`.")
            raise _fatal(self.document, problem)
        data = self._value(event, ())
        next(self.events)  # the end of the document
        if not isinstance(event := next(self.events), StreamEndEvent):
            what = "a second YAML document begins here"
            problem = Problem("many-documents", (), what, todo="Write each cluster into its own file, without `---`.")
            raise _fatal(self.document, problem, start(event))
        return data

    def _value(self, event: Event, path: Path) -> Any:
        # A missing value, or a block as a whole, is shown at its key: the parser has them on a later line.
        is_missing = isinstance(event, ScalarEvent) and not event.value and not event.style
        key = self.document.keys.get(path, start(event))
        at_key = key[0] < start(event)[0] and (is_missing or not isinstance(event, ScalarEvent))
        self.document.values.setdefault(path, key if at_key else start(event))
        if len(path) > DEEPEST:
            what = f"this is nested more than {DEEPEST} levels deep"
            raise _fatal(self.document, Problem("too-deep", (), what), start(event))
        if isinstance(event, AliasEvent):
            todo = "Write the value itself here."
            self._note(event, path, "alias", "a cluster file can't contain aliases (`*name`)", todo)
            return None
        if isinstance(event, NodeEvent) and event.anchor is not None:
            todo = "Remove the anchor."
            self._note(event, path, "alias", "a cluster file can't contain anchors (`&name`)", todo)
        if getattr(event, "tag", None) is not None:
            self._note(event, path, "tag", "a cluster file can't contain tags (`!name`)", "Remove the tag.")
        if isinstance(event, SequenceStartEvent):
            return self._list(path)
        if isinstance(event, MappingStartEvent):
            return self._mapping(path)
        assert isinstance(event, ScalarEvent)
        self._note_text(event, path)
        return scalar(event.value) if event.style is None else event.value

    def _list(self, path: Path) -> list[Any]:
        items: list[Any] = []
        while not isinstance(event := next(self.events), SequenceEndEvent):
            if isinstance(event, ScalarEvent) and not event.style and not {"settings", "waivers"} & {*path}:
                first, lines = event.start_mark.line, self.document.lines
                is_item = lines[first][: event.start_mark.column].rstrip().endswith("-")
                if is_item and first < event.end_mark.line and re.match(" *- ", lines[first + 1]):
                    raise _fatal(self.document, *misindented(lines, first + 1, first))  # YAML reads one item, `a - b`
            items.append(self._value(event, (*path, len(items))))
        return items

    def _mapping(self, path: Path) -> dict[str, Any]:
        mapping: dict[str, Any] = {}
        while not isinstance(event := next(self.events), MappingEndEvent):
            if not isinstance(event, ScalarEvent):
                self._note(event, path, "wrong-type", "a key must be text", "Write `key: value`.")
                self._value(event, (*path, "?"))
                self._value(next(self.events), (*path, "?"))
                continue
            key = event.value
            inner = (*path, key)
            if key in mapping:
                line = self.document.keys[inner][0] + 1
                what = f"{quoted(key)} is already set on line {line}"
                means = "A YAML parser would silently drop one of the two values."
                problem = Problem("duplicate-key", inner, what, means, "Remove one of them.")
                self.document.findings.append(self.document.finding(problem, start(event)))
                self._value(next(self.events), (*inner, f"line {event.start_mark.line}"))
                continue
            self.document.keys.setdefault(inner, start(event))
            mapping[key] = self._value(next(self.events), inner)
            if key == "<<" and any(each in self.document.broken for each in (inner, (*inner, 0))):
                self.document.broken.add(path)  # the merge would have added keys
        return mapping

    def _note(self, event: Event, path: Path, code: str, what: str, todo: str) -> None:
        self.document.findings.append(self.document.finding(Problem(code, path, what, todo=todo), start(event)))
        self.document.broken.add(path)


def scalar(text: str) -> str | int | bool | None:
    """The value of an unquoted word: null, true, false, a whole number of at most 18 digits, or the text itself.

    `0640` is text, because as a number it would lose its zero.
    """
    if text in ("", "~", "null"):
        return None
    if text in ("true", "false"):
        return text == "true"
    return int(text) if re.fullmatch("[-+]?(0|[1-9][0-9]{0,17})", text) else text
