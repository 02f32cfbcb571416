"""The comparison of two sets of drills: what got better, and what got worse. Pure.

Downtime is compared by fault, target and service. The figure of a set is a span: the middle half of its drills (all of
them if there are fewer than four), extended by the precision on both sides. Only spans that don't touch count as a
change. So neither one slow drill among many nor a difference below the precision is a change.
"""

import enum
import math
import statistics
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from quorate.drill.report import history
from quorate.drill.report.history import Kind
from quorate.drill.report.model import Report, Result, Service

FEW = 4
"""The minimum number of drills for a middle half."""


class Change(enum.StrEnum):
    """The change of a figure."""

    WORSE = "worse"
    BETTER = "better"
    SAME = "same"
    NOT_COMPARED = "not compared"
    """One side has no such drill, or no such figure."""


@dataclass(frozen=True)
class Span:
    """The range of a set's downtime, in seconds."""

    n: int
    median: float
    low: float
    high: float
    """Infinite if clients of one drill got no answer until its end."""


@dataclass(frozen=True)
class Difference:
    """One figure of one service and fault, on both sides."""

    fault: str
    on: str
    service: str
    """Empty for the drill as a whole."""
    figure: str
    """`downtime`, `lost`, `duplicated`, `not kept`, or `drill`: one side doesn't have it."""
    change: Change
    before: Span | float | None
    after: Span | float | None


def compare(before: Sequence[Report], after: Sequence[Report]) -> list[Difference]:
    """Compares all figures by fault and service. The clusters may have different names."""
    old, new = _kinds(before), _kinds(after)
    found: list[Difference] = []
    for key in dict.fromkeys([*old, *new]):
        if key not in old or key not in new:
            sides = [float(len(side[key].judged)) if key in side else None for side in (old, new)]
            found.append(Difference(*key, "", "drill", Change.NOT_COMPARED, *sides))
        else:
            found += _of_kind(old[key], new[key])
    return found


def span(parts: Sequence[Service]) -> Span | None:
    """The range of a service's downtime in these drills; None if it was not measured in one of them."""
    outages = [part.clients.outage for part in parts]
    if not outages or None in outages:
        return None
    known = [outage for outage in outages if outage is not None]
    lows = sorted(outage.gap.seconds for outage in known)
    highs = sorted(math.inf if outage.gap.end is None else outage.gap.seconds for outage in known)
    skip = len(known) // 4 if len(known) >= FEW else 0
    precision = statistics.median(outage.precision for outage in known)
    return Span(
        n=len(known),
        median=statistics.median(lows),
        low=max(0.0, lows[skip] - precision),
        high=highs[len(known) - 1 - skip] + precision,
    )


def _kinds(reports: Iterable[Report]) -> dict[tuple[str, str], Kind]:
    """By fault and target."""
    same_cluster = (report.model_copy(update={"cluster": ""}) for report in reports)
    return {(kind.fault, kind.on): kind for kind in history.kinds(same_cluster)}


def _of_kind(old: Kind, new: Kind) -> Iterable[Difference]:
    if not old.judged or not new.judged:
        yield Difference(old.fault, old.on, "", "drill", Change.NOT_COMPARED, len(old.judged), len(new.judged))
        return
    yield _share(old, "", *([run.result is Result.BROKEN for run in kind.judged] for kind in (old, new)))
    for service in dict.fromkeys([*old.services, *new.services]):
        before, after = old.parts(service), new.parts(service)
        if not before or not after:
            yield Difference(old.fault, old.on, service, "drill", Change.NOT_COMPARED, len(before), len(after))
            continue
        spans = span(before), span(after)
        yield Difference(old.fault, old.on, service, "downtime", _of_spans(*spans), *spans)
        yield _share(old, service, [not part.kept for part in before], [not part.kept for part in after])
        if all(part.writes for part in (*before, *after)):
            yield from (_most(old, service, figure, before, after) for figure in ("lost", "duplicated"))


def _of_spans(before: Span | None, after: Span | None) -> Change:
    if before is None or after is None:
        return Change.NOT_COMPARED
    if after.low > before.high:
        return Change.WORSE
    return Change.BETTER if after.high < before.low else Change.SAME


def _share(kind: Kind, service: str, before: Sequence[bool], after: Sequence[bool]) -> Difference:
    """Compares whether any drill missed the objective."""
    change = _by_order(any(before), any(after))
    return Difference(kind.fault, kind.on, service, "not kept", change, sum(before), sum(after))


def _most(kind: Kind, service: str, figure: str, *sides: Sequence[Service]) -> Difference:
    """Compares the worst drill of each side, if all of them have this figure."""
    before, after = ([getattr(part, figure) for part in side] for side in sides)
    if None in before or None in after:
        return Difference(kind.fault, kind.on, service, figure, Change.NOT_COMPARED, None, None)
    worst = [max(filter(None, side), default=0) for side in (before, after)]
    return Difference(kind.fault, kind.on, service, figure, _by_order(*worst), *worst)


def _by_order(before: float, after: float) -> Change:
    if before == after:
        return Change.SAME
    return Change.WORSE if after > before else Change.BETTER
