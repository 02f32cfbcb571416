"""Programs of `node/` that send or receive more data than fits into memory.

Such a program reads its request, one line of JSON, from stdin. Then it reads data there, or writes data to stdout. Its
answer is the last line of the other output: on stderr if it sends data, on stdout if it receives some.
"""

import asyncio
import contextlib
import json
from collections.abc import AsyncIterator
from typing import Any

import asyncssh

from quorate.hosts.errors import CommandFailed, CommandTimedOut, ConnectionLost
from quorate.hosts.ssh import PIECE, RUN_PROGRAM, Host, outputs

LONGEST, ENDS_WITHIN = 24 * 3600, 10
SHOWN = ("python3", "-")


class Stream:
    """A running program."""

    def __init__(self, host: Host, process: "asyncssh.SSHClientProcess[bytes]", patience: float) -> None:
        self.host, self.process, self.patience = host, process, patience
        self.answer: Any = None

    async def read(self) -> bytes:
        """The next piece of data. Empty at the end."""
        piece: bytes = await self._within(self.process.stdout.read(PIECE))
        return piece

    async def write(self, piece: bytes) -> bool:
        """Sends a piece of data. False if the program has ended: then `finish` has the reason."""
        try:
            self.process.stdin.write(piece)
            await self._within(self.process.stdin.drain())
        except BrokenPipeError:
            return False
        return True

    async def finish(self) -> Any:
        """Ends the input, waits for the end of the program, and returns its answer."""
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write_eof()
        try:
            stdout, stderr = await outputs(self.process, self.host.name, SHOWN)
        except (asyncssh.Error, OSError) as error:
            raise ConnectionLost(self.host.name, SHOWN, str(error)) from None
        if (status := self.process.returncode) is None:
            raise ConnectionLost(self.host.name, SHOWN, "no exit status received")
        stderr = self.host._command_stderr(status, stderr)
        if status:
            raise CommandFailed(self.host.name, SHOWN, status, "", stderr.decode(errors="replace"))
        for output in (stdout, stderr):
            with contextlib.suppress(ValueError):
                return json.loads(output.strip().rpartition(b"\n")[2])
        raise CommandFailed(self.host.name, SHOWN, 0, "", "no JSON answer")

    async def _within(self, action: Any) -> Any:
        try:
            async with asyncio.timeout(self.patience):
                return await action
        except TimeoutError:
            raise CommandTimedOut(self.host.name, SHOWN, self.patience) from None
        except BrokenPipeError:
            raise
        except (asyncssh.Error, OSError) as error:
            raise ConnectionLost(self.host.name, SHOWN, str(error)) from None


@contextlib.asynccontextmanager
async def stream(host: Host, program: str, request: object, patience: float) -> AsyncIterator[Stream]:
    """Starts a program of `node/`, given as text. It is stopped at the end of the context.

    Args:
        host: where it runs.
        program: its text.
        request: its request, as data for JSON.
        patience: seconds without progress after which the connection ends.
    """
    source = program.encode()
    try:
        process = await host._start(("python3", "-I", "-S", "-c", RUN_PROGRAM), LONGEST)
    except (asyncssh.Error, OSError) as error:
        raise ConnectionLost(host.name, SHOWN, str(error)) from None
    try:
        opened = Stream(host, process, patience)
        await opened.write(b"%d\n%s%s\n" % (len(source), source, json.dumps(request).encode()))
        yield opened
    finally:
        process.close()
        # sshd confirms when the program has ended. Until then, it could recreate what the caller cleans up.
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(process.wait_closed(), min(patience, ENDS_WITHIN))
