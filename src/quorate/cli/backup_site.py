"""What the commands of `backup` and `restore` share: options, the site with its key, and the database's hosts."""

import asyncio
import contextlib
import fcntl
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Annotated

import typer

from quorate.backup import catalogue, lost
from quorate.backup import logs as binary_logs
from quorate.backup.catalogue import Backup, Rows
from quorate.backup.targets import Target
from quorate.cli.site import Site
from quorate.credentials import age
from quorate.errors import HostError, InputError, Refused
from quorate.hosts import Hosts
from quorate.live import active_on, read
from quorate.services.database.mariadb import NAME, SOCKET

KEY = "backup-key"
SCRATCH, RESTORING, VERIFYING = (f"/var/lib/quorate/{name}" for name in ("scratch", "restoring", "verifying"))
"""Folders of second servers, on the database's hosts."""

WHERE = "Default: `backup` in the cluster file, else `backups/` in the state folder."
From = Annotated[str | None, typer.Option("--from", metavar="TARGET", help=f"Where the backups are. {WHERE}")]
To = Annotated[str | None, typer.Option("--to", metavar="TARGET", help=f"A folder, `ssh://...` or `s3://...`. {WHERE}")]
Name = Annotated[
    str | None, typer.Argument(help="A backup, as in `backup list`. Default: the latest.", metavar="BACKUP")
]
Yes = Annotated[bool, typer.Option("--yes", help="Don't ask.")]


def rows_in(rows: Rows) -> int:
    """The number of rows in all tables."""
    return sum(sum(tables.values()) for tables in rows.values())


def readable(size: int) -> str:
    """A size in bytes, for people."""
    return f"{size / 1024**3:.1f} GiB" if size >= 1024**3 else f"{size / 1024**2:.1f} MiB"


def open_site(file: Path) -> Site:
    """The site, with its database. Raises InputError."""
    site = Site.open(file)
    if site.cluster.services.database is None:
        raise InputError("this cluster has no database", where=str(file))
    return site


def key_of(site: Site) -> bytes:
    """The secret key. Raises InputError, Refused."""
    path = site.secrets.path(KEY)
    if not path.exists():
        todo = "The first `quorate backup` creates it. For existing backups, copy their key there."
        raise InputError("there is no key for backups yet", where=str(path), todo=todo)
    key = site.secrets.read(KEY)
    try:
        age.public(key)
    except ValueError:
        raise InputError("this key is misspelled", where=str(path), todo="Copy it again.") from None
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


def mention_lost(backups: Sequence[Backup]) -> None:
    """Names the backups of lost hosts whose data isn't in the latest backup."""
    if backups and (running := backups[-1].installations):
        for installation, last in lost.ends(backups, running).items():
            if installation not in running:
                print(
                    f"{lost.describe(last)} is the last backup of an earlier database. No later backup is known to "
                    f"have its data, so `keep` deletes none of its backups. `quorate restore --at latest` restores it."
                )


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
    """A host of the database, if possible one without the running server."""
    state = await read(hosts, site.design)
    reachable = [name for name in hosts_of(site) if state.nodes[name].reachable]
    if not reachable:
        raise HostError("none of the database's hosts can be reached", where=", ".join(hosts_of(site)))
    return min(reachable, key=lambda name: name == state.active[NAME])


@contextlib.contextmanager
def alone(
    site: Site, name: str = "backup.lock", otherwise: str = "another backup, verification or restore is running"
) -> Iterator[None]:
    """Only one command with this lock runs at a time. Raises Refused."""
    site.folder.mkdir(mode=0o700, exist_ok=True)
    with (site.folder / name).open("a") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            todo = "Wait until it ends. Then run this command again."
            raise Refused(otherwise, where=str(site.path), todo=todo) from None
        yield


async def running_servers(hosts: Hosts, site: Site) -> list[binary_logs.Running]:
    """The running server and its logs; in a Galera cluster, all that answer. Raises HostError if there is none.

    Asks the hosts of the database alone, as this runs every minute.
    """

    async def ask(name: str) -> binary_logs.Running | None:
        with contextlib.suppress(HostError):
            return await binary_logs.running(await hosts.host(name), SOCKET)
        return None

    if found := [each for each in await asyncio.gather(*map(ask, hosts_of(site))) if each]:
        return found
    return [await binary_logs.running(await hosts.host(await active_on(hosts, site.design, NAME)), SOCKET)]
