"""What backups need of a site: its key, its backups, and the database's hosts."""

import asyncio
import contextlib
from pathlib import Path

from quorate.backup import catalogue
from quorate.backup import logs as binary_logs
from quorate.backup.catalogue import Backup
from quorate.backup.targets import Target
from quorate.credentials import derived
from quorate.errors import HostError, InputError
from quorate.hosts import Hosts
from quorate.live import active_on, read
from quorate.node.backups.stored_logs import Running
from quorate.services.database.mariadb import NAME, SOCKET
from quorate.site import Site
from quorate.site.locks import locked

KEY = "backup-key"
SCRATCH, RESTORING, VERIFYING = (f"/var/lib/quorate/{name}" for name in ("scratch", "restoring", "verifying"))
"""The folders for a temporary MariaDB, on the database's hosts."""


def open_site(file: Path) -> Site:
    """The site, with its database. Raises InputError."""
    site = Site.open(file)
    if site.cluster.services.database is None:
        raise InputError("this cluster has no database", where=str(file))
    return site


def key_of(site: Site) -> bytes:
    """The secret keys, one in each line. The first is in use. Raises InputError, Refused."""
    path = site.secrets.path(KEY)
    if not path.exists():
        todo = "The first `quorate backup` creates it. For existing backups, copy their key there."
        raise InputError("there is no key for backups yet", where=str(path), todo=todo)
    key = derived.all_values(site.secrets, KEY)
    try:
        derived.public_keys(key)
    except ValueError:
        what = "this key, or an earlier one beside it, is misspelled" if b"\n" in key else "this key is misspelled"
        raise InputError(what, where=str(path), todo="Copy it again.") from None
    return key


async def choose(site: Site, target: Target, name: str | None, key: bytes, until: float | None = None) -> Backup:
    """The backup with this name, else the latest one, or the latest before a moment. Raises InputError, Unusable."""
    if name is None and until:
        return await catalogue.before(target, site.cluster.name, key, until)
    if name is None:
        return await catalogue.latest(target, site.cluster.name, key)
    found = await catalogue.read(target, site.cluster.name, Path(name).name, key)
    if until and found.time > until:
        todo = "Leave out the name. Then the right backup is chosen."
        raise InputError(f"backup {found.name} is newer: it has the data of {found.moment}", where="--at", todo=todo)
    return found


def hosts_of(site: Site) -> tuple[str, ...]:
    """The hosts of the database."""
    return site.design.services[NAME].hosts


async def source_of(hosts: Hosts, site: Site) -> str:
    """The host whose database to back up. In a Galera cluster, if possible one that executes no statements."""
    if site.design.services[NAME].servers:
        state = await read(hosts, site.design)
        for name, server in state.servers.items():
            if server.healthy and name != state.active[NAME]:
                return name
    return await active_on(hosts, site.design, NAME)


async def beside(hosts: Hosts, site: Site) -> str:
    """A host of the database, if possible one without the running MariaDB."""
    state = await read(hosts, site.design)
    reachable = [name for name in hosts_of(site) if state.nodes[name].reachable]
    if not reachable:
        raise HostError("none of the database's hosts can be reached", where=", ".join(hosts_of(site)))
    return min(reachable, key=lambda name: name == state.active[NAME])


def alone(site: Site) -> contextlib.AbstractContextManager[None]:
    """Only one command with this lock runs at a time. Raises Refused."""
    return locked(site, "backup.lock", "backup, verification or restore")


async def running_servers(hosts: Hosts, site: Site) -> list[Running]:
    """The running MariaDB and its logs; in a Galera cluster, all that answer. Raises HostError if there is none.

    Asks the hosts of the database alone, as this runs every minute.
    """

    async def ask(name: str) -> Running | None:
        with contextlib.suppress(HostError):
            return await binary_logs.running(await hosts.host(name), SOCKET)
        return None

    if found := [each for each in await asyncio.gather(*map(ask, hosts_of(site))) if each]:
        return found
    return [await binary_logs.running(await hosts.host(await active_on(hosts, site.design, NAME)), SOCKET)]
