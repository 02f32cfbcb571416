"""`quorate restore`: replace databases or single tables by those of a backup, or look at its data."""

import asyncio
import contextlib
import dataclasses
import enum
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Annotated

import typer
from rich.console import Console
from rich.table import Table

from quorate.backup import catalogue, logs, lost, replay, selection
from quorate.backup.catalogue import Backup, Unusable
from quorate.backup.logs import Running
from quorate.backup.scratch import Comparison, Scratch
from quorate.backup.selection import Selection
from quorate.backup.targets import Target
from quorate.cli import backup_extras, moment, restore_cloud
from quorate.cli.backup_site import (
    RESTORING,
    SCRATCH,
    From,
    Name,
    Yes,
    alone,
    beside,
    choose,
    key_of,
    mention_lost,
    open_site,
    running_servers,
)
from quorate.cli.backup_target import open_target
from quorate.cli.converge import only_one
from quorate.cli.progress import progress
from quorate.cli.restore_cloud import Prospect
from quorate.cli.site import DEFAULT_FILE, ClusterFile, Site
from quorate.errors import HostError, InputError, QuorateError, Refused
from quorate.hosts import Hosts
from quorate.live import active_on
from quorate.reconcile import credentials, restored_accounts
from quorate.services.database.mariadb import NAME, SOCKET

LATEST = "latest"
"""The value of `--at` for everything that was copied from lost hosts."""
MOST_SHOWN = 20


class Into(enum.StrEnum):
    """Where a backup can be restored, apart from the running database."""

    SCRATCH = "scratch"


def register(commands: typer.Typer) -> None:
    """Adds the command."""
    commands.command()(restore)


def restore(
    name: Name = None,
    databases: Annotated[
        list[str] | None,
        typer.Option("--database", metavar="NAME", help="Restore only this database. Can be repeated. Default: all."),
    ] = None,
    tables: Annotated[
        list[str] | None,
        typer.Option("--table", metavar="DATABASE.TABLE", help="Restore only this table. Can be repeated."),
    ] = None,
    into: Annotated[
        Into | None, typer.Option("--into", help="Restore into a second server instead, for inspection.")
    ] = None,
    at: Annotated[
        str | None,
        typer.Option(
            "--at",
            metavar="TIME",
            help="Restore this second, not the time of a backup: 2027-02-01T03:00Z. After the loss of all hosts, "
            f"`{LATEST}` restores everything that was copied from them.",
        ),
    ] = None,
    yes: Yes = False,
    file: ClusterFile = DEFAULT_FILE,
    source: From = None,
) -> None:
    """Replace databases by those of a backup. The replaced ones are kept until `quorate backup clean`.

    Shows what will be replaced, and asks before it changes anything. The
    database keeps running. An interrupted restore can be repeated.
    """
    until = moment.parse(at, datetime.now(UTC)) if at and at != LATEST else None
    wanted = selection.parse(tables or ())
    if databases and tables:
        raise InputError("a restore replaces either databases or tables", todo="Leave out `--database` or `--table`.")
    if into and (databases or tables):
        todo = f"Leave out `--{'database' if databases else 'table'}`."
        raise InputError("a second server always has all databases", where="--into", todo=todo)
    site = open_site(file)
    target, key = open_target(site, source), key_of(site)
    end: float | None
    if at == LATEST:
        site.enter()
        chosen, end = asyncio.run(_last(site, target, name, key))
        print(f"Restore everything until {catalogue.moment(end)}: backup {chosen.name}, and the changes after it")
    else:
        end = until.timestamp() if until else None
        chosen = asyncio.run(choose(site, target, name, key, end))
        if until:
            print(f"Restore {moment.describe(until)}: backup {chosen.name}, and the changes after it")
        elif name is None:
            asyncio.run(_mention_changes(target, chosen, key))
        site.enter()
    restoring = _Restoring(site, target, key, chosen, end)
    with alone(site):
        if into:
            asyncio.run(restoring.inspect())
            return
        with only_one(site):
            restoring.replace(databases or (), wanted, yes)


async def _mention_changes(target: Target, chosen: Backup, key: bytes) -> None:
    """After the loss of all hosts, an operator may not know that the backup alone lacks later changes."""
    with contextlib.suppress(Unusable):
        if (copied := await logs.copied(target, chosen, key)).parts:
            print(f"Later changes aren't restored. They were copied until {catalogue.moment(copied.time)}: see `--at`.")
    mention_lost(await _usable(target, chosen.cluster, key))


