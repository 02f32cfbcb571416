"""Copies the latest changes of the database into the folder of the latest backup, as `quorate backup logs` does.

A timer starts this program about every minute on the database's hosts. Only the node with the running database does
anything; in a Galera cluster, one of the nodes (`turns`). What the target has, it reads there, so after a failover
another node continues.

After a new backup, the one before is completed first. So all moments between both can be restored from the target.

This is a program of its own, as a backup may take hours. It never has to wait for one, and no backup for it.

Arguments: the folder with the configuration and the keys; and a file for the result, which `quorate status` reads.
"""

from __future__ import annotations

import dataclasses
import secrets
import sys
import time
from dataclasses import dataclass

from quorate.node.backups import logs, marks, turns
from quorate.node.backups.changes import INDEX, Log, Position, Segment, missing, plain, since
from quorate.node.backups.rclone import PARTIAL
from quorate.node.backups.schedule import DESCRIPTION, Schedule, moment, read, recorded
from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterator
    from typing import Any


TARGET_TIMEOUT = 60
"""Seconds for an answer of the target. Then the next run tries again."""
TURN = 90
"""Seconds that each server of a Galera cluster leaves to the one before it."""


@dataclass(frozen=True)
class Backup:
    """A complete backup, and the changes after it that the target has."""

    name: str
    position: Position | None
    parts: tuple[Segment, ...]
    time: float = 0
    """With the changes, it has all commits until then."""

    @property
    def last(self) -> Position | None:
        """Where it ends, with the changes."""
        return self.parts[-1].position if self.parts else self.position


class Gap(Failed):
    """The server no longer has all changes after a backup."""

    def __init__(self, name: str) -> None:
        super().__init__(f"the binary logs don't have all changes since backup {name}. The next backup helps")
        self.name = name


def main(folder: str, result: str) -> None:
    """Copies the changes if the database runs here, and no other host has copied them lately."""
    schedule, known = Schedule(folder, TARGET_TIMEOUT), read(result)
    turn = turns.turn(schedule)
    if turn is not None and not 0 <= time.time() - known.get("latest", 0) < turn * TURN:
        with recorded(result, known):
            known.pop("gap", None)
            try:
                known["latest"] = copy(schedule, turn * TURN)
            except Gap as gap:
                known["gap"] = gap.name  # for `scheduled_backup`
                raise


def copy(schedule: Schedule, age: float = 0) -> float:
    """Copies all changes, and returns until when the target has them. 0: there is no backup yet.

    Does nothing if the target has all changes that are older than `age`, in seconds.
    """
    found = complete(schedule)
    latest = next(found, None)
    if latest is None:
        return 0
    if 0 <= time.time() - latest.time < age:
        return latest.time
    server = logs.list_(schedule.socket)
    if not latest.parts and (previous := next(found, None)):
        add(schedule, previous, server)  # if changes are missing, only moments before the latest backup are lost
    if not add(schedule, latest, server):
        raise Gap(latest.name)
    return float(server["time"])


def complete(schedule: Schedule) -> Iterator[Backup]:
    """All complete backups, the latest first."""
    for name in reversed(schedule.names()):
        texts = schedule.texts(name, DESCRIPTION, INDEX, INDEX + PARTIAL)
        if DESCRIPTION in texts:
            yield opened(schedule, name, texts)


def opened(schedule: Schedule, name: str, texts: dict[str, bytes]) -> Backup:
    """A backup from its signed descriptions. An operator's backup has only a list of changes that a node can check."""
    # Rclone deletes the old list before it renames the new one. If it stopped between, the new one is complete.
    for file in (INDEX, INDEX + PARTIAL):
        content = schedule.opened(texts.get(file, b""))
        if content.get("backup") == name:
            parts = tuple(Segment(**each) for each in content["parts"])
            return Backup(name, place(content), parts, content["time"])
    content = schedule.opened(texts[DESCRIPTION])
    return Backup(name, place(content) if content.get("name") == name else None, ())


def place(content: dict[str, Any]) -> Position | None:
    """The last commit of a backup, if its description has one."""
    return Position(**content["position"]) if content.get("position") else None


def add(schedule: Schedule, backup: Backup, server: dict[str, Any]) -> bool:
    """Adds all changes to a backup. False if the server no longer has them."""
    known = [Log(**each) for each in server["logs"]]
    last = backup.last
    if last and last.mark and since(known, last) is None:  # another server has copied the last changes
        here = marks.find(server["folder"], server["logs"], last.mark)
        last = Position(**here) if here else None
    until_then = max(backup.time, moment(backup.name)) if server["has_marks"] else None
    found = missing(backup.parts, last, known, server["time"], until_then)
    if found is None:
        return False
    parts, spans = found
    for log, start, until in spans:
        name = f"{log.log}-{start}-{secrets.token_hex(4)}.age"
        request = {"do": "read", "folder": server["folder"], "start": start, **dataclasses.asdict(log)}
        answer = schedule.store(schedule.at(backup.name, name), logs.__name__, request)
        until_here = server["logs"][: known.index(log) + 1] if server["has_marks"] else []
        mark = marks.mark(server["folder"], until_here)
        parts.append(Segment(name, log.log, log.created, start, log.end, answer["size"], answer["sha256"], until, mark))
        if log.log != spans[-1][0].log:
            write(schedule, backup, parts, until)  # an interrupted run has done something, too
    write(schedule, backup, parts, server["time"])
    return True


def write(schedule: Schedule, backup: Backup, parts: list[Segment], until: float) -> None:
    """Replaces the list of changes."""
    content = {"backup": backup.name, "position": backup.position and plain(backup.position), "time": until}
    schedule.write(schedule.at(backup.name, INDEX), {**content, "parts": [plain(each) for each in parts]})


if __name__ == "__main__":
    main(*sys.argv[1:])
