"""Finds the cause of a syntax error. The parser reports where it can't continue, which is often a later line."""

import re
from collections.abc import Sequence

from ruamel.yaml.error import MarkedYAMLError
from ruamel.yaml.events import Event, ScalarEvent

from quorate.cluster.findings import Path, Problem

Position = tuple[int, int]
"""Line and column, from 0."""

_OPEN_QUOTE = Problem("not-yaml", (), "this quotation mark isn't closed", todo="Add one at the end of the text.")
_BARE_RANGE = Problem(
    "not-yaml", (), "within `[...]` or `{...}`, a range needs quotes", todo='For example `["cmp[01-30]"]`.'
)
_NO_COLON = Problem("not-yaml", (), "this line has no key with `: `", todo="Write `key: value`, or `- item` in a list.")


def cause(error: MarkedYAMLError, last: Event | None, lines: Sequence[str]) -> tuple[Problem, Position]:
    """The problem of text that isn't YAML, and its place. `last` is the parser's last event."""
    problem, where = _cause(error, last, lines)
    if joined := joined_key(line := lines[where[0]]):
        return missing_space((), joined), (where[0], line.index(":"))
    return problem, where


def _cause(error: MarkedYAMLError, last: Event | None, lines: Sequence[str]) -> tuple[Problem, Position]:
    said, context = error.problem or "", error.context or ""
    mark = error.problem_mark or error.context_mark
    where = (mark.line, mark.column) if mark else (0, 0)
    begun = (error.context_mark.line, error.context_mark.column) if error.context_mark else where
    if isinstance(last, ScalarEvent) and start(last)[0] < last.end_mark.line in (begun[0], where[0]):
        line, column = start(last)  # of a text that has swallowed further lines
        if last.style in ("'", '"'):
            return _OPEN_QUOTE, (line, column)
        if "mapping values" in said:
            has_key = lines[line][:column].strip(" -")
            return misindented(lines, where[0], line) if has_key else (_NO_COLON, (line, column))
    if "scanning a quoted scalar" in context:
        return _OPEN_QUOTE, begun
    if "simple key" in context:
        return _NO_COLON, begun
    if "while parsing a flow" in context:
        if where[1] and re.match(r"[\w.-]\[[0-9]", lines[where[0]][where[1] - 1 :]):
            return _BARE_RANGE, where
        opening, closing = "[]" if "sequence" in context else "{}"
        what = f"this `{opening}` isn't closed, or lacks a comma"
        means = f"YAML can't continue on line {where[0] + 1}." if begun[0] < where[0] < len(lines) - 1 else ""
        return Problem(
            "not-yaml", (), what, means, f"Add `{closing}` at its end, or a comma between two values."
        ), begun
    if re.search("expected '?<(block end|document start)>", said) and where[1] == _indent(lines[where[0]]):
        return misindented(lines, where[0], begun[0])
    return Problem("not-yaml", (), f"this is not YAML: {said or context}".replace("\0", "end of file")), where


def misindented(lines: Sequence[str], line: int, other: int) -> tuple[Problem, Position]:
    """The problem of a line that doesn't fit an earlier one.

    The parser trusts the first line of a section. If that one has an odd indentation, unlike most, it is the cause.
    """
    indents = {at: _indent(text) for at, text in enumerate(lines) if text.strip()[:1] not in ("", "#")}
    own = _indent(lines[line])
    if own % 2 == 0 and 2 * sum(each % 2 for each in indents.values()) <= sum(map(bool, indents.values())):
        parent = max((at for at in indents if at < line and indents[at] < own), default=-1)
        first = min((at for at in indents if at > parent), default=line)
        if odd := [at for at in (parent, first) if indents.get(at, 0) % 2]:
            line, other = odd[0], line
    what = f"the indentation of this line doesn't fit {'those above' if line == other else f'line {other + 1}'}"
    todo = "Indent all keys of a section, and all items of a list, by the same number of spaces."
    return Problem("not-yaml", (), what, todo=todo), (line, _indent(lines[line]))


def _indent(line: str) -> int:
    return len(line) - len(line.lstrip(" "))


def start(event: Event) -> Position:
    """Where a key or value begins."""
    return event.start_mark.line, event.start_mark.column


def joined_key(text: str) -> str:
    """The key in a line or value like `key:value`, where a space is missing after the colon. Otherwise empty."""
    match = re.match(r"\s*(?:- )?([a-z][\w-]*):(?=[^\s/:])(?![\w.:-]*: )", text)
    return match[1] if match else ""


def missing_space(path: Path, key: str) -> Problem:
    """The problem of a value like `key:value`."""
    what = f"a space is missing after `{key}:`"
    return Problem("not-yaml", path, what, "YAML reads the whole word as one text.", f"Write `{key}: VALUE`.")
