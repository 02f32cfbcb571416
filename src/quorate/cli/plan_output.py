"""The result of `quorate plan`, as text and as JSON."""

import itertools
import json
from collections.abc import Sequence
from dataclasses import dataclass

from rich.console import Console

from quorate.cli import effects
from quorate.cli.site import Format
from quorate.cli.terminal import printable
from quorate.converge import Planned
from quorate.design.model import Design
from quorate.live.effects import Effect, by_service

COLOURS = {"-": "red", "+": "green"}


@dataclass(frozen=True)
class Prospect:
    """A step that is due, with the lines that it changes in a file, and its effects on clients."""

    planned: Planned
    lines: list[str]
    effects: list[Effect]


def show(design: Design, prospects: Sequence[Prospect], output: Format) -> None:
    """Prints a plan."""
    if output is Format.JSON:
        print(json.dumps([as_json(each.planned) | _details(design, each) for each in prospects], indent=2))
    elif prospects:
        _show_steps(prospects)
        print()
        effects.show(by_service(design, (effect for each in prospects for effect in each.effects)))
        print("\nNothing was changed. `quorate apply` makes these changes.")
    else:
        print("No changes needed: all hosts match the cluster file.")


def as_json(planned: Planned) -> dict[str, object]:
    """A step, for `plan` and `apply`."""
    step = planned.step
    return {"phase": step.phase.name.lower(), "host": step.host, "step": step.title, "why": planned.why}


def _details(design: Design, prospect: Prospect) -> dict[str, object]:
    found = by_service(design, prospect.effects) if prospect.effects else []
    return {
        "lines": prospect.lines,
        "effects": [effects.as_json(each) for each in found if each != Effect(each.service)],
    }


def _show_steps(prospects: Sequence[Prospect]) -> None:
    console = Console(highlight=False, soft_wrap=True, markup=False, emoji=False)
    shown: dict[tuple[str, ...], str | None] = {}
    for phase, group in itertools.groupby(prospects, lambda each: each.planned.step.phase):
        console.print(phase.value, style="bold")
        for each in group:
            step = each.planned.step
            first = shown.setdefault((step.title, *each.lines), step.host)
            repeated = f", as on {first}" if each.lines and first != step.host else ""
            console.print(f"  {f'{step.host}: ' if step.host else ''}{step.title} ({each.planned.why}){repeated}")
            for line in () if repeated else each.lines:
                console.print(f"      {printable(line)}", style=COLOURS.get(line[0]))