async def _usable(target: Target, cluster: str, key: bytes) -> list[Backup]:
    return [each for each in (await catalogue.read_all(target, cluster, key)).values() if isinstance(each, Backup)]


async def _last(site: Site, target: Target, name: str | None, key: bytes) -> tuple[Backup, float]:
    if name:
        chosen = await choose(site, target, name, key)
        return chosen, (await logs.copied(target, chosen, key)).time
    async with site.hosts() as hosts:
        return await replay.last(target, site.cluster.name, key, await running_servers(hosts, site))


@dataclass(frozen=True)
class _Restoring:
    """A restore of one backup."""

    site: Site
    target: Target
    key: bytes
    chosen: Backup
    until: float | None
    """With all changes that began before this moment, in seconds since 1970. None: exactly the backup."""

    async def inspect(self) -> None:
        """Leaves the second server running."""
        async with self.site.hosts() as hosts:
            scratch = Scratch(await hosts.host(await beside(hosts, self.site)), SOCKET, SCRATCH)
            await self._fill(hosts, scratch)
        print(
            f"On {scratch.host.name}, as root: mariadb --socket={scratch.socket}\n"
            "`quorate backup clean` deletes this server. The next `--into scratch` replaces it."
        )

    def replace(self, databases: Sequence[str], tables: Sequence[tuple[str, str]], yes: bool) -> None:
        """Shows what differs, asks, and replaces these databases or tables; all databases if there are none."""
        node, found = asyncio.run(self._prepare())
        chosen = dataclasses.replace(self.chosen, time=self.until or self.chosen.time)
        try:
            if tables:
                selected = selection.of_tables(found, tables, chosen)
                _show_tables(chosen, found, tables)
            else:
                selected = selection.of_databases(found, databases, chosen)
                _show(chosen, found, selected.databases)
            asyncio.run(self._foresee(node, found, selected)).show()
            if not yes:
                typer.confirm(f"Replace these {'tables' if tables else 'databases'}?", abort=True)
            asyncio.run(self._copy_changes())
            restored = restore_cloud.restored_tables(found, selected)
            prospect = asyncio.run(self._foresee(node, found, selected))  # again, after the question
            kept = asyncio.run(self._exchange(node, selected, prospect, credentials.TABLE in restored))
        finally:
            asyncio.run(self._clear(node))
        print(f"Restored: {selected}, as of {chosen.moment}.")
        for old in kept.values():
            print(f"  The replaced data is kept as {old}")
        if kept:
            print("`quorate backup clean` deletes it.")
        if not tables and {*selected.databases} == found.backup.keys():
            asyncio.run(self._note_origin(node))
        if not asyncio.run(self._copy_changes()):
            print("Later changes can't be restored until the next backup. Run `quorate backup`.")
        if restored_accounts.TABLE in selected and (before := kept.get(restored_accounts.TABLE[0])):
            asyncio.run(self._restart_services(node, before))
        failures = asyncio.run(restore_cloud.reconcile(self.site, restored, prospect))
        if backup_extras.IMAGE_TABLE in selected:
            backup_extras.restore_images(self.site, self.target, self.key)
        if prospect.differences:
            print(f"Differences that remain: {len(prospect.differences)}. `quorate status` lists them.")
        if failures:
            raise HostError(
                "\n".join(f"{each.where}: {each.what}" for each in failures),
                where="after the restore",
                means="The databases are restored, but the cloud doesn't agree with them yet.",
                todo="Solve the problem, then run the same command again.",
            )

    async def _fill(self, hosts: Hosts, scratch: Scratch) -> None:
        """Restores the backup, and the changes after it, into a second server."""
        servers: list[Running] = []
        if self.until:
            with contextlib.suppress(HostError):  # the target may have all changes
                servers = await running_servers(hosts, self.site)
        await replay.restore(scratch, self.target, self.chosen, self.key, progress(), servers, self.until)

    async def _prepare(self) -> tuple[str, Comparison]:
        async with self.site.hosts() as hosts:
            scratch = Scratch(await hosts.host(await active_on(hosts, self.site.design, NAME)), SOCKET, RESTORING)
            await self._fill(hosts, scratch)
            with progress().phase("Compare it with the data in use"):
                return scratch.host.name, await scratch.compare()

    async def _foresee(self, node: str, found: Comparison, selected: Selection) -> Prospect:
        async with self.site.hosts() as hosts:
            scratch = Scratch(await hosts.host(node), SOCKET, RESTORING)
            return await restore_cloud.foresee(self.site, hosts, scratch, found, selected)

    async def _exchange(
        self, node: str, selected: Selection, prospect: Prospect, has_credentials: bool
    ) -> dict[str, str]:
        async with self.site.hosts() as hosts:
            if (active := await active_on(hosts, self.site.design, NAME)) != node:
                raise Refused(f"the database has moved from {node} to {active}", todo="Run the same command again.")
            scratch = Scratch(await hosts.host(node), SOCKET, RESTORING)
            if prospect.corrections or prospect.differences:
                await restore_cloud.correct(self.site, scratch, prospect)
            if has_credentials and self.site.design.keys:
                unread = await restore_cloud.correct_credentials(self.site, scratch, self.target, self.chosen, self.key)
                for identity in unread:
                    print(f"No backup has the key of a credential. Delete it: `openstack credential delete {identity}`")
            stamp = time.strftime("%Y%m%d_%H%M%S", time.gmtime())
            with progress().phase(f"Replace {selected}"):
                return await scratch.exchange(selected.databases, stamp, selected.tables)

    async def _copy_changes(self) -> bool:
        """Copies the changes after the latest backup, because a large restore makes MariaDB delete its older logs.

        False if the server no longer has all of them.
        """
        try:
            async with self.site.hosts() as hosts:
                servers = await running_servers(hosts, self.site)
                latest = await catalogue.latest(self.target, self.chosen.cluster, self.key)
                if latest.position:
                    await logs.copy(servers, self.target, latest, self.key)
        except logs.Gap:
            return False
        except QuorateError as error:  # such as a target that is read-only
            print(f"The latest changes weren't copied to the backups: {error}", file=sys.stderr)
        return True

    async def _note_origin(self, node: str) -> None:
        """From now on, new backups can replace those of the restored installation."""
        backups = await _usable(self.target, self.chosen.cluster, self.key)
        async with self.site.hosts() as hosts:
            host = await hosts.host(node)
            origin = lost.installation(self.chosen, backups, await logs.enrol(host, SOCKET))
            await logs.enrol(host, SOCKET, (origin, *self.chosen.installations[1:]))

    async def _restart_services(self, node: str, before: str) -> None:
        """Restarts the services that would reject all clients, because their own accounts were replaced."""
        async with self.site.hosts() as hosts:
            host = await hosts.host(node)
            if resources := await restored_accounts.replaced(host, self.site.design, before):
                with progress().phase("Restart the services whose accounts were replaced") as say:
                    await restored_accounts.restart(host, resources, say)

    async def _clear(self, node: str) -> None:
        with contextlib.suppress(HostError):  # the next restore clears it, too
            async with self.site.hosts() as hosts:
                await Scratch(await hosts.host(node), SOCKET, RESTORING).clear()


