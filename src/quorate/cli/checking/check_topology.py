"""The results from the dependency graph as text and data: downtime, pairs of failures, and fixes."""

from collections.abc import Sequence
from typing import Any

from rich.table import Table

from quorate.proof.dependencies.downtime import LEFT_OUT, Share
from quorate.proof.dependencies.fixes import Fix
from quorate.proof.dependencies.topology import Consequence, Study, minutes
from quorate.terminal import styled
from quorate.terminal.styled import bold, dim

_MOST_PAIRS, _MOST_FIXES = 5, 6


def show(found: Study, fixes: Sequence[Fix]) -> None:
    """Prints downtime, pairs of failures, fixes, and the parts that aren't modelled."""
    _downtime(found)
    _pairs(found)
    if fixes:
        styled.show("\n", bold("Most effective fixes for their price"), ", each tested on the model")
        table = Table("saved a year", "price", "findings", "fix", box=None)
        for fix in fixes[:_MOST_FIXES]:
            table.add_row(minutes(fix.minutes), f"{fix.cost:g}", str(len(fix.solves) or "-"), fix.what)
        styled.show(table)
        styled.show(dim("  saved: downtime of all services; price: 1 is a cable; findings: number resolved"))
    styled.show("\n", bold("Not modelled"))
    for sentence in (*found.tree.left_out, *LEFT_OUT):
        styled.show(f"  {sentence}")


def _downtime(found: Study) -> None:
    styled.show("\n", bold("Downtime in an average year"))
    table = Table("service", "total", "takeovers", "largest other cause", box=None)
    for name, figures in found.downtime.items():
        takeovers = f"{figures.takeovers_a_year:.2f}, {figures.takeover.seconds:.3g} s each"
        most = f"{minutes(figures.shares[0].minutes)}: {_share(figures.shares[0])}" if figures.shares else "-"
        table.add_row(name, minutes(figures.minutes), takeovers, most)
    styled.show(table)
    sources = dict.fromkeys(figures.takeover.source for figures in found.downtime.values())
    defaulted = {part for figures in found.downtime.values() for part in figures.defaulted}
    styled.show(dim(f"  duration of takeovers: {'; '.join(sources)}"))
    if defaulted:
        styled.show(dim(f"  {len(defaulted)} parts have default figures: rough estimates, for ranking only"))


def _pairs(found: Study) -> None:
    by_design = {share.parts for shares in found.by_design.values() for share in shares}
    worst: dict[tuple[tuple[str, ...], ...], Share] = {}
    for shares in found.shared.values():
        for share in shares:
            if share.parts not in worst or worst[share.parts].minutes < share.minutes:
                worst[share.parts] = share
    styled.show("\n", bold("Two failures at once"), f": {len(by_design)} pairs affect two nodes, accepted by design")
    if worst:
        styled.show(f"  {len(worst)} other pairs take a service down, most likely first:")
    for share in sorted(worst.values(), key=lambda share: -share.minutes)[:_MOST_PAIRS]:
        styled.show(f"  {minutes(share.minutes):>10} a year: {_share(share)}")


def _share(share: Share) -> str:
    return " with ".join(
        parts[0] if len(parts) == 1 else f"one of {', '.join(parts[:4])}{' ...' if len(parts) > 4 else ''}"
        for parts in share.parts
    )


def consequences(failed: Sequence[str], found: Sequence[Consequence]) -> str:
    """The effect of the failure of some parts, as text."""
    lines = [f"Failure of {' and '.join(failed)}, worst case (dependency graph):"]
    for each in found:
        lines.append(f"  {each.service}: {each.verdict}: {each.what}")
        lines += [f"      {line}" for line in each.why]
    return "\n".join(lines)


def as_data(found: Study, fixes: Sequence[Fix]) -> dict[str, Any]:
    """The same results as data for JSON."""
    return {
        "downtime": {
            name: {
                "minutes_a_year": round(figures.minutes, 4),
                "outages": round(figures.outages, 4),
                "takeovers": round(figures.takeovers, 4),
                "takeovers_a_year": round(figures.takeovers_a_year, 4),
                "takeover": {"seconds": figures.takeover.seconds, "source": figures.takeover.source},
                "defaulted": figures.defaulted,
                "single_parts": [part for share in figures.shares if len(share.parts) == 1 for part in share.parts[0]],
                "pairs_by_design": [share.parts for share in found.by_design[name]],
                "other_pairs": [share.parts for share in found.shared[name]],
            }
            for name, figures in found.downtime.items()
        },
        "fixes": [
            {"what": fix.what, "price": fix.cost, "minutes_a_year": round(fix.minutes, 4), "solves": fix.solves}
            for fix in fixes
        ],
        "not_modelled": [*found.tree.left_out, *LEFT_OUT],
    }
