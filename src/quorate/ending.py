"""The exit status of a command, for lower layers that must record it."""

import contextlib
from collections.abc import Callable, Iterator
from contextvars import ContextVar

INTERRUPTED = 130
listeners: ContextVar[dict[object, Callable[[int], None]]] = ContextVar("listeners")
"""The functions that get the status, each under a key of its own. It is set only during a command."""


@contextlib.contextmanager
def announced() -> Iterator[None]:
    """Runs a command, and then calls the listeners."""
    before, status = listeners.set({}), 1
    try:
        yield
        status = 0
    except SystemExit as ended:
        status = ended.code if isinstance(ended.code, int) else int(ended.code is not None)
        raise
    finally:
        waiting = listeners.get()
        listeners.reset(before)
        with contextlib.suppress(KeyboardInterrupt):
            for each in waiting.values():
                each(status)