def _show(chosen: Backup, found: Comparison, names: Sequence[str]) -> None:
    table = Table("Database", "In use", chosen.moment, box=None)
    for name in names:
        live = found.live.get(name)
        table.add_row(name, "missing" if live is None else _contents(live), _contents(found.backup[name]))
    Console(highlight=False, soft_wrap=True).print(table)
    differing = [
        f"  {name}.{each}: {_rows(found.live.get(name, {}).get(each))} now, {_rows(found.backup[name].get(each))} then"
        for name in names
        for each in sorted({*found.live.get(name, {}), *found.backup[name]})
        if found.live.get(name, {}).get(each) != found.backup[name].get(each)
    ]
    if differing:
        print("Tables with another number of rows:")
        print("\n".join(differing[:MOST_SHOWN]))
        if len(differing) > MOST_SHOWN:
            print(f"  and {len(differing) - MOST_SHOWN} more")
    print("Everything written to these databases since then is replaced, too.")
    if others := [name for name in found.live if name not in names]:
        print(f"These stay as they are: {', '.join(others)}")


def _show_tables(chosen: Backup, found: Comparison, tables: Sequence[tuple[str, str]]) -> None:
    table = Table("Table", "Rows in use", chosen.moment, box=None)
    for name, each in tables:
        table.add_row(f"{name}.{each}", _rows(found.live[name].get(each)), _rows(found.backup[name][each]))
    Console(highlight=False, soft_wrap=True).print(table)
    print("Everything written to these tables since then is replaced, too. All others stay as they are.")


def _contents(tables: Mapping[str, int]) -> str:
    return f"tables: {len(tables)}, rows: {sum(tables.values())}"


def _rows(number: int | None) -> str:
    return "missing" if number is None else str(number)
