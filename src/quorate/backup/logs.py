"""The binary logs: all changes of the database, on its server and in the target.

The target has them in the folder of a backup: the changes from this backup until the next one, and a bit further. So
they are deleted together with the backup without which they are useless. `logs.json` lists the parts. It is written
last, so a part that it doesn't list is incomplete, or superseded.

With a schedule, the nodes copy the changes (`node/backups/scheduled_logs.py`), also those after a backup that an
operator has made. They continue only a list with a signature that they can check. So both sign it with the key of the
schedule.

A log is known by its name and the time at which it was begun. Another server, or one that was set up again, uses the
same names.

In a Galera cluster each server has logs of its own, with the same changes. Marks tell where those of another one
continue (`node/backups/marks.py`).
"""

import dataclasses
import hashlib
import secrets
from collections.abc import AsyncGenerator, Sequence
from dataclasses import dataclass
from typing import Any

from quorate import node
from quorate.backup.catalogue import Backup, moment
from quorate.backup.failures import explained
from quorate.backup.signed import ANOTHER, Unusable, seal, unseal
from quorate.backup.targets import IO_TIMEOUT, Target
from quorate.credentials import age
from quorate.errors import HostError
from quorate.hosts.ssh import Host
from quorate.hosts.streams import stream
from quorate.node.backups.changes import INDEX, Log, Position, Segment, missing, plain, since
from quorate.node.backups.rclone import PARTIAL

PROGRAM = node.program("backups/logs")
STALLED = 300.0
"""Seconds without data from the server."""


class Gap(HostError):
    """The server doesn't have all changes since the last copy."""


@dataclass(frozen=True)
class Running:
    """The logs of the running server."""

    host: Host
    folder: str
    logs: tuple[Log, ...]
    time: float
    """They have all commits until then."""
    has_marks: bool = False
    """Whether the server belongs to a Galera cluster."""
    installations: tuple[int, ...] = ()
    """Its own, then those that were restored into it (`node/backups/installations.py`)."""

    async def position(self, log: str, end: int) -> Position | None:
        """A place in one of these logs. Raises HostError."""
        for number, each in enumerate(self.logs):
            if each.log == log:
                before = [*self.logs[:number], dataclasses.replace(each, end=end)]
                mark = await self._ask("mark", before) if self.has_marks else ""
                return Position(log, each.created, end, mark)
        return None

    def since(self, position: Position) -> list[Log] | None:
        """The log with a position, and all later ones. None if the server doesn't have it."""
        return since(self.logs, position)

    async def find(self, position: Position) -> Position | None:
        """The same place in these logs, if it is one of another server in the same cluster. Raises HostError."""
        found = await self._ask("find", self.logs, mark=position.mark) if self.has_marks and position.mark else None
        return Position(**found, mark=position.mark) if found else None

    async def _ask(self, action: str, logs: Sequence[Log], **details: object) -> Any:
        known = [dataclasses.asdict(each) for each in logs]
        with explained(self.host):
            return await self.host.python(PROGRAM, {"do": action, "folder": self.folder, "logs": known, **details})


@dataclass(frozen=True)
class Copied:
    """The changes after a backup that are in the target."""

    parts: tuple[Segment, ...]
    time: float
    """All commits until then are in the backup and these parts."""

    def end(self, backup: Backup) -> Position | None:
        """Where the changes after this backup end. None if its server wrote no logs."""
        return self.parts[-1].position if self.parts else backup.position


async def running(host: Host, socket: str) -> Running:
    """Reads which logs the server has. There are none if it doesn't write any."""
    with explained(host):
        found = await host.python(PROGRAM, {"do": "list", "socket": socket})
    logs = tuple(Log(**each) for each in found["logs"])
    return Running(host, found["folder"], logs, found["time"], found["has_marks"], tuple(found["installations"]))


async def enrol(host: Host, socket: str, restored: Sequence[int] = ()) -> tuple[int, ...]:
    """Stores the server's installation, and those whose data it has got. Returns all of them. Raises HostError."""
    with explained(host):
        return tuple(await host.python(PROGRAM, {"do": "enrol", "socket": socket, "restored": restored}))


