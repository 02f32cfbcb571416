"""Runs the programs of backups on a host, and explains their failures. They write the reason to stderr."""

import contextlib
from collections.abc import AsyncIterator, Iterator
from typing import Any

from quorate import node
from quorate.errors import HostError
from quorate.hosts import streams
from quorate.hosts.errors import CommandFailed, last_lines
from quorate.hosts.ssh import Host
from quorate.node.backups.backup import PROGRAMS
from quorate.node.backups.programs import Request, Runner, Stream
from quorate.node.shared.errors import Failed

MISSING = "not installed: "
INSTALL = "Write `backup: {to: FOLDER}` under `services: database:` in the cluster file, and run `quorate apply`."


class ProgramFailed(HostError, Failed):
    """A program has told why it failed. The connection is good."""


class OverSsh(Runner):
    """Runs programs on another host. Raises HostError."""

    def __init__(self, host: Host) -> None:
        self.host, self.name = host, host.name

    @contextlib.asynccontextmanager
    async def stream(self, program: str, request: Request, patience: float) -> AsyncIterator[Stream]:
        """See `Runner`. `patience`: seconds without progress."""
        with explained(self.host):
            async with streams.stream(self.host, node.program(f"backups/{program}"), request, patience) as running:
                yield running

    async def ask(self, program: str, request: Request, timeout: float = 60) -> Any:
        """See `Runner`."""
        with explained(self.host):
            return await self.host.python(node.program(f"backups/{program}"), request, timeout=timeout)

    def failed(self, reason: str) -> Failed:
        """See `Runner`."""
        return ProgramFailed(reason, where=self.name, todo="Run the same command again.")


async def missing_programs(host: Host) -> list[str]:
    """Those that a backup of the database needs on this host. Raises HostError."""
    found = (await host.run("which", *PROGRAMS, check=False)).stdout.split()
    return [each for each in PROGRAMS if not any(path.endswith(f"/{each}") for path in found)]


@contextlib.contextmanager
def explained(host: Host) -> Iterator[None]:
    """Raises HostError with the reason alone."""
    try:
        yield
    except CommandFailed as error:
        reason = error.stderr.strip()
        if reason.startswith(MISSING):
            raise HostError(
                f"backups need programs that aren't installed: {reason.removeprefix(MISSING)}",
                where=host.name,
                todo=INSTALL,
            ) from None
        if not reason or "Traceback" in reason:
            raise
        raise ProgramFailed(
            last_lines(reason), where=host.name, todo="Solve this, then run the same command again."
        ) from None
