"""A restore from beginning to end: the temporary MariaDB, the exchange, and what must follow it."""

import asyncio
import contextlib
import dataclasses
import time
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Protocol

from quorate.backup import catalogue, cloud, extras, logs, lost, releases, replay, selection
from quorate.backup.catalogue import Backup, Unusable
from quorate.backup.cloud import Prospect
from quorate.backup.failures import OverSsh
from quorate.backup.opening import open_target
from quorate.backup.scratch import Comparison, Scratch
from quorate.backup.selection import Selection
from quorate.backup.site import RESTORING, SCRATCH, alone, beside, choose, key_of, running_servers
from quorate.backup.targets import Target
from quorate.errors import HostError, QuorateError, Refused
from quorate.hosts import Hosts
from quorate.live import active_on
from quorate.node.backups.stored_logs import Running, enrol
from quorate.progress import Progress
from quorate.reconcile import credentials, evacuations, older_release, restored_accounts
from quorate.reconcile.records import Sql
from quorate.services.database.mariadb import NAME, SOCKET
from quorate.site import Site
from quorate.site.locks import only_one


class Operator(Protocol):
    """The dialogue of a restore."""

    def confirm(self, chosen: Backup, found: Comparison, selected: Selection, prospect: Prospect) -> None:
        """Shows the consequences. An exception ends the restore before any change."""

    def tell(self, line: str) -> None:
        """Reports a result."""

    def warn(self, line: str) -> None:
        """Reports a failure that doesn't stop the restore."""


async def usable(target: Target, cluster: str, key: bytes) -> list[Backup]:
    """The complete backups of a cluster, oldest first."""
    return [each for each in (await catalogue.read_all(target, cluster, key)).values() if isinstance(each, Backup)]


def plan(
    site: Site, source: str | None, name: str | None, until: float | None, shown: Progress, *, is_last: bool = False
) -> "Restoring":
    """Chooses the backup (`site.choose`), and changes nothing. Raises InputError, Unusable.

    `is_last`: with all changes that were copied after it; without a name, the last backup of lost hosts.
    """

    async def chosen() -> tuple[Backup, float | None]:
        if is_last and not name:
            async with site.hosts() as hosts:
                return await replay.last(target, site.cluster.name, key, await running_servers(hosts, site))
        found = await choose(site, target, name, key, until)
        return found, (await logs.copied(target, found, key)).time if is_last else until

    target, key = open_target(site, source), key_of(site)
    site.enter()
    return Restoring(site, target, key, *asyncio.run(chosen()), shown)


