"""The report in Markdown: a table for each fault. Pure."""

from collections.abc import Iterable, Iterator, Sequence

from bench.failover.configurations import CONFIGURATIONS
from bench.failover.faults import FAULTS, TITLES
from bench.failover.summary import PHASES, Summary, by_fault
from bench.failover.trials import Trial

LEGEND = """\
Outages are the longest time without an acknowledged write, in seconds, as clients saw them. `>`: it ended only because
the fault was healed. The ratio compares medians with the configuration of Quorate that has the same kind of
replication. "Unaided" counts the trials without any need for an operator: clients were served again before the fault
was healed, and everything was redundant again afterwards. "Cut off" is the median of the operations that were sent and
got no clear answer. The last columns are the median seconds from the fault to the end of each phase, as far as the
nodes' journals show them.
"""
SHORT = "Short trials: the load ended with each fault, so interruptions by the return of a node aren't included.\n"


def report(trials: Sequence[Trial]) -> str:
    """The whole report."""
    found = by_fault(trials)
    sections = (_section(fault, found[fault]) for fault in FAULTS if fault in found)
    return "\n".join([LEGEND, *([SHORT] if any(trial.short for trial in trials) else []), *sections])


def ratio(summary: Summary, others: Iterable[Summary]) -> str:
    """How many times longer the outage is than with Quorate. Empty for Quorate itself, or without its figures."""
    counterpart = CONFIGURATIONS[summary.configuration].counterpart
    own = next((each.median for each in others if each.configuration == counterpart), None)
    if own is None or own.at_least or own.value == 0 or counterpart == summary.configuration:
        return ""
    return f"{'> ' if summary.median.at_least else ''}{summary.median.value / own.value:.1f}"


def _section(fault: str, summaries: Sequence[Summary]) -> str:
    seen = {name for summary in summaries for name in summary.phases}
    phases = [*(name for name in PHASES if name in seen), *sorted(seen - set(PHASES))]
    order = list(CONFIGURATIONS)
    rows = sorted(summaries, key=lambda each: order.index(each.configuration))
    head = ["configuration", "trials", "shortest", "median", "longest", "ratio", "lost writes", "unaided"]
    head += ["cut off", *phases]
    lines = [head, ["---"] * len(head), *(list(_row(each, rows, phases)) for each in rows)]
    table = "\n".join(f"| {' | '.join(cells)} |" for cells in lines)
    return f"### {fault}: {TITLES[fault]}\n\n{table}\n"


def _row(summary: Summary, others: Sequence[Summary], phases: Iterable[str]) -> Iterator[str]:
    yield f"`{summary.configuration}`"
    yield str(summary.trials)
    yield from map(str, (summary.shortest, summary.median, summary.longest))
    yield ratio(summary, others) or "-"
    yield "unknown" if summary.lost is None else str(summary.lost)
    yield f"{summary.unaided} of {summary.trials}"
    yield "-" if summary.cut_off is None else f"{summary.cut_off:g}"
    for name in phases:
        yield f"{summary.phases[name]:.1f}" if name in summary.phases else "-"
