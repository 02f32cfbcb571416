"""Shows progress on standard error: a spinner and the duration of each phase on a terminal, else plain lines."""

import contextlib
import time
from collections.abc import Iterator

from quorate import terminal
from quorate.progress import Progress, Say, Silent
from quorate.terminal.styled import Screen, dim, green, line, red


def progress(*, quiet: bool = False) -> Progress:
    """The progress display for standard error. Standard output has only results."""
    if quiet:
        return _Notes()
    console = Screen(stderr=True)
    return _Terminal(console) if console.is_terminal else _Lines()


@contextlib.contextmanager
def counter(title: str) -> Iterator[Say]:
    """Shows the progress of a calculation in one line of a terminal, until it ends. Elsewhere it shows nothing."""
    console = Screen(stderr=True)
    if not console.is_terminal:
        yield lambda _: None
        return
    with console.status(line(title, " …"), spinner="dots") as status:
        yield lambda detail: status.update(line(title, ": ", detail))


class _Notes(Silent):
    def note(self, line: str) -> None:
        terminal.note(line)


class _Terminal(_Notes):
    def __init__(self, console: Screen) -> None:
        super().__init__()
        self._console = console

    @contextlib.contextmanager
    def phase(self, title: str) -> Iterator[Say]:
        started = time.monotonic()
        with self._console.status(line(title, " …"), spinner="dots") as status:

            def say(detail: str) -> None:
                status.update(line(title, ": ", detail))
                self._console.print(dim(f"    {detail}"))

            try:
                yield say
            except BaseException:
                self._console.print(red("✗"), title, dim(f" {time.monotonic() - started:.1f} s"))
                raise
        self._console.print(green("✓"), title, dim(f" {time.monotonic() - started:.1f} s"))


class _Lines(_Notes):
    @contextlib.contextmanager
    def phase(self, title: str) -> Iterator[Say]:
        started = time.monotonic()
        terminal.note(f"{title} ...")
        try:
            yield lambda detail: terminal.note(f"    {detail}")
        except BaseException:
            terminal.note(f"{title}: failed after {time.monotonic() - started:.1f} s")
            raise
        terminal.note(f"{title}: {time.monotonic() - started:.1f} s")
