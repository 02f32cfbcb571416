"""The drill's control of a probe's process: start it, watch its record, stop it."""

import asyncio
import contextlib
import dataclasses
import json
import sys
import time
from collections.abc import AsyncIterator
from pathlib import Path

from quorate.drill.clients import outage
from quorate.drill.clients.load import Config
from quorate.drill.clients.record import Reader, Record, Write
from quorate.errors import QuorateError
from quorate.hosts.waiting import Patience

READ_EVERY = 0.1
"""Seconds between two reads of the record."""


class Probing:
    """A running probe."""

    def __init__(self, service: str, config: Config, process: asyncio.subprocess.Process) -> None:
        self.service = service
        self._config, self._process = config, process
        self._reader = Reader(Path(config.output))
        self._recent: list[Write] = []
        self._served = time.time()

    def last_served(self) -> float:
        """When an operation has last succeeded."""
        self._read()
        return self._served

    def _read(self) -> None:
        self._recent += (new := self._reader.more())
        self._served = max([self._served, *(each.ended for each in new if each.served)])

    async def steady(self, seconds: float, since: float, timeout: float) -> bool:
        """Waits until every operation has been served for `seconds`, counted from `since` at the earliest.

        Returns:
            False on a time-out.

        Raises:
            QuorateError: the probe has ended unexpectedly.
        """
        async for _ in Patience(timeout, READ_EVERY):
            if self._process.returncode is not None:
                raise QuorateError(
                    f"the probe of {self.service} ended unexpectedly, with status {self._process.returncode}",
                    where=self._config.output,
                    todo=f"{self.service}.log in the same folder has its error messages",
                )
            now = time.time()
            self._read()
            self._recent = [w for w in self._recent if w.ended > now - seconds - 1]
            if now > since + seconds and outage.steady(self._recent, now, seconds, self._config.rate, since):
                return True
        return False

    def last_error(self) -> str:
        """Why the load isn't steady: the error of the latest failed operation, if there is one."""
        return next((write.detail for write in reversed(self._recent) if write.detail), "no error, but late answers")

    async def stop(self) -> Record:
        """Stops the probe, waits for its last outcomes, and reads its complete record."""
        await _end(self._process, 3 * self._config.timeout + 5)
        return self._reader.record()


@contextlib.asynccontextmanager
async def running(service: str, module: str, config: Config, folder: Path) -> AsyncIterator[Probing]:
    """Runs a service's probe within the block. The probe also ends if this process is killed."""
    file = folder / f"{service}.json"
    file.touch(mode=0o600, exist_ok=False)
    file.write_text(json.dumps(dataclasses.asdict(config)))
    with (folder / f"{service}.log").open("ab") as log:
        process = await asyncio.create_subprocess_exec(
            sys.executable,
            "-m",
            module,
            str(file),
            stdin=asyncio.subprocess.PIPE,
            stdout=log,
            stderr=log,
        )
    try:
        yield Probing(service, config, process)
    finally:
        file.unlink()  # it contains the password
        await _end(process, 1)


async def _end(process: asyncio.subprocess.Process, patience: float) -> None:
    assert process.stdin
    process.stdin.close()
    try:
        await asyncio.wait_for(process.wait(), patience)
    except TimeoutError:
        process.kill()
        await process.wait()
