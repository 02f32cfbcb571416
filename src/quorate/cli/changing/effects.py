"""The effects of a change on clients, as text and as JSON."""

from collections.abc import Sequence

from quorate import terminal
from quorate.live.effects import UNKNOWN, Effect


def show(effects: Sequence[Effect]) -> None:
    """Prints one line for each service."""
    terminal.out("Effects on clients")
    width = max((len(each.service) for each in effects), default=0)
    for each in effects:
        outage = f", {each.outage}" if each != Effect(each.service) else ""
        terminal.out(f"  {each.service:{width}}  {each.kind}{outage}{each.why and f' ({each.why})'}")


def as_json(effect: Effect) -> dict[str, object]:
    """`seconds` is null for an outage of unknown length."""
    seconds = None if effect.seconds == UNKNOWN else round(effect.seconds, 1)
    return {"service": effect.service, "effect": effect.kind, "seconds": seconds, "why": effect.why}