@dataclass(frozen=True)
class Restoring:
    """A restore of one backup."""

    site: Site
    target: Target
    key: bytes
    chosen: Backup
    until: float | None
    """With all changes that began before this moment, in seconds since 1970. None: exactly the backup."""
    shown: Progress

    def left_out(self) -> tuple[float | None, list[Backup]]:
        """Until when the target has later changes, if it has any; and all backups.

        After the loss of all hosts, an operator may not know that the latest backup alone lacks data.
        """
        until = None
        with contextlib.suppress(Unusable):
            copied = asyncio.run(logs.copied(self.target, self.chosen, self.key))
            until = copied.time if copied.parts else None
        return until, asyncio.run(usable(self.target, self.chosen.cluster, self.key))

    def inspect(self) -> Scratch:
        """Leaves the temporary MariaDB running."""

        async def work() -> Scratch:
            async with self.site.hosts() as hosts:
                scratch = Scratch(await hosts.host(await beside(hosts, self.site)), SOCKET, SCRATCH)
                await self._fill(hosts, scratch)
            return scratch

        with alone(self.site):
            return asyncio.run(work())

    def replace(self, databases: Sequence[str], tables: Sequence[tuple[str, str]], operator: Operator) -> None:
        """Shows what differs, asks, and replaces these databases or tables; all databases if there are none."""
        with alone(self.site), only_one(self.site):
            self._replace(databases, tables, operator)

    def _replace(self, databases: Sequence[str], tables: Sequence[tuple[str, str]], operator: Operator) -> None:
        node, found = asyncio.run(self._prepare())
        chosen = dataclasses.replace(self.chosen, time=self.until or self.chosen.time)
        try:
            if tables:
                selected = selection.of_tables(found, tables, chosen)
            else:
                selected = selection.of_databases(found, databases, chosen)
            site, older = releases.as_in_use(self.site, found.now), releases.older(found, selected)
            migrations = asyncio.run(releases.due(site, found, selected))
            for line in releases.announcements(older):
                operator.tell(line)
            operator.confirm(chosen, found, selected, asyncio.run(self._foresee(node, found, selected)))
            asyncio.run(self._copy_changes(operator))
            restored = cloud.restored_tables(found, selected)
            prospect = asyncio.run(self._foresee(node, found, selected))  # again, after the question
            kept = asyncio.run(self._exchange(node, found, selected, prospect, migrations, operator))
        finally:
            asyncio.run(self._clear(node))
        operator.tell(f"Restored: {selected}, as of {chosen.moment}.")
        for old in kept.values():
            operator.tell(f"  The replaced data is kept as {old}")
        if kept:
            operator.tell("`quorate backup clean` deletes it.")
        if not tables and {*selected.databases} == found.backup.keys():
            asyncio.run(self._note_origin(node))
        if not asyncio.run(self._copy_changes(operator)):
            operator.tell("Later changes can't be restored until the next backup. Run `quorate backup`.")
        if restored_accounts.TABLE in selected and (before := kept.get(restored_accounts.TABLE[0])):
            asyncio.run(self._restart_services(node, before))
        failures = asyncio.run(cloud.reconcile(site, restored, prospect, self.shown))
        if older:
            failures += asyncio.run(releases.complete(site, older, self.shown))
        if extras.IMAGE_TABLE in selected:
            count, missing = asyncio.run(extras.restore_images(self.site, self.target, self.key, self.shown))
            if count:
                operator.tell(f"Deleted images restored: {count}")
            if missing:
                operator.tell(f"These images have no data, and no backup has them: {', '.join(missing)}")
        if prospect.differences:
            operator.tell(f"Differences that remain: {len(prospect.differences)}. `quorate status` lists them.")
        if failures:
            raise HostError(
                "\n".join(f"{each.where}: {each.what}" for each in failures),
                where="after the restore",
                means="The databases are restored, but the cloud doesn't agree with them yet.",
                todo="Solve the problem, then run the same command again.",
            )

    async def _fill(self, hosts: Hosts, scratch: Scratch) -> None:
        """Restores the backup, and the changes after it, into a temporary MariaDB."""
        servers: list[Running] = []
        if self.until:
            with contextlib.suppress(HostError):  # the target may have all changes
                servers = await running_servers(hosts, self.site)
        await replay.restore(scratch, self.target, self.chosen, self.key, self.shown, servers, self.until)

    async def _prepare(self) -> tuple[str, Comparison]:
        async with self.site.hosts() as hosts:
            scratch = Scratch(await hosts.host(await active_on(hosts, self.site.design, NAME)), SOCKET, RESTORING)
            await self._fill(hosts, scratch)
            with self.shown.phase("Compare it with the data in use"):
                return scratch.host.name, await scratch.compare()

    async def _foresee(self, node: str, found: Comparison, selected: Selection) -> Prospect:
        async with self.site.hosts() as hosts:
            scratch = Scratch(await hosts.host(node), SOCKET, RESTORING)
            return await cloud.foresee(self.site, hosts, scratch, found, selected)

    async def _exchange(
        self,
        node: str,
        found: Comparison,
        selected: Selection,
        prospect: Prospect,
        migrations: Sequence[releases.Migration],
        operator: Operator,
    ) -> dict[str, str]:
        async with self.site.hosts() as hosts:
            if (active := await active_on(hosts, self.site.design, NAME)) != node:
                raise Refused(f"the database has moved from {node} to {active}", todo="Run the same command again.")
            scratch = Scratch(await hosts.host(node), SOCKET, RESTORING)
            live, restored = Sql(scratch.host, SOCKET), cloud.restored_tables(found, selected)
            if prospect.corrections or prospect.differences:
                await cloud.correct(self.site, scratch, prospect)
            if found.now.releases and evacuations.SERVICES in restored and "services" in found.live.get("nova", ()):
                await older_release.keep_versions(live, Sql(scratch.host, scratch.socket))
            if credentials.TABLE in restored and self.site.design.keys:
                unread = await cloud.correct_credentials(self.site, scratch, self.target, self.chosen, self.key)
                for identity in unread:
                    operator.tell(
                        f"No backup has the key of a credential. Delete it: `openstack credential delete {identity}`"
                    )
            stamp = time.strftime("%Y%m%d_%H%M%S", time.gmtime())
            with self.shown.phase(f"Replace {selected}") as say:
                for each in migrations:
                    await each.wait(hosts)
                steps = {each.schema.name: partial(each.run, hosts, live, say) for each in migrations}
                return await scratch.exchange(selected.databases, stamp, selected.tables, steps)

    async def _copy_changes(self, operator: Operator) -> bool:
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
            operator.warn(f"The latest changes weren't copied to the backups: {error}")
        return True

    async def _note_origin(self, node: str) -> None:
        """From now on, new backups can replace those of the restored installation."""
        backups = await usable(self.target, self.chosen.cluster, self.key)
        async with self.site.hosts() as hosts:
            runner = OverSsh(await hosts.host(node))
            origin = lost.installation(self.chosen, backups, await enrol(runner, SOCKET))
            await enrol(runner, SOCKET, (origin, *self.chosen.installations[1:]))

    async def _restart_services(self, node: str, before: str) -> None:
        """Restarts the services that would reject all clients, because their own accounts were replaced."""
        async with self.site.hosts() as hosts:
            host = await hosts.host(node)
            if resources := await restored_accounts.replaced(host, self.site.design, before):
                with self.shown.phase("Restart the services whose accounts were replaced") as say:
                    await restored_accounts.restart(host, resources, say)

    async def _clear(self, node: str) -> None:
        with contextlib.suppress(HostError):  # the next restore clears it, too
            async with self.site.hosts() as hosts:
                await Scratch(await hosts.host(node), SOCKET, RESTORING).clear()