async def locate(servers: Sequence[Running], position: Position | None) -> tuple[Running, Position] | None:
    """A server that has all changes after a position, and where they begin there. None if there is none.

    Raises HostError.
    """
    if position:
        for server in servers:
            if server.since(position) is not None:
                return server, position
        for server in servers:
            if here := await server.find(position):
                return server, here
    return None


async def begin(target: Target, backup: Backup, key: bytes) -> None:
    """Writes an empty list for a new backup, which also tells the nodes where its changes begin."""
    await _write(target, backup, Copied((), backup.time), key)


async def copied(target: Target, backup: Backup, key: bytes) -> Copied:
    """Reads what the target has. Raises Unusable."""
    path = f"{backup.path}/{INDEX}"
    where = str(target.folder / path)
    # Rclone deletes the old list before it renames the new one. If it stopped between, the new one is complete.
    for name in (path, path + PARTIAL, path):
        try:
            content = unseal(await target.read(name), key, where, by_schedule=True)
        except FileNotFoundError:
            continue
        except Unusable:
            if name == path:
                raise
            continue
        if content.get("backup", backup.name) != backup.name:
            raise Unusable("this list of changes belongs to another backup", where=where, todo=ANOTHER)
        return Copied(tuple(Segment(**each) for each in content["parts"]), content["time"])
    return Copied((), backup.time)


async def copy(servers: Sequence[Running], target: Target, backup: Backup, key: bytes) -> Copied:
    """Copies all changes after a backup that the target doesn't have yet. Raises Gap, HostError, Unusable.

    All servers of a Galera cluster have the same changes, unless one was set up later.
    """
    before = await copied(target, backup, key)
    server, last = await locate(servers, before.end(backup)) or (servers[0], None)
    known = before.time if server.has_marks else None
    if (found := missing(before.parts, last, server.logs, server.time, known)) is None:
        raise Gap(
            f"the changes since {moment(before.time)} are missing in the binary logs",
            where=", ".join(each.host.name for each in servers),
            means="They can't be restored to any second.",
            todo="Run `quorate backup`. Later changes follow that backup.",
        )
    parts, spans = found
    for log, start, until in spans:
        name = f"{log.log}-{start}-{secrets.token_hex(4)}.age"
        size, hash_ = 0, hashlib.sha256()
        async with target.writing(f"{backup.path}/{name}") as file:
            async for piece in read(server, log, start, key):
                await file.write(piece)
                hash_.update(piece)
                size += len(piece)
        end = await server.position(log.log, log.end)
        mark = end.mark if end else ""
        parts.append(Segment(name, log.log, log.created, start, log.end, size, hash_.hexdigest(), until, mark))
    copied_ = Copied(tuple(parts), server.time)
    await _write(target, backup, copied_, key)
    return copied_


async def _write(target: Target, backup: Backup, copied: Copied, key: bytes) -> None:
    parts, position = [plain(each) for each in copied.parts], backup.position and plain(backup.position)
    content = {"backup": backup.name, "position": position, "parts": parts, "time": copied.time}
    async with target.writing(f"{backup.path}/{INDEX}") as file:
        await file.write(seal(content, key, for_schedule=True))


async def read(server: Running, log: Log, start: int, key: bytes) -> AsyncGenerator[bytes, None]:
    """A log from `start` on, compressed and encrypted. Raises HostError."""
    request = {"do": "read", "folder": server.folder, "key": age.public(key), "patience": IO_TIMEOUT * 1.5}
    size, hash_ = 0, hashlib.sha256()
    async with stream(server.host, PROGRAM, {**request, **dataclasses.asdict(log), "start": start}, STALLED) as source:
        while piece := await source.read():
            hash_.update(piece)
            size += len(piece)
            yield piece
        with explained(server.host):
            answer = await source.finish()
    if (answer["size"], answer["sha256"]) != (size, hash_.hexdigest()):
        raise HostError(
            f"{log.log} was damaged in transfer", where=server.host.name, todo="Run the same command again."
        )
