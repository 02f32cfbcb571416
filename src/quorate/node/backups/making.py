"""Makes a backup of the running database, for `quorate backup` and for a schedule."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence

from quorate.node.backups import stored_logs
from quorate.node.backups.archive import DATA, DESCRIPTION, Archive, Say, new_name
from quorate.node.backups.changes import plain
from quorate.node.backups.programs import Runner

SOURCE_TIMEOUT = 3600.0
"""Seconds without data from the database. It may wait for a long statement, or count rows."""


async def free_name(archive: Archive, own: int = 0, of: int = 1) -> str:
    """The name of a new backup. Of several hosts, each uses its `own` seconds.

    A small backup takes less than the second in its name, and must not be replaced by the next one.
    """
    taken = await archive.target.names(archive.cluster)
    while (now := int(time.time())) % of != own or new_name(now) in taken:  # noqa: ASYNC110  waits for the clock
        await asyncio.sleep(0.1)
    return new_name(now)


async def make(
    archive: Archive, runner: Runner, socket: str, name: str, more_keys: Sequence[str] = (), say: Say | None = None
) -> None:
    """Stores the data, then an empty list of changes, then the description. `more_keys` can decrypt the data, too.

    The list tells hosts where the changes begin, also if they can't check the description.
    """
    installations = await stored_logs.enrol(runner, socket)
    request = {"socket": socket, "more_keys": more_keys}
    answer = await archive.store(archive.path(name, DATA), runner, "backup", request, SOURCE_TIMEOUT, say)
    position = None
    if answer["position"]:
        position = await (await stored_logs.running(runner, socket)).position(*answer["position"])
        await stored_logs.write(archive, name, stored_logs.Copied((), answer["time"], position))
    about = {"name": name, "cluster": archive.cluster, "installations": installations}
    await archive.write(name, DESCRIPTION, {**about, **answer, "position": position and plain(position)})
