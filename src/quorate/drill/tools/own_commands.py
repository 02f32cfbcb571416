"""Quorate's own commands in processes of their own, as an operator runs them."""

import asyncio
import contextlib
import shlex
import sys
from collections.abc import AsyncIterator
from pathlib import Path

from quorate.errors import QuorateError
from quorate.hosts.errors import last_lines


class Command:
    """A running command."""

    def __init__(self, words: tuple[str, ...], process: asyncio.subprocess.Process) -> None:
        self._words, self._process = words, process
        self.output = ""
        """Its standard output and error so far."""
        self.ended = asyncio.create_task(self._follow())
        """Has the exit status."""

    def __str__(self) -> str:
        return f"`quorate {shlex.join(self._words)}`"

    async def _follow(self) -> int:
        assert self._process.stdout
        while piece := await self._process.stdout.read(1 << 16):
            self.output += piece.decode(errors="replace")
        return await self._process.wait()


@contextlib.asynccontextmanager
async def started(file: Path, *words: str) -> AsyncIterator[Command]:
    """Runs a command for a cluster file, at most until the block ends."""
    argv = (sys.executable, "-m", "quorate", *words, "--file", str(file))
    pipe, both = asyncio.subprocess.PIPE, asyncio.subprocess.STDOUT
    process = await asyncio.create_subprocess_exec(*argv, stdin=asyncio.subprocess.DEVNULL, stdout=pipe, stderr=both)
    command = Command(words, process)
    try:
        yield command
    finally:
        if process.returncode is None:  # a terminal sends Ctrl-C to the process, too
            process.terminate()  # not SIGINT: in a background job that is blocked
        await command.ended


async def run(file: Path, *words: str) -> str:
    """Runs a command, and returns its output. Raises QuorateError with its message."""
    async with started(file, *words) as command:
        if await asyncio.shield(command.ended):
            raise QuorateError(f"{command} failed: {last_lines(command.output)}")
        return command.output
