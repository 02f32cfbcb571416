"""The Block storage probe: does the first server's volume take writes?

The server writes a numbered block every second, and tells the last number that is on the disk. An operation is
acknowledged as soon as this number is higher than at the operation's start. So its latency includes the time until the
server's next write.

The numbers that belong to the operations go to a file beside the record. At the end they must be on the volume.
"""

import asyncio
import contextlib
import os
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import httpx

from quorate.drill.clients import load
from quorate.drill.clients.ledger import Found
from quorate.drill.clients.load import Operation
from quorate.drill.clients.probe import Probe, ProbeContext
from quorate.drill.clients.record import Outcome, Write
from quorate.errors import HostError

BLOCKS = "/cgi-bin/blocks.sh"
RECENT = 4000
"""The server keeps at least so many of its last blocks."""
TIMEOUT = 10.0
READ_TIMEOUT = 120.0
"""Seconds for the whole ring of blocks, also during a planned switch-over."""
LOOK_EVERY = 0.25


@dataclass(frozen=True, kw_only=True)
class Config(load.Config):
    """The configuration of the process."""

    url: str
    """The server."""
    numbers: str
    """The path of the file with the number of each operation's block."""
    timeout: float = TIMEOUT


class Client:
    """The client in the probe's process. One request at a time serves all operations."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._http = httpx.AsyncClient(timeout=config.timeout, trust_env=False)
        self._written, self._trouble = 0, ""
        self._changed = asyncio.Condition()
        self._watching: asyncio.Task[None] | None = None
        self._numbers = os.open(config.numbers, os.O_CREAT | os.O_EXCL | os.O_WRONLY | os.O_APPEND, 0o600)

    async def open(self) -> None:
        """Starts to watch the server."""
        await self._look()
        self._watching = asyncio.create_task(self._watch())

    async def perform(self, operation: Operation) -> Write:
        """Waits for the server's next write."""
        before = self._written
        operation.mark_sent()
        try:
            async with asyncio.timeout(self._config.timeout), self._changed:
                await self._changed.wait_for(lambda: self._written > before)
        except TimeoutError:
            return operation.finish(Outcome.UNKNOWN, self._trouble or "the server waits for its volume")
        os.write(self._numbers, f"{operation.number} {self._written}\n".encode())
        return operation.finish(Outcome.ACKNOWLEDGED)

    async def close(self) -> None:
        """Ends the watch, and closes the file."""
        if self._watching:
            self._watching.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await self._watching
        await self._http.aclose()
        os.close(self._numbers)

    async def _watch(self) -> None:
        while True:
            await asyncio.sleep(LOOK_EVERY)
            await self._look()
            async with self._changed:
                self._changed.notify_all()

    async def _look(self) -> None:
        try:
            self._written = int((await self._http.get(self._config.url)).json()["written"])
            self._trouble = ""
        except (httpx.HTTPError, ValueError) as error:
            self._trouble = f"the server doesn't answer: {error!r}"


class BlockStorage(Probe):
    """The drill's part. The server overwrites its own blocks, so there is nothing to create or delete."""

    module, what, rate, rate_alone, writes = __name__, "blocks", 1.0, 1.0, True

    def __init__(self, context: ProbeContext) -> None:
        super().__init__(context)
        self._url = f"http://{context.server}"
        self._failed = self._written = 0

    @property
    def _numbers(self) -> Path:
        return self._context.record.with_suffix(".numbers")

    def config(self, rate: float) -> Config:
        """See `Probe`."""
        return Config(url=self._url, numbers=str(self._numbers), output=str(self._context.record), rate=rate)

    async def prepare(self) -> None:
        """Notes how many writes of the server have succeeded and failed before."""
        status = (await self._ask("/")).json()
        self._written, self._failed = status["written"], status["failed"]

    async def read_back(self) -> Found:
        """The operations whose blocks are on the volume. Failed writes and missing blocks are contradictions."""
        held = Counter(map(int, (await self._ask(BLOCKS)).text.split()))
        failed = (await self._ask("/")).json()["failed"] - self._failed
        pairs = [tuple(map(int, line.split())) for line in self._numbers.read_text().splitlines()]
        newest = max(held, default=0)
        oldest = max(min(held, default=0), newest - RECENT)
        missing = [str(number) for number in range(oldest, newest) if number not in held]
        wrong = [f"{failed} writes of the server ended with an error"] if failed > 0 else []
        wrong += [f"the server's volume lacks the blocks {', '.join(missing)}"] if missing else []
        if twice := [str(number) for number, count in held.items() if count > 1 and number >= self._written]:
            wrong.append(f"the server has run twice: two writers have written the blocks {', '.join(twice)}")
        # The server overwrites its oldest blocks after an hour.
        return Found([operation for operation, block in pairs if block in held or block < oldest], wrong=tuple(wrong))

    async def _ask(self, path: str) -> httpx.Response:
        """Sends a request to the server. Raises HostError."""
        try:
            async with httpx.AsyncClient(timeout=READ_TIMEOUT, trust_env=False) as client:
                return (await client.get(f"{self._url}{path}")).raise_for_status()
        except httpx.HTTPError as error:
            raise HostError(f"the first server doesn't answer: {error!r}", where=self._url) from error


if __name__ == "__main__":
    load.main("block-storage", Client, Config)
