"""Messages for failures on a node. The programs there write the reason to stderr, without a traceback."""

import contextlib
from collections.abc import Iterator

from quorate.errors import HostError
from quorate.hosts.errors import CommandFailed, last_lines
from quorate.hosts.ssh import Host
from quorate.node.backups.backup import PROGRAMS

MISSING = "not installed: "
INSTALL = "Write `backup: {to: FOLDER}` under `services: database:` in the cluster file, and run `quorate apply`."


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
        raise HostError(
            last_lines(reason), where=host.name, todo="Solve this, then run the same command again."
        ) from None
