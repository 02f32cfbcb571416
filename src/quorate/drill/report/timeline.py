"""The layout of a drill's timeline: latencies, errors, the cluster's events, the phases of the recovery. Pure.

Everything shares one time axis. Horizontal positions are percentages, so the page can have any width. Dots and bands
are in a picture that is stretched to that width: `WIDTH` units wide, its height in pixels. Labels have a fixed width in
pixels. They are laid out in lanes for the narrowest plot. In a wider one positions move apart and labels don't grow, so
they can't collide there either.
"""

import itertools
import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from quorate.drill.report.model import Event, EventKind, Operations, Phase, Report, Service

WIDTH, HEIGHT, STRIP = 1000, 96, 10
"""The picture of one service's operations: width in units, height in pixels, and height of its strip of errors."""
CHARACTER = 6.7
"""Width of a label's character in pixels: the font is monospaced, 11 px, with characters 0.6 em wide."""
MARGIN = 16
"""Width of a label besides its characters, in pixels."""
NARROW, WIDE = 240, 590
"""Pixels of the narrowest plot on a phone, and on any other screen. They follow from the widths in page.css."""
MOST_EVENTS = 24
MOST_TICKS = 6
STEPS = (1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200)
"""Seconds between two ticks."""
SLOWEST, FASTEST = 1.0, 0.001
"""Seconds that the axis of latencies always includes."""
LATER_OUTAGE = 1.0
"""Seconds after the fault. A service that still answered then survived the fault itself, and failed later."""
RECORD = "the probe's record"
STYLES = {"a": "served", "f": "unknown", "r": "refused", "u": "unknown"}
"""By the letter of an outcome."""
_IMPORTANCE = list(EventKind)


@dataclass(frozen=True)
class Axis:
    """The time axis, in seconds from the fault."""

    start: float
    end: float

    def at(self, seconds: float) -> float:
        """The position of a time in per cent; times outside the axis are at its ends."""
        return round(min(100.0, max(0.0, (seconds - self.start) / (self.end - self.start) * 100)), 3)

    @property
    def ticks(self) -> list[tuple[float, str]]:
        """Positions and labels, including the fault at 0 s."""
        step = next((s for s in STEPS if (self.end - self.start) / s <= MOST_TICKS), STEPS[-1])
        numbers = range(math.ceil(self.start / step), math.floor(self.end / step) + 1)
        return [(self.at(n * step), f"{n * step} s") for n in numbers]


@dataclass(frozen=True)
class Band:
    """A stretch of time, in the picture's units."""

    x: float
    width: float
    style: str
    title: str


@dataclass(frozen=True)
class Plot:
    """One service's operations."""

    paths: Sequence[tuple[str, str]]
    """By style: dots as one path."""
    bands: Sequence[Band]
    """Behind the dots: the fault, the downtime, further gaps."""
    errors: Sequence[Band]
    """In the strip below them."""
    decades: Sequence[tuple[float, str]]
    """The axis of latencies: pixels from the top, and a label."""


@dataclass(frozen=True)
class Label:
    """An event in the drawing."""

    event: Event
    at: float
    """Per cent."""
    lane: int
    text: str
    pixels: float
    """Its width."""


@dataclass(frozen=True)
class Lanes:
    """The events, laid out for plots of one width or more."""

    labels: Sequence[Label]
    count: int


@dataclass(frozen=True)
class Moment:
    """A phase of the recovery, drawn as a bar from the end of the previous one."""

    name: str
    seconds: float | None
    """From the fault to its end; None if it was not seen."""
    node: str
    evidence: str
    left: float = 0.0
    width: float = 0.0
    """Per cent."""


@dataclass(frozen=True)
class Timeline:
    """The timeline of a drill."""

    axis: Axis
    plots: dict[str, Plot]
    """By service, if the report has its operations."""
    narrow: Lanes
    wide: Lanes
    steps: Sequence[Moment]
    left_out: int
    """The number of events that are only in the table."""
    fault: str
    """The legend of the band that shows the fault; empty if its end isn't known."""


