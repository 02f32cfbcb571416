"""Copies the binary logs to the target, for `quorate backup logs` and for a schedule. Each continues the other's work.

The target has them in the folder of a backup: the changes from this backup until the next one, and a bit further. So
they are deleted together with the backup without which they are useless. `logs.json` lists the parts. It is written
after them, so a part that it doesn't list is incomplete, or superseded.

A log is known by its name and the time at which it was begun. Another MariaDB, or one that was set up again, uses the
same names.

In a Galera cluster each node has logs of its own, with the same changes. Marks tell where those of another one
continue (`marks`).
"""

from __future__ import annotations

import contextlib
import secrets
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from quorate.node.backups.archive import Archive, began
from quorate.node.backups.changes import INDEX, Log, Position, Segment, missing, plain, since
from quorate.node.backups.programs import STALLED, Request, Runner
from quorate.node.backups.signatures import Unusable
from quorate.node.backups.targets import PARTIAL
from quorate.node.shared.errors import Failed


class Gap(Failed):
    """MariaDB no longer has all changes after a backup. The target has them until `time`."""

    def __init__(self, name: str, time: float) -> None:
        super().__init__(f"the binary logs don't have all changes since backup {name}. The next backup helps")
        self.name, self.time = name, time


@dataclass(frozen=True)
class Running:
    """The logs of a running MariaDB."""

    runner: Runner
    folder: str
    logs: tuple[Log, ...]
    time: float
    """They have all commits until then."""
    has_marks: bool = False
    """Whether it belongs to a Galera cluster."""
    installations: tuple[int, ...] = ()
    """Its own, then those that were restored into it (`installations`)."""

    async def position(self, log: str, end: int) -> Position | None:
        """A place in one of these logs."""
        for number, each in enumerate(self.logs):
            if each.log == log:
                mark = await self._ask("mark", [*self.logs[:number], replace(each, end=end)]) if self.has_marks else ""
                return Position(log, each.created, end, mark)
        return None

    async def find(self, position: Position) -> Position | None:
        """The same place in these logs, if it is one of another node in the same Galera cluster."""
        found = await self._ask("find", self.logs, mark=position.mark) if self.has_marks and position.mark else None
        return Position(**found, mark=position.mark) if found else None

    def part(self, log: Log, start: int) -> Request:
        """The request to the program `logs` for a log from `start` on."""
        return {"do": "read", "folder": self.folder, "start": start, **asdict(log)}

    async def _ask(self, action: str, logs: Sequence[Log], **details: object) -> Any:
        known = [asdict(each) for each in logs]
        return await self.runner.ask("logs", {"do": action, "folder": self.folder, "logs": known, **details})


@dataclass(frozen=True)
class Copied:
    """The changes after a backup that are in the target."""

    parts: tuple[Segment, ...]
    time: float
    """All commits until then are in the backup and these parts."""
    position: Position | None = field(default=None, compare=False)
    """The backup's last commit. None if MariaDB wrote no logs, or if this side can't check the description."""

    @property
    def end(self) -> Position | None:
        """Where the changes end."""
        return self.parts[-1].position if self.parts else self.position


async def running(runner: Runner, socket: str) -> Running:
    """Reads which logs MariaDB has. There are none if it doesn't write any."""
    found = await runner.ask("logs", {"do": "list", "socket": socket})
    logs = tuple(Log(**each) for each in found["logs"])
    return Running(runner, found["folder"], logs, found["time"], found["has_marks"], tuple(found["installations"]))


async def enrol(runner: Runner, socket: str, restored: Sequence[int] = ()) -> tuple[int, ...]:
    """Stores the database's installation, and those whose data it has got. Returns all of them."""
    return tuple(await runner.ask("logs", {"do": "enrol", "socket": socket, "restored": restored}))


