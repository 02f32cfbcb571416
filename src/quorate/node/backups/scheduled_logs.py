"""Copies the latest changes of the database into the folder of the latest backup (`stored_logs`).

A timer starts this program about every minute on the database's hosts. Only the node with the running database does
anything; in a Galera cluster, one of the nodes (`turns`). What the target has, it reads there, so after a failover
another node continues.

This is a program of its own, as a backup may take hours. It never has to wait for one, and no backup for it.

Arguments: the folder with the configuration and the keys; and a file for the result, which `quorate status` reads.
"""

from __future__ import annotations

import asyncio
import sys
import time

from quorate.node.backups import stored_logs, turns
from quorate.node.backups.schedule import Schedule, read, recorded

TARGET_TIMEOUT = 60
"""Seconds for an answer of the target. Then the next run tries again."""
TURN = 90
"""Seconds that each node of a Galera cluster leaves to the one before it."""


def main(folder: str, result: str) -> None:
    """Copies the changes if the database runs here, and no other host has copied them lately."""
    schedule, known = Schedule(folder, TARGET_TIMEOUT), read(result)
    turn = turns.turn(schedule)
    if turn is not None and not 0 <= time.time() - known.get("latest", 0) < turn * TURN:
        with recorded(result, known):
            known.pop("gap", None)
            try:
                known["latest"] = asyncio.run(copy(schedule, turn * TURN))
            except stored_logs.Gap as gap:
                known["gap"] = gap.name  # for `scheduled_backup`
                raise


async def copy(schedule: Schedule, age: float) -> float:
    """Copies all changes, and returns until when the target has them. 0: there is no backup yet."""
    if not (name := await schedule.archive.latest()):
        return 0
    source = await stored_logs.running(schedule.runner, schedule.socket)
    return (await stored_logs.copy(schedule.archive, [source], name, age)).time


if __name__ == "__main__":
    main(*sys.argv[1:])
