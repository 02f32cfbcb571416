"""Runs the programs of this package for a backup. A schedule runs them on its own host; the operator's machine runs
them over SSH (`quorate.backup.failures`).
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import json
import os
import signal
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import AsyncGenerator, AsyncIterator, Mapping
from typing import Any, Protocol

from quorate.node.backups.targets import PIECE
from quorate.node.shared.errors import Failed

VERSION = __file__.rpartition("/quorate/node/")[0]
"""The folder with this version of the package."""
STALLED = 300.0
"""Seconds without progress of a program."""
Request = Mapping[str, object]


class Stream(Protocol):
    """A running program."""

    async def read(self) -> bytes:
        """The next piece of data. Empty at the end."""

    async def write(self, piece: bytes) -> bool:
        """Sends a piece of data. False if the program has ended: then `finish` has the reason."""

    async def finish(self) -> Any:
        """Ends the input, waits for the end of the program, and returns its answer."""


class Runner:
    """Runs programs on this host. It sets no time limits: the units of the schedule have them.

    Only the failure of a program is a `Failed`, also in a subclass.
    """

    name = "this host"

    @contextlib.asynccontextmanager
    async def stream(self, program: str, request: Request, patience: float) -> AsyncIterator[Stream]:
        """Starts a program. It is stopped at the end of the context."""
        async with started(sys.executable, "-ESs", "-m", f"quorate.node.backups.{program}", cwd=VERSION) as child:
            await child.write(json.dumps(request).encode() + b"\n")
            yield child

    async def ask(self, program: str, request: Request, timeout: float = 60) -> Any:
        """Runs a program to its end, and returns its answer."""
        async with self.stream(program, request, timeout) as running:
            return await running.finish()

    def failed(self, reason: str) -> Failed:
        """The error for a failure on this host."""
        return Failed(reason)

    async def output(
        self, program: str, request: Request, patience: float, answer: dict[str, Any]
    ) -> AsyncGenerator[bytes, None]:
        """The data that a program sends. Fills `answer` at the end, and fails if that has another size or checksum."""
        size, hash_ = 0, hashlib.sha256()
        async with self.stream(program, request, patience) as running:
            while piece := await running.read():
                size += len(piece)
                hash_.update(piece)
                yield piece
            answer |= await running.finish()
        if (answer["size"], answer["sha256"]) != (size, hash_.hexdigest()):
            raise self.failed("the data was damaged in transfer")


class Child:
    """A process on this machine. It is a `Stream`."""

    def __init__(self, process: Process) -> None:
        assert process.stdin and process.stdout and process.stderr
        self._process, self._stdin, self._stdout = process, process.stdin, process.stdout
        self._errors = asyncio.create_task(process.stderr.read())

    async def read(self) -> bytes:
        """See `Stream`."""
        return await self._stdout.read(PIECE)

    async def write(self, piece: bytes) -> bool:
        """See `Stream`."""
        try:
            self._stdin.write(piece)
            await self._stdin.drain()
        except ConnectionError:
            return False
        return True

    async def end(self) -> tuple[int, bytes, bytes]:
        """Ends the input, and waits. Returns the exit status, the rest of the output, and the messages."""
        self._stdin.close()
        output = await self._stdout.read()
        return await self._process.wait(), output, await asyncio.shield(self._errors)

    async def finish(self) -> Any:
        """See `Stream`."""
        status, output, errors = await self.end()
        if status:
            raise Failed(errors.decode(errors="replace").strip() or f"a program ended with status {status}")
        return json.loads((output or errors).strip().rpartition(b"\n")[2])


@contextlib.asynccontextmanager
async def started(*command: str, **options: Any) -> AsyncIterator[Child]:
    """Starts a process. At the end of the context it is killed, with the programs that it has started."""
    # In a group of its own: Ctrl-C is for this process, which then cleans up.
    process = await asyncio.create_subprocess_exec(
        *command, stdin=PIPE, stdout=PIPE, stderr=PIPE, limit=PIECE, process_group=0, **options
    )
    child = Child(process)
    try:
        yield child
    finally:
        if process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        await child.end()
