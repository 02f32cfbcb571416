"""A verdict on the console: tables and a timeline on a terminal, plain lines elsewhere."""

from collections.abc import Iterable, Sequence

from rich import box
from rich.console import Group
from rich.table import Table

from quorate.drill.judgement.verdict import Verdict
from quorate.drill.report.building import build
from quorate.drill.report.model import Report, Service
from quorate.drill.report.remarks import details, remarks
from quorate.drill.report.timeline import Moment, end_of_wait, moments
from quorate.drill.report.wording import active_nodes, count, downtime, failed, latencies, objective, target
from quorate.terminal.styled import Screen, dim, judged, line

BAR = 40
"""The timeline's width in characters."""
HEADINGS = ("fault", "service", "downtime", "acknowledged", "failed", "lost", "objective", "verdict")


def show(verdict: Verdict, console: Screen, *, verbose: bool = False) -> None:
    """Prints a verdict with its reasons. With `verbose`, also the timeline and all observations."""
    report = build(verdict, {}, None)
    title = f"{report.fault} on {target(report)}: {report.result}"
    if console.is_terminal:
        console.print(Group("", title, _table([report])))
    else:
        _print(console, [title, *_rows(report)])
    if verbose and console.is_terminal:
        # Without the end of the wait, which the remarks have: it would leave no room for the phases before it.
        phases = [each for each in moments(report) if each.name != end_of_wait(report)]
        console.print(Group("After the fault:", _timeline(phases), ""))
    elif verbose:
        _print(console, _moments(report))
    if verbose:
        latency = (f"Latency of {name}: {latencies(part)}." for name, part in report.services.items())
        _print(console, [*latency, *details(report), *remarks(report)])
    _print(console, (f"Broken: {sentence}." for sentence in report.broken))
    console.print(f"The drill took {report.seconds:.0f} s. Report and records: {report.folder}")


def show_series(verdicts: Sequence[Verdict], console: Screen) -> None:
    """Prints several drills as one table, with the number of those that were kept."""
    console.print(_table([build(verdict, {}, None) for verdict in verdicts]))
    _print(console, [f"{sum(verdict.kept for verdict in verdicts)} of {len(verdicts)} drills kept."])


def _print(console: Screen, lines: Iterable[str]) -> None:
    for each in lines:
        console.print(each)


def _rows(report: Report) -> Iterable[str]:
    for name, part in report.services.items():
        cells = zip(HEADINGS[1:], _row(name, part), strict=True)
        yield "; ".join(f"{heading}: {cell}" for heading, cell in cells)


def _moments(report: Report) -> Iterable[str]:
    for moment in moments(report):
        evidence = "not seen" if moment.seconds is None else ": ".join(filter(None, (moment.node, moment.evidence)))
        yield f"  {_seconds(moment)}  {moment.name}  {evidence}".rstrip()


def _row(name: str, part: Service) -> list[str]:
    return [
        f"{name}: {active_nodes(part)}",
        downtime(part),
        str(part.clients.outcomes["acknowledged"]),
        failed([part]),
        count(part.lost) if part.writes else "-",
        _objectives(part),
        "kept" if part.kept else "broken",
    ]


def _objectives(part: Service) -> str:
    if part.writes:
        return f"{objective(part)}, {part.promise.lost_writes} lost"
    return "-" if part.promise.downtime is None else objective(part)


def _table(reports: Sequence[Report]) -> Table:
    """A row per drill and service. For a single drill the fault is in the title instead."""
    first = 0 if len(reports) > 1 else 1
    table = Table(*HEADINGS[first:], box=box.SIMPLE_HEAD)
    for report in reports:
        for number, (name, part) in enumerate(report.services.items()):
            fault = "" if number else f"{report.fault} on {target(report)}"
            *cells, verdict = _row(name, part)
            table.add_row(*(fault, *cells)[first:], judged(verdict, part.kept))
    return table


def _timeline(found: Sequence[Moment]) -> Table:
    end = max((moment.seconds for moment in found if moment.seconds is not None), default=1.0)
    grid = Table.grid(padding=(0, 1))
    start = 0.0
    for moment in found:
        if moment.seconds is None:
            grid.add_row(f"  {moment.name}", "", dim("not seen"))
            continue
        left, right = round(start / end * BAR), round(moment.seconds / end * BAR)
        bar = " " * left + "━" * max(1, right - left)
        grid.add_row(f"  {moment.name}", _seconds(moment), line(bar, style="cyan"))
        start = moment.seconds
    return grid


def _seconds(moment: Moment) -> str:
    return "       -" if moment.seconds is None else f"{moment.seconds:6.2f} s"
