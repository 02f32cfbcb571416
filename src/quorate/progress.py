"""Progress of long operations: phases with a title, lines of detail and a duration.

This module doesn't depend on a terminal. So every layer can report progress, and only `cli` decides how it looks.
"""

import contextlib
import time
from collections.abc import Callable, Iterator
from typing import Protocol

Say = Callable[[str], None]


def without_repeats(say: Say) -> Say:
    """Drops a line that equals the one before. For loops that report what they wait for."""
    shown = ""

    def say_if_new(line: str) -> None:
        nonlocal shown
        if line != shown:
            say(shown := line)

    return say_if_new


class Progress(Protocol):
    """Receives the phases of an operation."""

    def phase(self, title: str) -> contextlib.AbstractContextManager[Say]:
        """Opens a phase and yields a function that reports a line of detail. The phase ends with its duration."""
        ...

    def note(self, line: str) -> None:
        """Reports a line that the operator must see, even if the phases are hidden."""


class Silent:
    """Shows nothing, but records the duration of each phase. For tests and `--output json`."""

    def __init__(self) -> None:
        self.seconds: dict[str, float] = {}

    @contextlib.contextmanager
    def phase(self, title: str) -> Iterator[Say]:
        """Measures the phase and discards its lines."""
        started = time.monotonic()
        yield lambda _line: None
        self.seconds[title] = time.monotonic() - started

    def note(self, line: str) -> None:
        """Discards the line."""
