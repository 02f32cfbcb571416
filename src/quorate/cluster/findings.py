"""Findings about a cluster file: each has a position and a fix, and one error reports them all."""

import difflib
import enum
import json
import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from quorate.errors import InputError

Path = tuple[str | int, ...]
"""The path of a value in the file, as keys and list indexes: `("nodes", "ctl1", "data")`."""

_LONGEST_QUOTE = 100


class Severity(enum.StrEnum):
    """An error makes the file unusable; a warning is only printed."""

    ERROR = "error"
    WARNING = "warning"


@dataclass(frozen=True)
class Place:
    """A position in a file; lines and columns count from 1."""

    source: str
    line: int
    column: int

    def __str__(self) -> str:
        return f"{self.source}:{self.line}:{self.column}"


@dataclass(frozen=True)
class Problem:
    """A finding without its position, as the checks return it.

    Args:
        code: the short, stable name.
        path: the value with the mistake.
        what: the mistake, in a sentence.
        means: the consequence.
        todo: the fix.
        also: other values involved. If one of them has a finding itself, this problem is dropped. If `path`
            has a default, the finding points to the first of them that is written.
        whole: drop this problem also if any value below `path` or `also` has a finding.
        at_key: point to the key, not to its value.
        severity: error or warning.
    """

    code: str
    path: Path
    what: str
    means: str = ""
    todo: str = ""
    also: tuple[Path, ...] = ()
    whole: bool = False
    at_key: bool = False
    severity: Severity = Severity.ERROR

    def follows_from(self, broken: Collection[Path]) -> bool:
        """Whether this problem only follows from values that have a finding already."""
        paths = (self.path, *self.also)
        if any(path[:length] in broken for path in paths for length in range(len(path) + 1)):
            return True
        return self.whole and any(cause[: len(path)] == path for path in paths for cause in broken)


def unused_key(path: Path, what: str, todo: str, *also: Path, whole: bool = False) -> Problem:
    """The warning about a key without an effect."""
    return Problem("key-unused", path, what, todo=todo, also=also, whole=whole, at_key=True, severity=Severity.WARNING)


@dataclass(frozen=True)
class Finding:
    """One message about a cluster file."""

    code: str
    severity: Severity
    where: Place
    what: str
    means: str = ""
    todo: str = ""
    quote: str = ""
    """The line of the file; empty if it may contain a secret."""

    def __str__(self) -> str:
        lines = [f"{self.where}: {self.severity}: {self.what} [{self.code}]"]
        if self.quote and self.where.column <= _LONGEST_QUOTE:
            lines += [f"    {self.quote[:_LONGEST_QUOTE]}", f"    {' ' * (self.where.column - 1)}^"]
        lines += [f"  {more}" for more in (self.means, self.todo) if more]
        return "\n".join(lines)


class ClusterFileError(InputError):
    """A cluster file with errors. `findings` has all of them, and the warnings, in the order of the file."""

    def __init__(self, source: str, findings: Iterable[Finding]) -> None:
        self.findings = tuple(findings)
        count = sum(finding.severity is Severity.ERROR for finding in self.findings)
        heading = f"the cluster file has {count} error{'s' if count > 1 else ''}"
        super().__init__("\n\n".join([heading, *map(str, self.findings)]), where=source)


def quoted(value: object, longest: int = 40) -> str:
    """User input as shown in a message: in backquotes, shortened, without control characters."""
    text = value if isinstance(value, str) else repr(value)
    if not re.fullmatch(r"[ -~]*", text) or "`" in text or not text.strip():
        text = json.dumps(text)
    return f"`{text if len(text) <= longest else text[: longest - 3] + '...'}`"


def repeated(items: Sequence[object]) -> Path:
    """The path in a list of the first item that is listed twice. Empty if there is none."""
    first: dict[object, int] = {}
    return next(((index,) for index, item in enumerate(items) if first.setdefault(item, index) != index), ())


def nearest(word: str, known: Iterable[str]) -> str:
    """The known word that a misspelt one stands for. Empty if none is similar."""
    return next(iter(difflib.get_close_matches(word[:100], list(known), n=1)), "")


def suggestion(word: str, known: Iterable[str], *, within: str = "") -> str:
    """Suggests the known word nearest to a misspelt one, or else lists the known words. Empty if there are none.

    `within` is the whole input if the word is one part of it, as in `ctl1,ctl2`. The suggestion then repeats all of it.
    """
    known = list(known)
    if near := nearest(word, known):
        corrected = re.sub(rf"(?<![^,:]){re.escape(word)}(?![^,:])", lambda _: near, within, count=1)
        return f"Did you mean {quoted(corrected or near, _LONGEST_QUOTE)}?"
    return f"Choose one of: {', '.join(quoted(name) for name in known)}." if known else ""
