"""The routine work on a site's backups: make one, copy later changes, verify one, and clean up after a restore.

Each function is one command. It takes its lock, and records its result for `status` and `check`.
"""

import asyncio
from collections.abc import Callable, Mapping

from quorate.backup import attempts, catalogue, extras, logs, making, verified
from quorate.backup.catalogue import Backup, Rows, Unusable
from quorate.backup.opening import open_target
from quorate.backup.scratch import Scratch
from quorate.backup.site import (
    KEY,
    RESTORING,
    SCRATCH,
    VERIFYING,
    alone,
    beside,
    choose,
    hosts_of,
    key_of,
    running_servers,
    source_of,
)
from quorate.errors import HostError
from quorate.live import active_on
from quorate.progress import Progress, Say
from quorate.services.database.mariadb import NAME, SOCKET
from quorate.site import Site
from quorate.site.locks import locked


def make(site: Site, to: str | None, shown: Progress, new_key: Say) -> tuple[str, Backup]:
    """Backs up the database, the settings and the images. Returns the backup with its folder.

    The first backup creates the key, and calls `new_key` with its path.
    """

    async def work() -> Backup:
        async with site.hosts() as hosts:
            host = await hosts.host(await source_of(hosts, site))
            with shown.phase(f"Back up the database of {host.name}") as say:
                made = await making.make(host, SOCKET, target, site.cluster.name, key, say)
            await extras.save(site, hosts, host, target, made, key, shown)
            return made

    if site.secrets.create([KEY]):
        new_key(str(site.secrets.path(KEY)))
    target, key = open_target(site, to), key_of(site)
    with alone(site.enter()), attempts.recorded(site.folder):
        made = asyncio.run(work())
    return str(target.folder / made.path), made


def copy_changes(site: Site, to: str | None) -> tuple[str, float]:
    """Returns the folder of the latest backup, and the time until which it now has all changes."""

    async def work() -> tuple[str, float]:
        latest = await catalogue.latest(target, site.cluster.name, key)
        async with site.hosts() as hosts:
            copied = await logs.copy(await running_servers(hosts, site), target, latest, key)
        return str(target.folder / latest.path), copied.time

    target, key = open_target(site, to), key_of(site)
    with locked(site.enter(), "backup-logs.lock", "copy of the changes"):
        return asyncio.run(work())


def listing(site: Site, source: str | None) -> tuple[str, dict[str, Backup | Unusable]]:
    """The target's folder, and its backups as in `catalogue.read_all`."""
    target = open_target(site, source)
    return str(target.folder), asyncio.run(catalogue.read_all(target, site.cluster.name, key_of(site)))


def verify(site: Site, source: str | None, name: str | None, shown: Progress) -> tuple[Backup, Rows]:
    """Verifies a backup, by default the latest. Returns it with its tables. Raises Unusable if it is damaged."""

    async def work() -> Rows:
        async with site.hosts() as hosts:
            scratch = Scratch(await hosts.host(await beside(hosts, site)), SOCKET, VERIFYING)
            with shown.phase(f"Restore {chosen.name} into a temporary MariaDB on {scratch.host.name}, and check it"):
                return await scratch.verify(target, chosen, key)

    target, key = open_target(site, source), key_of(site)
    with verified.recorded(site.folder):
        chosen = asyncio.run(choose(site, target, name, key))
        with alone(site.enter()):
            return chosen, asyncio.run(work())


def clean(site: Site, confirm: Callable[[Mapping[str, int]], None]) -> tuple[int, list[tuple[str, str | HostError]]]:
    """Deletes the databases that restores have replaced, and each temporary MariaDB.

    `confirm` gets the sizes of these databases; its exception ends the command before any change. Returns their number,
    and each host with a deleted folder, or with its error.
    """

    async def replaced() -> tuple[str, dict[str, int]]:
        async with site.hosts() as hosts:
            node = await active_on(hosts, site.design, NAME)
            return node, await Scratch(await hosts.host(node), SOCKET, RESTORING).kept()

    async def delete() -> list[tuple[str, str | HostError]]:
        results: list[tuple[str, str | HostError]] = []
        async with site.hosts() as hosts:
            await Scratch(await hosts.host(node), SOCKET, RESTORING).discard(list(kept))
            for name in hosts_of(site):
                try:
                    for folder in (SCRATCH, RESTORING, VERIFYING):
                        if await Scratch(await hosts.host(name), SOCKET, folder).clear():
                            results.append((name, folder))
                except HostError as error:
                    results.append((name, error))
        return results

    with alone(site.enter()):
        node, kept = asyncio.run(replaced())
        confirm(kept)
        return len(kept), asyncio.run(delete())