def timeline(report: Report) -> Timeline:
    """Lays out a drill that has services."""
    phases = moments(report)
    axis = _axis(report, [step.seconds for step in phases if step.seconds is not None])
    drawn = {name: part.operations for name, part in report.services.items() if part.operations}
    scale = _scale(drawn.values())
    chosen = _chosen(report, axis)
    return Timeline(
        axis=axis,
        plots={
            name: _plot(report, report.services[name], operations, axis, scale) for name, operations in drawn.items()
        },
        narrow=lanes(chosen, axis, NARROW),
        wide=lanes(chosen, axis, WIDE),
        steps=_bars(phases, axis),
        left_out=len(report.events) - len(chosen),
        fault=_end_of_fault(report)[1],
    )


def lanes(events: Iterable[Event], axis: Axis, width: float) -> Lanes:
    """Puts each event's label into the first lane that has room for it, in a plot of this width in pixels or more."""
    taken: list[float] = []
    labels = []
    for event in events:
        text = _fitted(event, width)
        pixels = round(len(text) * CHARACTER + MARGIN, 1)
        at = axis.at(event.at)
        left = min(at / 100 * width, width - pixels)
        lane = next((number for number, right in enumerate(taken) if right <= left), len(taken))
        taken[lane:] = [left + pixels, *taken[lane + 1 :]]
        labels.append(Label(event, at, lane, text, pixels))
    return Lanes(labels, len(taken))


def _fitted(event: Event, width: float) -> str:
    """An event's text. It gets the node if that is missing and there is room.

    A text that is wider than the plot loses its middle; the table has it in full.
    """
    most = int((width - MARGIN) / CHARACTER)
    text, node = event.text, event.nodes[0] if len(event.nodes) == 1 else ""
    if len(text) > most:
        return f"{text[: most // 2]}…{text[-(most - most // 2 - 1) :]}"
    longer = f"{text} ({node})"
    return longer if node and node not in text and len(longer) <= most else text


def _chosen(report: Report, axis: Axis) -> list[Event]:
    """The most important events, sorted by time. Events during the outage are more important than later ones."""
    ends = [p.clients.outage.gap.end for p in report.services.values() if p.clients.outage and p.clients.outage.gap.end]
    recovered = max(ends, default=float("inf")) - (report.injected or 0.0)

    def importance(event: Event) -> tuple[bool, int, float]:
        return event.at > recovered, _IMPORTANCE.index(event.kind), event.at

    drawable = [event for event in report.events if axis.start <= event.at <= axis.end]
    return sorted(sorted(drawable, key=importance)[:MOST_EVENTS], key=lambda event: event.at)


def _axis(report: Report, moments: Sequence[float]) -> Axis:
    """From the first operation to the last outcome, or to the end of the recovery if there are no operations."""
    starts, ends = [-1.0], [1.0, *moments]
    for part in report.services.values():
        if part.operations and part.operations.due:
            starts.append(min(part.operations.due) / 1e6)
            ends.append(max(map(sum, zip(part.operations.due, part.operations.latency, strict=True))) / 1e6)
    return Axis(min(starts), max(ends))


def _scale(drawn: Iterable[Operations]) -> tuple[int, int]:
    """The range of the axis of latencies, the same for all services, as powers of ten of a second."""
    latencies = [latency / 1e6 for operations in drawn for latency in operations.latency if latency > 0]
    low, high = min([FASTEST, *latencies]), max([SLOWEST, *latencies])
    return max(-6, math.floor(math.log10(low))), math.ceil(math.log10(high) - 1e-9)


def _plot(report: Report, part: Service, operations: Operations, axis: Axis, scale: tuple[int, int]) -> Plot:
    low, high = scale
    cells: dict[str, set[tuple[int, int]]] = {"served": set(), "refused": set(), "unknown": set()}
    for due, latency, outcome in zip(operations.due, operations.latency, operations.outcome, strict=True):
        decade = math.log10(max(latency / 1e6, 10.0**low))
        y = round((high - decade) / (high - low) * HEIGHT)
        cells[STYLES[outcome]].add((round(axis.at(due / 1e6) / 100 * WIDTH), y))
    return Plot(
        paths=[(style, _dots(found)) for style, found in cells.items() if found],
        bands=list(_bands(report, part, axis)),
        errors=list(_errors(operations, axis, 1 / part.clients.rate)),
        decades=_decades(low, high),
    )


def _dots(cells: Iterable[tuple[int, int]]) -> str:
    """Dots as lines of length 0, whose round ends are visible."""
    return "".join(f"M{x} {y}h0" for x, y in sorted(cells))


