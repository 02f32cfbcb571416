"""Judges `quorate status` during a drill: it must report a lasting outage, and name a dead path.

It is asked only then, because each call takes processor time from the recovery.
"""

import asyncio
import contextlib
import re
import time
from collections.abc import AsyncIterator, Callable, Sequence

from quorate.drill.clients.probing import Probing
from quorate.drill.faults import paths
from quorate.drill.faults.targets import Target
from quorate.drill.spec import Drill
from quorate.hosts.waiting import until
from quorate.progress import Say

LIMIT = 30.0
"""Seconds within which it must report a fault."""
FIRST_LOOK, PAUSE = 10.0, 3.0


class Watch:
    """The judgement of one drill."""

    def __init__(self, drill: Drill, target: Target, probings: Sequence[Probing]) -> None:
        self._drill, self._probings = drill, probings
        self._words: tuple[str, ...] = ("Ceph", "answer") if drill.fault is paths.CEPH_FREEZE else ()
        if target.network or drill.fault is paths.SYSTEM_HANG:
            self._words = (*target.nodes, target.network or "report")
        self._injected = asyncio.Event()
        self._named = ""
        self.problems: list[str] = []

    def begin(self) -> None:
        """The fault is injected."""
        self._injected.set()

    async def await_health(self, say: Say) -> None:
        """After a dead path: waits until the hosts are back in service."""
        missing: Sequence[str] = ()

        async def is_healthy() -> bool:
            nonlocal missing
            return not (missing := await self._missing())

        if self._named:
            say(self._named)
        if self._words and not await until(is_healthy, self._drill.patience, every=PAUSE):
            self.problems.append(f"`quorate status` still reports after the healing: {' '.join(missing)}")

    async def run(self) -> None:
        """Watches until it is cancelled, or has its answers."""
        await self._injected.wait()
        if self._words:
            await self._await_name()
        if self._drill.tools.status and not self._drill.fault.hidden_from_status:
            await self._judge_outages()

    async def _await_name(self) -> None:
        began, names = time.monotonic(), _has_all(self._words)
        self.problems.append(f"`quorate status` didn't name the fault within {LIMIT:g} s")
        await asyncio.sleep(FIRST_LOOK)
        while time.monotonic() < began + LIMIT:
            if line := next(filter(names, await self._missing()), ""):
                self._named = f"`quorate status` named it after {time.monotonic() - began:.1f} s: {line}"
                self.problems.pop()
                return
            await asyncio.sleep(PAUSE)

    async def _judge_outages(self) -> None:
        """Each outage once. Near its end, a healthy cloud may only be waiting for the boot of a guest."""
        reported: dict[str, float] = {}
        while True:
            await asyncio.sleep(1)
            asked = time.time()
            stalled = [
                each for each in self._probings if reported.get(each.service, 0) < each.last_served() < asked - LIMIT
            ]
            if not stalled:
                continue
            if await self._missing():
                reported |= {each.service: asked for each in self._probings}
                continue
            await asyncio.sleep(PAUSE)  # a client may need a moment after the end of an outage
            if names := ", ".join(each.service for each in stalled if each.last_served() < asked - LIMIT):
                self.problems.append(f'`quorate status` said "Healthy" while {names} was down for over {LIMIT:g} s')
                return

    async def _missing(self) -> Sequence[str]:
        assert self._drill.tools.status
        return await self._drill.tools.status()


def _has_all(words: Sequence[str]) -> Callable[[str], bool]:
    return lambda line: all(re.search(rf"\b{re.escape(each)}\b", line) for each in words)


@contextlib.asynccontextmanager
async def watched(drill: Drill, target: Target, probings: Sequence[Probing]) -> AsyncIterator[Watch]:
    """Watches within the block."""
    watch = Watch(drill, target, probings)
    task = asyncio.create_task(watch.run())
    try:
        yield watch
    finally:
        task.cancel()
        await asyncio.wait([task])
    if not task.cancelled():
        task.result()
