"""The routine work on a site's backups: make one, copy later changes, verify one, and clean up after a restore."""

from quorate.backup import catalogue, extras, making
from quorate.backup import logs as binary_logs
from quorate.backup.catalogue import Backup, Rows
from quorate.backup.scratch import Scratch
from quorate.backup.site import RESTORING, SCRATCH, VERIFYING, beside, hosts_of, running_servers, source_of
from quorate.backup.targets import Target
from quorate.errors import HostError
from quorate.live import active_on
from quorate.progress import Progress
from quorate.services.database.mariadb import NAME, SOCKET
from quorate.site import Site


async def make(site: Site, target: Target, key: bytes, shown: Progress) -> Backup:
    """Backs up the database, the settings and the images."""
    async with site.hosts() as hosts:
        host = await hosts.host(await source_of(hosts, site))
        with shown.phase(f"Back up the database of {host.name}") as say:
            made = await making.make(host, SOCKET, target, site.cluster.name, key, say)
        await extras.save(site, hosts, host, target, made, key, shown)
        return made


async def copy_changes(site: Site, target: Target, key: bytes) -> tuple[Backup, float]:
    """Returns the latest backup, and the time until which its folder now has all changes."""
    latest = await catalogue.latest(target, site.cluster.name, key)
    async with site.hosts() as hosts:
        return latest, (await binary_logs.copy(await running_servers(hosts, site), target, latest, key)).time


async def examine(site: Site, target: Target, chosen: Backup, key: bytes, shown: Progress) -> tuple[Rows, list[str]]:
    """Restores a backup into a second server. Returns its tables, and their faults."""
    async with site.hosts() as hosts:
        scratch = Scratch(await hosts.host(await beside(hosts, site)), SOCKET, VERIFYING)
        with shown.phase(f"Restore {chosen.name} into a second server on {scratch.host.name}"):
            await scratch.fill(target, chosen, key)
        try:
            with shown.phase("Check all tables"):
                return await scratch.check(chosen)
        finally:
            await scratch.clear()


async def replaced(site: Site) -> tuple[str, dict[str, int]]:
    """The active node, and the sizes of the databases that restores have replaced."""
    async with site.hosts() as hosts:
        node = await active_on(hosts, site.design, NAME)
        return node, await Scratch(await hosts.host(node), SOCKET, RESTORING).kept()


async def clean(site: Site, node: str, names: list[str]) -> list[tuple[str, str | HostError]]:
    """Deletes these databases, and all second servers. Returns each host with a deleted folder, or with its error."""
    results: list[tuple[str, str | HostError]] = []
    async with site.hosts() as hosts:
        await Scratch(await hosts.host(node), SOCKET, RESTORING).discard(names)
        for name in hosts_of(site):
            try:
                for folder in (SCRATCH, RESTORING, VERIFYING):
                    if await Scratch(await hosts.host(name), SOCKET, folder).clear():
                        results.append((name, folder))
            except HostError as error:
                results.append((name, error))
    return results
