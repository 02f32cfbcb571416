"""Colours and tables, with Rich. Strings are never markup: a style comes only from the functions here."""

from collections.abc import Callable, Iterable
from typing import Any

from rich.console import Console, RenderableType
from rich.text import Text

from quorate.terminal import printable

Part = str | Text


class Screen(Console):
    """A console that shows each string as it is, also in a table. It wraps no line, so commands can be copied."""

    def __init__(self, **options: Any) -> None:
        super().__init__(markup=False, emoji=False, highlight=False, soft_wrap=True, **options)

    def render_str(self, text: str, **options: Any) -> Text:
        """Rich converts each string with this."""
        return super().render_str(printable(text), **options)


def line(*parts: Part, sep: str = "", style: str = "") -> Text:
    """Joins strings and styled text."""
    return Text(sep, style).join(Text(printable(each)) if isinstance(each, str) else each for each in parts)


def _style(name: str) -> Callable[[str], Text]:
    return lambda text: line(text, style=name)


bold, dim, red, green, yellow = map(_style, ("bold", "dim", "red", "green", "yellow"))


def judged(text: str, is_good: bool) -> Text:
    """Green or red."""
    return green(text) if is_good else red(text)


def lines(parts: Iterable[Part]) -> Text:
    """One below the other, for a cell of a table."""
    return line(*parts, sep="\n")


def show(*parts: RenderableType) -> None:
    """Prints a table, or the parts of one line."""
    Screen().print(*parts, sep="")
