"""The polling loop of the operator's machine, for conditions that no event announces."""

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Hashable
from typing import Self

from quorate.errors import HostError


class Patience:
    """A loop with a time limit: `async for patience in Patience(60): ...`. It ends when the time is up.

    The first round begins at once. The next one begins after `every` seconds, or after twice the time that the round
    took: the nodes answer with programs that take their processor time, so a busy node gets fewer questions. No round
    is interrupted, as each command on a host has its own limit.

    The limit starts again with progress, so that a slow machine needs no longer limits. Progress is a state that
    `saw` hasn't had before. A cluster that alternates between two states makes none.
    """

    LONGEST = 10
    """The longest wait, as a multiple of the limit."""

    def __init__(self, seconds: float, every: float = 0.5) -> None:
        self.seconds, self._every = seconds, every
        self.end = time.monotonic() + seconds
        """The end of the wait by the clock of `time.monotonic`."""
        self._last = time.monotonic() + seconds * self.LONGEST
        self._seen: set[Hashable] = set()
        self._asked: float | None = None

    def saw(self, state: Hashable) -> None:
        """Takes the present state, for example what is still missing."""
        if state not in self._seen:
            self._seen.add(state)
            self.end = min(time.monotonic() + self.seconds, self._last)

    @property
    def is_over(self) -> bool:
        """Whether the time is up."""
        return time.monotonic() >= self.end

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Self:
        if self._asked is not None:
            if self.is_over:
                raise StopAsyncIteration
            now = time.monotonic()
            await asyncio.sleep(min(max(self._every, 2 * (now - self._asked)), self.end - now))
        self._asked = time.monotonic()
        return self


async def until(condition: Callable[[], Awaitable[bool]], seconds: float, every: float = 0.5) -> bool:
    """Polls the condition until it is true; False if it never was. A HostError counts as false."""
    async for _ in Patience(seconds, every):
        with contextlib.suppress(HostError):
            if await condition():
                return True
    return False