async def locate(sources: Sequence[Running], position: Position | None) -> tuple[Running, Position] | None:
    """A MariaDB that has all changes after a position, and where they begin there. None if there is none."""
    if position:
        for source in sources:
            if since(source.logs, position) is not None:
                return source, position
        for source in sources:
            if here := await source.find(position):
                return source, here
    return None


async def copied(archive: Archive, name: str) -> Copied:
    """Reads what the target has after a backup. Raises Unusable."""
    # Rclone deletes the old list before it renames the new one. If it stopped between, the new one is complete.
    for file in (INDEX, INDEX + PARTIAL, INDEX):
        with contextlib.suppress(FileNotFoundError, *([] if file == INDEX else [Unusable])):
            content = archive.opened(name, file, await archive.target.read(archive.path(name, file)))
            position = _place(content) or (await _without_changes(archive, name)).position
            return Copied(tuple(Segment(**each) for each in content["parts"]), content["time"], position)
    return await _without_changes(archive, name)


async def copy(archive: Archive, sources: Sequence[Running], name: str, age: float = 0) -> Copied:
    """Copies all changes after a backup that the target lacks. Raises Gap, Unusable.

    The first copy completes the backup before. So all moments between both can be restored from the target.

    A damaged list is replaced, so that new changes are safe. Then the damage is reported.

    Args:
        archive: has the backup.
        sources: all nodes of a Galera cluster have the same changes, unless one was set up later.
        name: the backup.
        age: do nothing if the target has all changes that are older, in seconds.
    """
    try:
        known = await copied(archive, name)
    except Unusable as error:
        await _add(archive, sources, name, await _without_changes(archive, name))
        means = "Quorate has copied these changes again, and replaced the list."
        todo = "Check the target's disk, and who can write to it."
        raise archive.keys.unusable(str(error), means=means, todo=todo) from None
    if 0 <= sources[0].time - known.time < age:
        return known
    if not known.parts:
        with contextlib.suppress(Gap):  # only moments before this backup are lost
            await complete_previous(archive, sources, name, known.time)
    return await _add(archive, sources, name, known)


async def complete_previous(archive: Archive, sources: Sequence[Running], name: str, until: float) -> None:
    """Adds the changes to the backup before this one, unless it has all `until` then. Raises Gap."""
    if previous := await archive.latest(before=name):
        try:
            known = await copied(archive, previous)
        except Unusable:
            known = await _without_changes(archive, previous)
        if known.end and known.time < until:
            await _add(archive, sources, previous, known)


async def write(archive: Archive, name: str, known: Copied) -> None:
    """Replaces the list of changes."""
    parts, position = [plain(each) for each in known.parts], known.position and plain(known.position)
    await archive.write(name, INDEX, {"backup": name, "position": position, "parts": parts, "time": known.time})


async def _add(archive: Archive, sources: Sequence[Running], name: str, known: Copied) -> Copied:
    source, last = await locate(sources, known.end) or (sources[0], None)
    if (
        found := missing(known.parts, last, source.logs, source.time, known.time if source.has_marks else None)
    ) is None:
        raise Gap(name, known.time)
    parts, spans = found
    for log, start, until in spans:
        file = f"{log.log}-{start}-{secrets.token_hex(4)}.age"
        stored = await archive.store(archive.path(name, file), source.runner, "logs", source.part(log, start), STALLED)
        end = await source.position(log.log, log.end)
        mark = end.mark if end else ""
        parts.append(Segment(file, log.log, log.created, start, log.end, stored["size"], stored["sha256"], until, mark))
        if log != spans[-1][0]:  # an interrupted run has done something, too
            await write(archive, name, Copied(tuple(parts), until, known.position))
    await write(archive, name, known := Copied(tuple(parts), source.time, known.position))
    return known


async def _without_changes(archive: Archive, name: str) -> Copied:
    try:
        content = await archive.description(name)
    except (FileNotFoundError, Unusable):
        return Copied((), began(name))
    return Copied((), content["time"], _place(content))


def _place(content: dict[str, Any]) -> Position | None:
    return Position(**content["position"]) if content.get("position") else None
