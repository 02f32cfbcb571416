"""Many drills as a Markdown table for a document, with a row per kind of drill and service. Pure."""

from collections.abc import Iterable, Sequence

from quorate.drill.report.history import Distribution, Kind, downtime, kinds
from quorate.drill.report.model import Report, Result
from quorate.drill.report.wording import NOTHING, active_nodes, count, failed

HEADINGS = (
    "fault",
    "target",
    "drills",
    "service",
    "downtime",
    "acknowledged",
    "failed",
    "lost",
    "fenced",
    "ready again after",
)


def markdown(reports: Sequence[Report]) -> str:
    """The table, and a sentence with the totals.

    For several drills of a kind it has the median, with minimum and maximum. The downtime is bold if the service was
    `broken` in any of them. An address writes nothing and has no row.
    """
    rows = [HEADINGS, ("---",) * len(HEADINGS), *(row for kind in kinds(reports) for row in _rows(kind))]
    return "".join(f"| {' | '.join(row)} |\n" for row in rows) + f"\n{_sums(reports)}\n"


def _rows(kind: Kind) -> Iterable[tuple[str, ...]]:
    what = (f"`{kind.fault}`", kind.on)
    if not kind.judged:
        yield *what, str(kind.latest.result), *[""] * (len(HEADINGS) - 3)
        return
    nodes = dict.fromkeys(node for run in kind.judged if run.audit for node in run.audit.fenced)
    for name in kind.services:
        runs = [part for part in kind.parts(name) if part.writes]
        if not runs:
            continue
        lost = [run.lost for run in runs]
        figure = _spread(kind.figures(name, downtime))
        yield (
            *what,
            str(len(runs)),
            f"{name}: {active_nodes(runs[-1])}",
            f"**{figure}**" if kind.broken(name) else figure,
            str(sum(run.clients.outcomes.get("acknowledged", 0) for run in runs)),
            failed(runs),
            count(None if None in lost else sum(each or 0 for each in lost)),
            ", ".join(nodes) or "none",
            _spread(kind.time_to_ready),
        )


def _spread(figure: Distribution | None) -> str:
    """Seconds: `9.2`, or `9.2 (8.1 to 12.2)`."""
    if figure is None:
        return NOTHING
    alone = f"{figure.median:.1f}"
    return alone if figure.n == 1 else f"{alone} ({figure.low:.1f} to {figure.high:.1f})"


def _sums(reports: Sequence[Report]) -> str:
    judged = [report for report in reports if report.result in (Result.KEPT, Result.BROKEN)]
    services = [part for report in judged for part in report.services.values() if part.writes]
    acknowledged = sum(part.clients.outcomes.get("acknowledged", 0) for part in services)
    lost = sum(part.lost or 0 for part in services)
    unchecked = sum(any(part.writes and part.lost is None for part in report.services.values()) for report in judged)
    compared = [part.holding.verify for part in services if part.holding.verify]
    totals = [
        f"{sum(report.kept for report in judged)} of {len(judged)} drills kept",
        f"{acknowledged} operations acknowledged, {lost} lost",
    ]
    if unchecked:
        totals.append(f"not everything could be checked in {unchecked} of them")
    if compared:
        differ = sum(each.out_of_sync for each in compared)
        totals.append(f"both replicas compared block by block {len(compared)} times, {differ} KiB differ")
    return f"{'; '.join(totals)}."
