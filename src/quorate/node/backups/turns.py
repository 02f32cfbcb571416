"""Which server of a Galera cluster makes the scheduled backups.

The timers run on all hosts. Each host puts the healthy servers in the same order: the writer is the last one, as a
backup would slow its clients down. The first server does the work. The others look into the target from time to time,
and do what the servers before them haven't done, for whatever reason.

Two backups at the same time would be a waste. So each begins with a file that names its host, and then looks for such
files of the others. If two begin at once, both give up, and try again later. They never write into the same folder,
because each host uses seconds of its own for the names.
"""

from __future__ import annotations

import subprocess
import time

from quorate.node.backups import making, sql
from quorate.node.backups.archive import DESCRIPTION, began
from quorate.node.backups.schedule import Schedule
from quorate.node.galera import servers as galera_servers
from quorate.node.shared.errors import Failed

BEGUN = "begun.json"
LONGEST = 86400
"""Seconds after which systemd ends a backup."""


def turn(schedule: Schedule) -> int | None:
    """How many servers should work before this host's. None if its database isn't active.

    A server of a Galera cluster must also write binary logs, or no changes could be added to its backup. It begins to
    write them with its restart after `backup` was added to the cluster file.
    """
    if "galera" not in schedule.settings:
        return 0 if _answer(schedule, "SELECT 1") else None
    galera = schedule.settings["galera"]
    healthy = [host for host in reversed(galera["servers"]) if _is_healthy(schedule, host)]
    if galera["host"] not in healthy or _answer(schedule, "SELECT @@log_bin") != [["1"]]:
        return None
    writer = galera_servers.routed_to(galera["address"])
    return sorted(healthy, key=lambda host: host == writer).index(galera["host"])


async def begin(schedule: Schedule) -> str | None:
    """The name of a new backup. None if another host is making one."""
    if "galera" not in schedule.settings:
        return await making.free_name(schedule.archive)
    host, hosts = schedule.settings["galera"]["host"], list(schedule.settings["galera"]["servers"])
    name = await making.free_name(schedule.archive, hosts.index(host), len(hosts))
    await schedule.archive.write(name, BEGUN, {"name": name, "host": host})
    if await _others(schedule, host):
        await schedule.delete(name)
        return None
    return name


async def _others(schedule: Schedule, own: str) -> list[str]:
    """The other hosts that are making a backup. One that has failed since then doesn't count."""
    found, archive = [], schedule.archive
    for name in reversed(await archive.names()):
        texts = await archive.target.texts(archive.path(name), BEGUN, DESCRIPTION)
        if DESCRIPTION in texts or time.time() - began(name) > LONGEST:
            break
        host = archive.keys.opened(texts.get(BEGUN, b"")).get("host", own)
        if host != own and _is_healthy(schedule, host):
            found.append(host)
    return found


def _answer(schedule: Schedule, statement: str) -> list[list[str]]:
    """Empty if the database doesn't answer here."""
    try:
        return sql.ask(schedule.socket, statement, timeout=60)
    except (Failed, subprocess.TimeoutExpired):
        return []


def _is_healthy(schedule: Schedule, host: str) -> bool:
    place = schedule.settings["galera"]["servers"].get(host)
    return bool(place and galera_servers.galera_state(place).get("healthy"))
