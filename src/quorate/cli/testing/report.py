"""`quorate report`: write an HTML page of saved drills, and compare two sets of drills.

quorate report                        all drills of the cluster file
quorate report FOLDER|report.json ... these
quorate report compare BEFORE AFTER
quorate report schema
"""

import dataclasses
import math
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Annotated, Any

import typer
from rich import box
from rich.table import Table
from typer.core import TyperGroup

from quorate import terminal
from quorate.cli.site import ClusterFile, Format, Output
from quorate.drill.report import comparing, reading, rendering
from quorate.drill.report.comparing import Change, Difference, Span
from quorate.drill.report.model import document_schema
from quorate.drill.report.reading import Found
from quorate.errors import InputError
from quorate.site import DEFAULT_FILE
from quorate.terminal.styled import Screen, judged

DEFAULT = "page"


class _Group(TyperGroup):
    """Runs the command `page` if the first argument isn't a command but a path."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        if not args or (args[0] not in self.commands and args[0] != "--help"):
            args = [DEFAULT, *args]
        return super().parse_args(ctx, args)


app = typer.Typer(
    cls=_Group, help="Write a report of saved drills (`quorate report FOLDER`), or compare them.", add_completion=False
)


@app.command(DEFAULT)
def write_page(
    paths: Annotated[
        list[Path] | None,
        typer.Argument(
            help="Folders of saved drills, or report.json files.",
            metavar="[FOLDER|report.json]...",
            show_default="FILE.quorate/drills",
        ),
    ] = None,
    file: ClusterFile = DEFAULT_FILE,
    html: Annotated[
        Path | None,
        typer.Option("--html", help="Write the HTML page here.", show_default="report.html next to the drills"),
    ] = None,
    junit_file: Annotated[
        Path | None,
        typer.Option("--junit", help="Write the JUnit XML here.", show_default="junit.xml next to the page"),
    ] = None,
    markdown: Annotated[
        Path | None, typer.Option("--markdown", help="Also write a Markdown table here.", show_default="none")
    ] = None,
) -> None:
    """Write an HTML page and JUnit XML from saved drills. Default command: `quorate report FOLDER`."""
    sources = paths or [file.with_suffix(".quorate") / "drills"]
    html = html or _beside(sources) / rendering.PAGE
    junit_file = junit_file or html.with_name(rendering.JUNIT)
    found = rendering.draw(sources, html, junit_file, markdown)
    _tell_unread(found)
    kept = sum(report.kept for report in found.reports)
    written = ", ".join(str(path) for path in (html, junit_file, markdown) if path)
    terminal.out(f"{kept} of {len(found.reports)} drills kept. Written: {written}")


@app.command()
def compare(
    before: Annotated[Path, typer.Argument(help="A folder of saved drills, or a report.json file.", metavar="BEFORE")],
    after: Annotated[Path, typer.Argument(help="Another folder or file, to compare with it.", metavar="AFTER")],
    output: Output = Format.TEXT,
) -> None:
    """Compare the measured figures of two sets of drills. Exit status 1 if any figure got worse."""
    differences = comparing.compare(_found([before]).reports, _found([after]).reports)
    if all(each.change is Change.NOT_COMPARED for each in differences):
        raise InputError(
            "the two sets of reports have no drill in common",
            where=f"{before}, {after}",
            todo="Only drills with the same fault and the same --on can be compared.",
        )
    worse = any(each.change is Change.WORSE for each in differences)
    if output is Format.JSON:
        terminal.out_json({"worse": worse, "differences": [_plain(each) for each in differences]})
    else:
        show(differences, Screen())
    raise typer.Exit(1 if worse else 0)


@app.command()
def schema() -> None:
    """Print the JSON Schema of report.json."""
    terminal.out(document_schema(), end="")


def show(differences: Sequence[Difference], console: Screen) -> None:
    """Prints a table of the changed figures and the number of unchanged ones."""
    changed = [each for each in differences if each.change in (Change.WORSE, Change.BETTER)]
    table = Table("fault", "service", "figure", "before", "after", "", box=box.SIMPLE_HEAD)
    for each in sorted(changed, key=lambda each: each.change is not Change.WORSE):
        cells = (
            f"{each.fault} on {each.on}",
            each.service or "(drill)",
            each.figure,
            _told(each.before),
            _told(each.after),
        )
        table.add_row(*cells, judged(each.change, each.change is Change.BETTER))
    if changed:
        console.print(table)
    for line in _remarks(differences):
        console.print(line)


def _remarks(differences: Sequence[Difference]) -> Iterable[str]:
    missing = [each for each in differences if each.change is Change.NOT_COMPARED]
    for each in missing:
        if each.figure == "drill":
            service = f", {each.service}" if each.service else ""
            yield f"Only in one of the sets: {each.fault} on {each.on}{service}."
    if unknown := sum(each.figure != "drill" for each in missing):
        yield f"{unknown} figures were not measured in one of the sets."
    if any(
        isinstance(e.before, Span) and e.change in (Change.WORSE, Change.BETTER) and e.before.n == 1
        for e in differences
    ):
        yield "A single drill may differ by chance. For more samples: `quorate drill --count 5`."
    worse, better, same = (sum(e.change is c for e in differences) for c in (Change.WORSE, Change.BETTER, Change.SAME))
    yield f"{worse} worse, {better} better, {same} without a measurable difference."


def _told(value: Span | float | None) -> str:
    if isinstance(value, Span):
        most = "∞" if math.isinf(value.high) else f"{value.high:.2f}"
        return f"{value.median:.2f} s ({value.low:.2f} to {most}), n {value.n}"
    return "" if value is None else f"{value:g}"


def _plain(each: Difference) -> dict[str, Any]:
    """The difference as JSON data. JSON has no infinity: an unknown upper end is null."""
    fields = dataclasses.asdict(each)
    for side in ("before", "after"):
        if isinstance(fields[side], dict) and math.isinf(fields[side]["high"]):
            fields[side]["high"] = None
    return fields


def _found(sources: Sequence[Path]) -> Found:
    found = reading.find(sources)
    _tell_unread(found)
    return found


def _tell_unread(found: Found) -> None:
    for error in found.unread:
        terminal.note(f"Skipped: {error}")


def _beside(sources: Sequence[Path]) -> Path:
    """The folder of a single source, or the current folder if there are several."""
    if len(sources) > 1:
        return Path()
    return sources[0] if sources[0].is_dir() else sources[0].parent
