"""Makes a backup of the running database."""

import asyncio
import hashlib

from quorate import node
from quorate.backup import logs
from quorate.backup.catalogue import DATA, DESCRIPTION, Backup, Unusable, describe, latest, new_name
from quorate.backup.failures import explained
from quorate.backup.targets import IO_TIMEOUT, Target
from quorate.credentials import age
from quorate.errors import HostError
from quorate.hosts.ssh import Host
from quorate.hosts.streams import stream
from quorate.progress import Say

SOURCE_TIMEOUT = 3600.0
"""Seconds without data from the database. It may wait for a long statement, or count rows."""


async def make(host: Host, socket: str, target: Target, cluster: str, key: bytes, say: Say) -> Backup:
    """Copies the database of a host to the target. Raises HostError, TargetFailed.

    The changes since the backup before are added to that one. So all moments until the new backup can be restored.
    """
    installations, taken = await logs.enrol(host, socket), await target.names(cluster)
    while (name := new_name()) in taken:  # noqa: ASYNC110  a small backup takes less than the second in its name
        await asyncio.sleep(0.1)
    # The program on the node waits longer than this side, which knows the reason.
    request = {"socket": socket, "key": age.public(key), "patience": IO_TIMEOUT * 1.5}
    size, hash_, shown = 0, hashlib.sha256(), 1
    async with (
        target.writing(f"{cluster}/{name}/{DATA}") as file,
        stream(host, node.program("backups/backup"), request, SOURCE_TIMEOUT) as running,
    ):
        while piece := await running.read():
            await file.write(piece)
            hash_.update(piece)
            size += len(piece)
            if size >> 30 >= shown:
                say(f"{size >> 30} GiB")
                shown = (size >> 30) + 1
        with explained(host):
            answer = await running.finish()
        if (answer["size"], answer["sha256"]) != (size, hash_.hexdigest()):
            raise HostError("the backup was damaged in transfer", where=host.name, todo="Run the same command again.")
    position = answer.pop("position")
    server = await logs.running(host, socket) if position else None
    last = await server.position(*position) if server else None
    backup = Backup(name=name, cluster=cluster, **answer, position=last, installations=installations)
    if server:
        await _complete_last(server, target, cluster, key, say)
        await logs.begin(target, backup, key)
    async with target.writing(f"{cluster}/{name}/{DESCRIPTION}") as file:
        await file.write(describe(backup, key))
    return backup


async def _complete_last(server: logs.Running, target: Target, cluster: str, key: bytes, say: Say) -> None:
    """Adds changes to the last backup. If that fails, the new one is good nevertheless."""
    try:
        last = await latest(target, cluster, key)
        if last.position:
            await logs.copy([server], target, last, key)
    except Unusable:
        pass  # there is none, or it can't be restored anyway
    except HostError as error:
        say(f"{error}. {error.means}")
