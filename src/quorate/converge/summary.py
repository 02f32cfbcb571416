"""One line of progress for the many short steps of a host, such as its hundreds of files."""

import contextlib
import time
from collections.abc import Iterator, Sequence

from quorate.progress import Say
from quorate.steps.host.files import WriteFile
from quorate.steps.step import Phase, Planned

SHORT = (Phase.STORES, Phase.FILES, Phase.UNITS)
"""In the other phases a single step can take minutes, or interrupt a service."""


@contextlib.contextmanager
def by_host(row: Sequence[Planned], say: Say, *, verbose: bool) -> Iterator[Say]:
    """Yields the function with which a host's steps of one phase report. Their summary follows if all succeed."""
    if verbose or len(row) < 2 or row[0].step.phase not in SHORT or row[0].step.host is None:
        yield say
        return
    began = time.monotonic()
    yield lambda _line: None
    others = [each.step.title for each in row if not isinstance(each.step, WriteFile)]
    count = len(row) - len(others)
    files = [f"write {count} file{'s' if count > 1 else ''}"] if count else []
    say(f"{row[0].step.host}: {', '.join([*files, *others])}  {time.monotonic() - began:.1f} s")
