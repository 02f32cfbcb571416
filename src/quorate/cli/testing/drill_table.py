"""The output of `quorate drill`: the list of faults, verdicts, and the results of a series of drills."""

from collections.abc import Sequence

from rich.table import Table

from quorate import terminal
from quorate.cli.progress import progress
from quorate.cli.site import Format
from quorate.drill import report
from quorate.drill.faults import FAMILIES, Fault
from quorate.drill.judgement.verdict import Verdict
from quorate.drill.report import rendering
from quorate.drill.sequences.campaign import Attempt
from quorate.drill.sequences.series import summary
from quorate.site import Site
from quorate.terminal.styled import Part, Screen, bold, green, line, red, yellow

_FENCED = {"nobody": "no", "it may be": "may be", "it must be": "yes"}
"""Shorter forms of the values in JSON, as in docs/drills.md."""


class Display:
    """Where drills show their progress and their verdicts. With JSON as the output, both are left out."""

    def __init__(self, output: Format = Format.TEXT, *, verbose: bool = False) -> None:
        self.is_json, self._verbose = output is Format.JSON, verbose
        self.console, self.progress = Screen(quiet=self.is_json), progress(quiet=self.is_json)

    def verdict(self, verdict: Verdict) -> None:
        """Prints a verdict."""
        report.show(verdict, self.console, verbose=self._verbose)

    def attempt(self, held: Attempt) -> None:
        """Prints the verdict of a drill, or the reason why it has none."""
        if held.verdict:
            self.verdict(held.verdict)
        else:
            self.console.print(f"{held.fault} on {held.on}: {held.why}")


def show_faults(console: Screen, output: Format) -> None:
    """Prints all faults by family."""
    if output is Format.JSON:
        terminal.out_json([_row(family, fault) for family, faults in FAMILIES.items() for fault in faults])
        return
    table = Table(box=None, pad_edge=False)
    for heading in ("Fault", "Effect", "Where", "Fenced"):
        table.add_column(heading, no_wrap=heading != "Effect")
    for family, faults in FAMILIES.items():
        table.add_row(bold(family))
        for fault in faults:
            row = _row(family, fault)
            done = str(row["done"])
            table.add_row(
                f"  {fault.name}", done, str(row["held"]), _FENCED.get(str(row["fenced"]), str(row["fenced"]))
            )
    console.print(table)


def _row(family: str, fault: Fault) -> dict[str, object]:
    return {
        "fault": fault.name,
        "family": family,
        "done": fault.description.format(target="TARGET", service="SERVICE"),
        "needs": fault.needs,
        "held": "anywhere" if fault.safe else "in a lab",
        "fenced": "once healed" if fault.disables_bmcs else "as predicted" if fault.targets_parts else fault.fencing,
        "promised": fault.objectives_apply,
        "usual": fault.default_targets,
    }


def show_matrix(held: Sequence[Attempt], console: Screen) -> None:
    """Prints the downtime of each service and the verdict, one drill per row."""
    parts = [part for each in held if each.verdict for part in each.verdict.services.values()]
    services = list(dict.fromkeys(part.service for part in parts if part.writes))  # addresses are in the report
    table = Table("Fault", "On", *services, "Lost", "Verdict", box=None)
    for each in held:
        table.add_row(each.fault, each.on, *_cells(each.verdict, services), _judged(each))
    console.print(table)
    kept = sum(each.verdict is not None and each.verdict.kept for each in held)
    console.print(f"{kept} of {len(held)} kept")


def show_summary(held: Sequence[Attempt], seconds: float, console: Screen) -> None:
    """Prints the totals of a series."""
    found = summary(held)
    counts = ", ".join(f"{count} {result}" for result, count in found.results.items())
    lines = [
        f"{len(held)} {'drill' if len(held) == 1 else 'drills'} in {seconds / 60:.0f} min: {counts or 'none completed'}"
    ]
    incomplete = f"; not all services could be checked in {found.unasked} drills" if found.unasked else ""
    lines.append(f"{found.lost} acknowledged operations lost{incomplete}")
    lines += [f"worst for {name}: {seconds:.1f} s, {drill}" for name, (seconds, drill) in found.worst.items()]
    console.print(*lines, sep="\n")


def _cells(verdict: Verdict | None, services: Sequence[str]) -> list[str]:
    if verdict is None:
        return ["-"] * (len(services) + 1)
    cells = []
    for name in services:
        part = verdict.services.get(name)
        outage = part.clients.outage if part else None
        cells.append(f"{outage.downtime:.1f} s" if outage else "-")
    return [*cells, "?" if verdict.lost is None else str(verdict.lost)]


def _judged(held: Attempt) -> Part:
    if held.verdict is None:
        return line(yellow("no verdict"), f": {held.why}")
    return green("kept") if held.verdict.kept else line(red("broken"), f": {held.verdict.broken[0]}")


def draw(site: Site, console: Screen) -> None:
    """Writes the HTML page and the JUnit XML of all drills of this cluster."""
    drills = site.folder / "drills"
    rendering.draw([drills], drills / rendering.PAGE, drills / rendering.JUNIT)
    console.print(f"Report of all drills of this cluster: {drills / rendering.PAGE}")
