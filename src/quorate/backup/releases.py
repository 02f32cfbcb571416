"""Restores across releases of OpenStack: older data goes through the migrations, and newer data is refused.

The tables in use decide, not the cluster file, which names the next release before and during an upgrade.

Older tables are migrated when they are loaded beside those in use, where each service's host can reach them. So no
service sees them before, and a failed migration replaces nothing.
"""

import contextlib
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace

from quorate import node
from quorate.backup.scratch import Comparison, Versions
from quorate.backup.selection import COPY, Selection
from quorate.cluster.releases import DEFAULT, RELEASES
from quorate.design import work_out
from quorate.design.model import Design
from quorate.errors import HostError, QuorateError, Refused
from quorate.hosts import CommandFailed, Hosts
from quorate.hosts.facts import Request
from quorate.hosts.inspection import inspect_host
from quorate.hosts.turns import first_reachable
from quorate.live import releases
from quorate.live.releases import UNCHANGED
from quorate.node.backups.exchange import LOADED
from quorate.operations import data_migrations
from quorate.progress import Progress, Say
from quorate.reconcile import older_release, restored_accounts
from quorate.reconcile.records import Sql
from quorate.services.blocks import node_programs
from quorate.services.parts import Schema
from quorate.site import Site
from quorate.steps import locks
from quorate.steps.data import migrations


@dataclass(frozen=True)
class Migration:
    """A database of the backup that lacks revisions."""

    schema: Schema
    host: str
    heads: frozenset[str]
    """The latest revisions of the release."""

    async def wait(self, hosts: Hosts) -> None:
        """Waits for the migration of an interrupted restore, which would change the next copy."""
        await locks.run_locked(
            await hosts.host(self.host), self.schema.name, "true", timeout=migrations.MIGRATE_TIMEOUT
        )

    async def run(self, hosts: Hosts, server: Sql, say: Say) -> None:
        """Migrates the loaded copy with the service's own command and account. Raises HostError."""
        schema, host = self.schema, await hosts.host(self.host)
        copy, account = schema.name + LOADED, f"'{schema.name}'@'%'"
        redirect = ("python3", "-P", "-c", node.source("backups/migration"), f"/etc/{schema.user}", schema.name, copy)
        under = (*node_programs.as_user(schema.user, schema.release), *redirect)
        say(f"{self.host}: {' '.join(schema.migrate)}")
        await server.run(f"GRANT ALL ON `{copy}`.* TO {account}")
        try:
            await locks.run_locked(host, schema.name, *schema.migrate, under=under, timeout=migrations.MIGRATE_TIMEOUT)
        except CommandFailed as error:
            raise self._failure(error.what) from error
        finally:
            with contextlib.suppress(HostError):
                await server.run(f"REVOKE ALL ON `{copy}`.* FROM {account}")
        if missing := self.heads - {each for (each,) in await server.rows((copy, "alembic_version"), "version_num")}:
            raise self._failure(f"it still lacks revision {', '.join(sorted(missing))}")

    def _failure(self, reason: str) -> HostError:
        return HostError(
            f"the backup of {self.schema.name} couldn't be migrated to OpenStack {self.schema.release.name}: {reason}",
            where=self.host,
            means="Nothing was replaced.",
            todo="Run the same command again. If the data is from the middle of a migration, choose another moment.",
        )


def services_of(design: Design, databases: Iterable[str]) -> list[str]:
    """The services that use these databases."""
    clones = {clone for name in databases for each in design.schemas if each.name == name for clone in each.clones}
    return [name for name, each in design.services.items() if clones & {*each.resources}]


def as_in_use(site: Site, live: Versions) -> Site:
    """The site with the releases of its tables. Raises Refused."""
    if unknown := sorted({*live.releases.values()} - RELEASES.keys()):
        what = f"the cloud runs OpenStack {unknown[0]}, which this version of Quorate doesn't know"
        raise Refused(what, means=UNCHANGED, todo="Use the version that has upgraded the cloud.")
    differing = {
        service: _of(live, schema.name)
        for schema in site.design.schemas
        for service in services_of(site.design, [schema.name])
        if _of(live, schema.name) != schema.release.name
    }
    if not differing:
        return site
    cluster = site.cluster.model_copy(update={"service_releases": {**site.cluster.service_releases, **differing}})
    return replace(site, cluster=cluster, design=work_out(cluster))


def older(found: Comparison, selected: Selection) -> dict[str, tuple[str, str]]:
    """The databases of an earlier release, each with that and the one in use. Raises Refused for a later one.

    The database of a service that the cloud doesn't have may be as new as its newest one.
    """
    order, result = [*RELEASES], {}
    for name in selected.databases:
        then, now = _of(found.then, name), _of(found.now, name)
        if name not in found.now.releases and then in found.now.releases.values():
            continue
        if then not in order or order.index(then) > order.index(now):
            raise _newer(f"{name} is of OpenStack {then} in the backup, and of {now} in the cloud")
        if then != now:
            result[name] = then, now
    return result


async def due(site: Site, found: Comparison, selected: Selection) -> list[Migration]:
    """Asks the hosts about each database with other revisions than in use. Raises HostError, Refused."""
    result = []
    for schema in site.design.schemas:
        name, has = schema.name, {*found.then.revisions.get(schema.name, ())}
        if name not in selected.databases or not has or has == {*found.now.revisions.get(name, ())}:
            continue
        async with site.hosts() as hosts:
            host = (await first_reachable(hosts, schema.hosts)).name
            view = {host: await inspect_host(hosts, host, Request(revisions=frozenset(schema.revisions)))}
        known, heads = migrations.release(schema, host, view)
        if known and (unknown := ", ".join(sorted(has - known))):
            raise _newer(f"the backup of {name} has revision {unknown}, unknown to {schema.release.name} on {host}")
        if heads <= has:
            continue
        if name in selected.tables:
            raise Refused(
                f"{name} has been migrated since the backup, so its tables can't be restored one by one",
                means=UNCHANGED,
                todo=f"{COPY} Or restore all of it: `--database {name}`.",
            )
        result.append(Migration(schema, host, heads))
    return result


async def complete(site: Site, databases: Collection[str], shown: Progress) -> list[QuorateError]:
    """What follows the exchange of these older databases. Returns the failures."""
    design = site.design
    online = tuple(each for each in design.schemas if each.name in {*databases} & {*data_migrations.DATABASES})
    try:
        async with site.hosts() as hosts:
            if resources := older_release.resources(design, services_of(design, databases)):
                with shown.phase("Restart the services that complete their data at a start") as say:
                    await restored_accounts.restart(await first_reachable(hosts, [*design.hosts]), resources, say)
            # An unfinished upgrade still has programs of the earlier release. It runs these at its end.
            if online and not (await releases.read(hosts, design)).goal:
                with shown.phase("Online data migrations") as say:
                    await data_migrations.run(hosts, replace(design, schemas=online), say)
    except QuorateError as error:
        return [error]
    return []


def announcements(databases: Mapping[str, tuple[str, str]]) -> list[str]:
    """The result of `older`, for the operator."""
    return [
        f"These will be migrated from OpenStack {then} to {now}: "
        + ", ".join(name for name, each in databases.items() if each == (then, now))
        for then, now in dict.fromkeys(databases.values())
    ]


def _of(versions: Versions, name: str) -> str:
    return versions.releases.get(name, DEFAULT.name)


def _newer(what: str) -> Refused:
    return Refused(
        what,
        means=f"OpenStack can't migrate data to an earlier release. {UNCHANGED}",
        todo="Upgrade the cloud first with `quorate upgrade`, or choose a backup or moment from before its upgrade.",
    )
