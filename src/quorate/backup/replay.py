"""Repeats the changes after a backup in a temporary MariaDB, until a moment between two backups.

They come from the running MariaDB, which has all of them. Where it has deleted them, or is lost itself, they come from
the target. In a Galera cluster they come from any server that has them.
"""

import contextlib
from collections.abc import AsyncGenerator, Callable, Sequence
from dataclasses import dataclass

from quorate.backup import catalogue, logs, lost
from quorate.backup.catalogue import Backup, moment
from quorate.backup.failures import OverSsh
from quorate.backup.scratch import Scratch
from quorate.backup.signed import Unusable
from quorate.backup.targets import Target
from quorate.credentials import age
from quorate.credentials.handover import Handover
from quorate.errors import HostError
from quorate.node.backups.archive import checked, sealed
from quorate.node.backups.changes import Log, Position, Segment, since, spans
from quorate.node.backups.programs import STALLED
from quorate.node.backups.stored_logs import Running, locate
from quorate.progress import Progress, Say

LONGEST = 3600.0
"""Seconds for the changes of one log."""


@dataclass(frozen=True)
class Step:
    """A part of a log."""

    log: str
    read: Callable[[], AsyncGenerator[bytes, None]]
    """Its content, compressed and encrypted. Raises an error at the end if it is damaged."""


async def last(target: Target, cluster: str, key: bytes, servers: Sequence[Running]) -> tuple[Backup, float]:
    """The end of a lost server: its latest backup, and the moment until which the target has all changes.

    Later backups are of the server that runs now, which was set up in its place. Raises Unusable.
    """
    found = await catalogue.read_all(target, cluster, key)
    backup = lost.choose(found, servers[0].installations, str(target.folder))
    return backup, (await logs.copied(target, backup, key)).time


async def steps(target: Target, backup: Backup, key: bytes, servers: Sequence[Running], until: float) -> list[Step]:
    """All changes between a backup and a moment, in order. Raises Unusable if some are missing."""
    if (position := backup.position) is None:
        raise Unusable(
            "the database wrote no binary logs at the time of this backup",
            where=str(target.folder / backup.path),
            means="Only the moment of the backup itself can be restored.",
            todo=f"Leave out `--at` and name the backup: `quorate restore {backup.name}`.",
        )
    if (rest := _rest(servers, position, key, until)) is not None:
        return rest
    found, known = [], await logs.copied(target, backup, key)
    for part in known.parts:
        found.append(_of_target(target, backup, part))
        if part.time >= until:
            return found
        if (rest := _rest(servers, part.position, key, until)) is not None:
            return found + rest
    if known.time >= until:
        return found
    if there := await locate(servers, known.end):  # another server has copied the last changes
        return found + (_rest([there[0]], there[1], key, until) or [])
    raise Unusable(
        f"the changes after {moment(known.time)} are missing",
        where=str(target.folder / backup.path),
        means="The database no longer has them, and they weren't copied in time.",
        todo=f"Restore this moment: `--at {moment(known.time)[:19].replace(' ', 'T')}Z`.",
    )


def _rest(servers: Sequence[Running], position: Position, key: bytes, until: float) -> list[Step] | None:
    """All changes from a position on, from the server that wrote this log. None if it no longer has them.

    A new log of a Galera cluster's server may begin with older changes, see `spans`.
    """
    for server in servers:
        if (found := since(server.logs, position)) is not None:
            missing = [each for each in spans(position, found, 0) if server.has_marks or each[0].created < until]
            return [_of_server(server, log, start, key) for log, start, _ in missing]
    return None


async def restore(
    scratch: Scratch,
    target: Target,
    backup: Backup,
    key: bytes,
    progress: Progress,
    servers: Sequence[Running] = (),
    until: float | None = None,
) -> None:
    """Restores a backup into a temporary MariaDB, and the changes until a moment. Raises HostError, Unusable."""
    changes = await steps(target, backup, key, servers, until) if until else []
    with progress.phase(f"Restore {backup.name} into a temporary MariaDB on {scratch.host.name}"):
        await scratch.fill(target, backup, key)
    if until:
        with progress.phase("Repeat the changes after it") as say:
            await replay(scratch, changes, key, until, say)


async def replay(scratch: Scratch, changes: list[Step], key: bytes, until: float, say: Say) -> None:
    """Repeats changes that began before a moment. After a failure, deletes the server. Raises HostError, Unusable."""
    try:
        await _replay(scratch, changes, key, until, say)
    except BaseException:
        with contextlib.suppress(HostError):
            await scratch.clear()
        raise


async def _replay(scratch: Scratch, changes: list[Step], key: bytes, until: float, say: Say) -> None:
    own = age.new()
    request = {**scratch.request("replay"), "key": own.decode(), "until": until}
    async with OverSsh(scratch.host).stream("replay", request, LONGEST) as running:
        for number, step in enumerate(changes, 1):
            if len(changes) > 1:
                say(f"{step.log}, {number} of {len(changes)}")
            await running.write(f"{step.log}\n".encode())
            file = Handover(key, own)
            async with contextlib.aclosing(step.read()) as pieces:
                async for encrypted in pieces:
                    piece = file.convert(encrypted)
                    if piece and not await running.write(b"%d\n%s" % (len(piece), piece)):
                        break
            # Only now the part is used: all of it has arrived, and its checksum is right.
            if not await running.write(b"0\n"):
                break
        await running.write(b"\n")
        await running.finish()


def _of_server(server: Running, log: Log, start: int, key: bytes) -> Step:
    request = sealed(server.part(log, start), age.recipient(key))
    return Step(log.log, lambda: server.runner.output("logs", request, STALLED, {}))


def _of_target(target: Target, backup: Backup, part: Segment) -> Step:
    path = f"{backup.path}/{part.name}"
    damaged = Unusable(
        "this part of the changes is damaged or missing",
        where=str(target.folder / path),
        means="Nothing was restored.",
        todo=f"Restore an earlier moment, before {part.log}.",
    )
    return Step(part.log, lambda: checked(target, path, part.sha256, damaged))
