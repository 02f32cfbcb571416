"""The primary of each DRBD volume at every moment, from the kernels' messages. There must never be two. Pure.

DRBD 8.4 logs `drbd NAME/0 drbd1: role( Secondary -> Primary )`. Its `peer(` messages aren't used: they only repeat the
other node's role.
"""

import itertools
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from quorate.drill.audit.journals import Entry

_ROLE = re.compile(r"\bdrbd(?P<minor>\d+): .*\brole\( (?P<old>\w+) -> (?P<new>\w+) \)")
_FROZEN = re.compile(r"\bdrbd (?P<volume>\S+?): .*\bsusp\( [01] -> (?P<new>[01]) \)")

Change = tuple[float, str, str]
"""Time, node and new role: `Primary` or another value."""


@dataclass(frozen=True)
class Reign:
    """A period in which one node was primary."""

    node: str
    start: float
    end: float


@dataclass(frozen=True)
class Overlap:
    """A period with two primaries."""

    volume: str
    nodes: tuple[str, str]
    start: float
    seconds: float


def reigns(
    entries: Iterable[Entry],
    minor: int,
    before: Iterable[str],
    cuts: Mapping[str, Sequence[float]],
    start: float,
    end: float,
    frozen: Iterable[Change] = (),
) -> list[Reign]:
    """Finds the periods in which each node was primary of a volume.

    Args:
        entries: the journals.
        minor: the volume's DRBD minor.
        before: the primary nodes at `start`.
        cuts: by node, the times at which its power was certainly off, as it logs nothing then.
        start: the start of the period that the journals cover.
        end: the end of that period.
        frozen: changes from `frozen()`, for nodes whose BMCs can't be trusted.
    """
    changes = list(frozen)
    for entry in entries:
        if entry.source == "kernel" and (found := _ROLE.search(entry.message)) and int(found["minor"]) == minor:
            changes.append((entry.time, entry.node, found["new"]))
    changes += [(time, node, "Off") for node, times in cuts.items() for time in times]
    since = dict.fromkeys(before, start)
    result = []
    for time, node, role in sorted(changes):
        if role == "Primary":
            since.setdefault(node, time)
        elif node in since:
            result.append(Reign(node, since.pop(node), time))
    return result + [Reign(node, begin, end) for node, begin in since.items()]


def overlaps(volume: str, reigns: Iterable[Reign], uncertainty: float) -> list[Overlap]:
    """Finds all periods with two primaries that are longer than the uncertainty of the clocks."""
    found = []
    for one, other in itertools.combinations(reigns, 2):
        start, end = max(one.start, other.start), min(one.end, other.end)
        if one.node != other.node and end - start > uncertainty:
            found.append(Overlap(volume, (one.node, other.node), start, end - start))
    return found


def frozen(entries: Iterable[Entry], volume: str, nodes: Collection[str]) -> list[Change]:
    """When DRBD suspended and resumed writes on these nodes. It suspends them only on a primary."""
    matches = [(entry, _FROZEN.search(entry.message)) for entry in entries if entry.node in nodes]
    return [
        (entry.time, entry.node, "Frozen" if found["new"] == "1" else "Primary")
        for entry, found in matches
        if entry.source == "kernel" and found and found["volume"] == volume
    ]
