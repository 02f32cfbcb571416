"""The result of `quorate plan`, as text and as JSON."""

import itertools
from collections.abc import Sequence

from quorate import terminal
from quorate.cli.changing import effects
from quorate.cli.site import Format
from quorate.cloud.applying import Prospect
from quorate.converge import Planned
from quorate.design.model import Design
from quorate.live.effects import Effect, by_service
from quorate.terminal.styled import Screen

COLOURS = {"-": "red", "+": "green"}


def show(design: Design, prospects: Sequence[Prospect], output: Format) -> None:
    """Prints a plan."""
    if output is Format.JSON:
        terminal.out_json([as_json(each.planned) | _details(design, each) for each in prospects])
    elif prospects:
        _show_steps(prospects)
        terminal.out()
        effects.show(by_service(design, (effect for each in prospects for effect in each.effects)))
        terminal.out("\nNothing was changed. `quorate apply` makes these changes.")
    else:
        terminal.out("No changes needed: all hosts match the cluster file.")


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
    console = Screen()
    shown: dict[tuple[str, ...], str | None] = {}
    for phase, group in itertools.groupby(prospects, lambda each: each.planned.step.phase):
        console.print(phase.value, style="bold")
        for each in group:
            step = each.planned.step
            first = shown.setdefault((step.title, *each.lines), step.host)
            repeated = f", as on {first}" if each.lines and first != step.host else ""
            console.print(f"  {f'{step.host}: ' if step.host else ''}{step.title} ({each.planned.why}){repeated}")
            for line in () if repeated else each.lines:
                console.print(f"      {line}", style=COLOURS.get(line[0]))
