"""The binary logs, from the operator's machine (`quorate.node.backups.stored_logs`)."""

import contextlib
from collections.abc import Iterator, Sequence

from quorate.backup.catalogue import Backup, moment
from quorate.backup.failures import OverSsh
from quorate.backup.signed import archive
from quorate.backup.targets import Target
from quorate.errors import HostError
from quorate.hosts.ssh import Host
from quorate.node.backups import stored_logs
from quorate.node.backups.stored_logs import Copied, Running


class Gap(HostError):
    """MariaDB doesn't have all changes since the last copy."""


async def running(host: Host, socket: str) -> Running:
    """Reads which logs MariaDB has. Raises HostError."""
    return await stored_logs.running(OverSsh(host), socket)


async def copied(target: Target, backup: Backup, key: bytes) -> Copied:
    """Reads what the target has. Raises Unusable."""
    return await stored_logs.copied(archive(target, backup.cluster, key), backup.name)


async def copy(sources: Sequence[Running], target: Target, backup: Backup, key: bytes) -> Copied:
    """Copies all changes after a backup that the target doesn't have yet. Raises Gap, HostError, Unusable."""
    with gap_explained(sources):
        return await stored_logs.copy(archive(target, backup.cluster, key), sources, backup.name)


@contextlib.contextmanager
def gap_explained(sources: Sequence[Running]) -> Iterator[None]:
    """Raises Gap, with advice."""
    try:
        yield
    except stored_logs.Gap as gap:
        raise Gap(
            f"the changes since {moment(gap.time)} are missing in the binary logs",
            where=", ".join(each.runner.name for each in sources),
            means="They can't be restored to any second.",
            todo="Run `quorate backup`. Later changes follow that backup.",
        ) from None
