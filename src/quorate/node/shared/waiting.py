"""The polling loop of programs without `asyncio`: those on the nodes, and the lab. See also `hosts.waiting`."""

import time

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Callable, Iterator


def polls(seconds: float, every: float) -> "Iterator[None]":
    """A loop with a time limit. The first round begins at once, and the last one when the time is up."""
    deadline = time.monotonic() + seconds
    yield
    while (left := deadline - time.monotonic()) > 0:
        time.sleep(min(every, left))
        yield


def until(condition: "Callable[[], object]", seconds: float, every: float) -> bool:
    """Polls the condition until it is true; False if it never was."""
    return any(condition() for _ in polls(seconds, every))