def _decades(low: int, high: int) -> list[tuple[float, str]]:
    units = {-6: "1 µs", -5: "10 µs", -4: "0.1 ms", -3: "1 ms", -2: "10 ms", -1: "0.1 s"}
    every = 1 if high - low <= 5 else 2
    return [
        (round((high - power) / (high - low) * HEIGHT, 1), units.get(power, f"{10 ** max(0, power)} s"))
        for power in range(high, low - 1, -every)
    ]


def _bands(report: Report, part: Service, axis: Axis) -> Iterable[Band]:
    injected = report.injected or 0.0
    end, until = _end_of_fault(report)
    if end is not None:
        yield _band(axis, 0.0, end, "fault", f"{until}: {end:.2f} s")
    if outage := part.clients.outage:
        for gap in (*outage.others, outage.gap):
            style, title = ("downtime", "downtime:") if gap is outage.gap else ("gap", "no answer for")
            end = axis.end if gap.end is None else gap.end - injected
            yield _band(axis, gap.start - injected, end, style, f"{title} {gap.seconds:.2f} s")


def _errors(operations: Operations, axis: Axis, interval: float) -> Iterable[Band]:
    """A band for each run of failed operations with the same outcome."""
    columns = zip(operations.due, operations.outcome, strict=True)
    for style, run in itertools.groupby(columns, key=lambda column: STYLES[column[1]]):
        if style != "served":
            times = [due / 1e6 for due, _ in run]
            start, end = times[0], times[-1] + interval
            yield _band(axis, start, end, style, f"{len(times)} {style}, {start:.2f} to {end:.2f} s")


def _band(axis: Axis, start: float, end: float, style: str, title: str) -> Band:
    x, right = axis.at(start) / 100 * WIDTH, axis.at(end) / 100 * WIDTH
    return Band(round(x, 2), round(max(0.5, right - x), 2), style, title)


def moments(report: Report) -> list[Moment]:
    """The phases of the recovery, including those of clients, sorted by time. Phases that were not seen come last.

    Optional phases are only listed if they were seen: a failover of a service that didn't move, and a reaction of the
    cluster where fencing is allowed but not required.
    """
    optional = bool(report.may_fence and not report.fences)
    common = report.audit.phases if report.audit else []
    found = [_moment(phase, "") for phase in common if phase.seconds is not None or not optional]
    for name, part in report.services.items():
        prefix = f"{name}: " if len(report.services) > 1 else ""
        moved = part.after != part.before
        found += [_moment(phase, prefix) for phase in part.phases if phase.seconds is not None or moved]
        if outage := part.clients.outage:
            start, end = report.since(outage.gap.start), report.since(outage.gap.end)
            if start is not None and start > LATER_OUTAGE:
                found.append(Moment(f"{prefix}last answer before the outage", start, "", RECORD))
            if end is not None:
                found.append(Moment(f"{prefix}restored for clients", end, "", RECORD))
    marks = {"the drill healed the fault": report.healed, end_of_wait(report): report.since(report.over)}
    found += [Moment(name, seconds, "", "") for name, seconds in marks.items() if seconds is not None]
    return sorted(found, key=lambda moment: math.inf if moment.seconds is None else moment.seconds)


def _moment(phase: Phase, prefix: str) -> Moment:
    return Moment(f"{prefix}{phase.name}", phase.seconds, phase.node, phase.evidence)


def _end_of_fault(report: Report) -> tuple[float | None, str]:
    """Until when the fault is drawn, in seconds, and what happened then."""
    if report.healed is not None:
        return report.healed, "fault, until the drill healed it"
    end = report.since(report.over)
    return end, "" if end is None else f"fault, until {end_of_wait(report)}"


def end_of_wait(report: Report) -> str:
    """`over` is also set if the cluster was not ready in time."""
    return "the cluster was ready again" if report.time_to_ready is not None else "the drill stopped waiting"


def _bars(moments: Sequence[Moment], axis: Axis) -> list[Moment]:
    bars, start = [], 0.0
    for step in moments:
        if step.seconds is None:
            bars.append(step)
            continue
        left = axis.at(start)
        width = round(axis.at(step.seconds) - left, 3)
        bars.append(Moment(step.name, step.seconds, step.node, step.evidence, left, width))
        start = step.seconds
    return bars
