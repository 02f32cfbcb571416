"""The changes after a backup: which parts of MariaDB's binary logs a target has, and which it lacks.

The operator's machine and the nodes both copy changes, and use this module. It only calculates.
"""

from __future__ import annotations

import itertools
from dataclasses import asdict, dataclass

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterator, Sequence
    from typing import Any

INDEX = "logs.json"
MANY = 60
"""So many parts of one log are replaced by a single one. To restore, each is read by a program of its own."""


@dataclass(frozen=True)
class Position:
    """A place in a binary log of MariaDB."""

    log: str
    created: int
    """When the log was begun, in seconds since 1970. Another server uses the same names."""
    end: int
    """The end of a commit, in bytes."""
    mark: str = ""
    """The same place in the logs of all servers of a Galera cluster (`marks`)."""


@dataclass(frozen=True)
class Log:
    """A log on the server."""

    log: str
    created: int
    end: int
    """Where its last commit ends."""


@dataclass(frozen=True)
class Segment:
    """A part of a log in the target."""

    name: str
    """The file, in the folder of the backup."""
    log: str
    created: int
    start: int
    end: int
    """The bytes of the log that it has."""
    size: int
    sha256: str
    """Of the encrypted file."""
    time: float
    """With the parts before, it has all commits until then."""
    mark: str = ""
    """That of its end."""

    @property
    def position(self) -> Position:
        """Its end."""
        return Position(self.log, self.created, self.end, self.mark)


def plain(place: Position | Segment) -> dict[str, Any]:
    """As JSON. Without an empty mark, as hosts may still have programs that know of none."""
    return {name: value for name, value in asdict(place).items() if name != "mark" or value}


Span = tuple[Log, int, float]
"""A log, its first byte that is missing, and when its last commit was made."""


def since(logs: Sequence[Log], position: Position) -> list[Log] | None:
    """The log with a position, and all later ones. None if the server doesn't have it."""
    for number, each in enumerate(logs):
        if (each.log, each.created) == (position.log, position.created) and each.end >= position.end:
            return list(logs[number:])
    return None


def spans(position: Position, logs: Sequence[Log], time: float, known: float | None = None) -> Iterator[Span]:
    """What follows a position in the first of these logs.

    All commits until `time` are in the logs, and all until the beginning of a log are in those before it. A server of a
    Galera cluster is different: when it returns, it writes everything that it has missed into a new log. So with the
    logs before the last one, all commits are there only until `known`, the time of the position.
    """
    for number, log in enumerate(logs):
        start = 0 if number else position.end
        if start < log.end:
            if log == logs[-1]:
                yield log, start, time
            else:
                yield log, start, logs[number + 1].created if known is None else known


def missing(
    parts: Sequence[Segment], last: Position | None, logs: Sequence[Log], time: float, known: float | None = None
) -> tuple[list[Segment], list[Span]] | None:
    """The parts that stay in the index, and what must be copied after them. None if the server no longer has it.

    Args:
        parts: what the target has.
        last: where they end; without parts, the last commit of the backup. None if the server wrote no logs.
        logs: those of the server, which have all commits until `time`.
        time: seconds since 1970.
        known: in a Galera cluster, until when the target has all commits.
    """
    found = since(logs, last) if last else None
    if last is None or found is None:
        return None
    log = (last.log, last.created)
    old = list(itertools.takewhile(lambda part: (part.log, part.created) == log, reversed(parts)))
    if len(old) >= MANY:
        parts, last = parts[: -len(old)], Position(last.log, last.created, old[-1].start)
    return list(parts), list(spans(last, found, time, known))
