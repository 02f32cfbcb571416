"""The tables of the installed OpenStack release, and Nova's list of cells.

Tables that are in use are migrated in the order that Keystone's and Glance's documentation has for upgrades with
downtime: first all hosts get the new release, then the service stops on all of them, then one host migrates the tables.
So `obstacles` rejects hosts with different revisions of a service, and `plan` announces the outage. Only `upgrade`
keeps a service running, for migrations that it knows (`quorate.cloud.releasing.stages`). Updates within a release don't
change tables.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.cluster.releases import DEFAULT, Release
from quorate.errors import HostError, Refused
from quorate.hosts import Host, Hosts, pacemaker
from quorate.hosts.facts import Request
from quorate.hosts.idle import wait_until_idle
from quorate.hosts.inspection import inspect_host
from quorate.node.inspection.sql import REVISIONS, UNFINISHED
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Say
from quorate.services.blocks import node_programs
from quorate.services.parts import Cell, Schema
from quorate.steps import locks
from quorate.steps.data import table_releases
from quorate.steps.data.databases import (
    create_database,
    sql_state,
    wait_for_joiners,
    wait_for_server,
    why_no_sql,
)
from quorate.steps.obstacle import Obstacle
from quorate.steps.step import Phase, Step, View

MIGRATE_TIMEOUT = 900.0
SETTLE_TIMEOUT = 300.0
REVISION_NAME = re.compile(r"[\w.-]{1,100}", re.ASCII)
HALF_DONE = {
    ("keystone", "47147121"): "ALTER TABLE project_endpoint_group DROP INDEX IF EXISTS idx_project_id",
    ("keystone", "e8725d6fa226"): "ALTER TABLE revocation_event DROP INDEX IF EXISTS ix_revocation_event_composite, "
    "DROP INDEX IF EXISTS ix_revocation_event_project_id_user_id",
    ("heat", "c6214ca60943"): "ALTER TABLE sync_point DROP COLUMN IF EXISTS extra_data",
    ("heat", "d2db381e3324"): "DROP TABLE IF EXISTS resource_snapshot",
    ("heat", "88be64598c0f"): "ALTER TABLE snapshot DROP COLUMN IF EXISTS action",
}
"""By database and its revision: removes what the next revision has added before an interruption. That revision would
fail on it. Neutron's revisions can be repeated as they are."""


@dataclass(frozen=True)
class Migrate:
    """Migrates a schema to the installed release. Schemas of different services are migrated on different hosts.

    If the migration of used tables fails or is interrupted, the service stays stopped until the next `apply`.
    """

    host: str
    schema: Schema
    candidates: tuple[str, ...]
    """The hosts on which the SQL server may run."""
    only_expands: bool = False
    """Whether the service can keep running."""
    phase: ClassVar[Phase] = Phase.MIGRATIONS

    @property
    def title(self) -> str:
        return f"migrate {self.schema.name}: {' '.join(self.schema.migrate)}"

    def requests(self) -> Mapping[str, Request]:
        """The revisions of the release on each host. `CreateSchemas` requests those of the database."""
        return dict.fromkeys(self.schema.hosts, Request(revisions=frozenset(self.schema.revisions)))

    def differs(self, view: View) -> str | None:
        """Due if the database isn't at the latest revisions of the release, or its first migration was interrupted."""
        if (sql := sql_state(view)) is None:
            return why_no_sql(view)
        has, (_, heads) = sql.revisions.get(self.schema.name, frozenset()), release(self.schema, self.host, view)
        if heads and heads <= has:
            return "its first migration was interrupted at the end" if self.schema.name in sql.unfinished else None
        if not has:
            return "no tables yet"
        return f"the database is at {_names(has)}, the release at {_names(heads)}; {self._outage}"

    @property
    def _outage(self) -> str:
        if self.only_expands:
            return "the service keeps running"
        return f"{' and '.join(self.schema.clones)} will be stopped on all hosts meanwhile"

    def outage(self, view: View) -> str | None:
        """The outage that a migration of used tables will cause, as a sentence."""
        used = not self.only_expands and (sql := sql_state(view)) and sql.revisions.get(self.schema.name)
        return f"The tables of {self.schema.name} change: {self._outage}." if used and self.differs(view) else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Runs the service's own migration command as its user. Then Pacemaker starts the programs that were stopped
        for it.
        """
        host, name = await hosts.host(self.host), self.schema.name
        # A migration of an interrupted `apply` may still run. Its tables must not be dropped.
        await locks.run_locked(host, name, "true", timeout=MIGRATE_TIMEOUT)
        _, heads = release(self.schema, self.host, view)
        server = await wait_for_server(hosts, self.candidates, say)
        await wait_for_joiners(hosts, self.candidates, say)
        used = await self._mark_first_migration(server, heads, say)
        if stops := used is not None and not self.only_expands:
            await self._stop_service(hosts, host, say)
        for statement in filter(None, (HALF_DONE.get((name, revision)) for revision in used or ())):
            await self._query(server, statement)
        as_user = node_programs.as_user(self.schema.user, self.schema.release)
        await locks.run_locked(host, name, *self.schema.migrate, under=as_user, timeout=MIGRATE_TIMEOUT)
        server = await wait_for_server(hosts, self.candidates, say)
        await server.run(*CLIENT, input=self._unmark)
        if stops:
            for resource in self.schema.clones:
                await host.run(*_meta(resource), "--delete-parameter", "target-role")
            await wait_until_idle(host, SETTLE_TIMEOUT)

    async def _stop_service(self, hosts: Hosts, host: Host, say: Say) -> None:
        """Stops all instances. `target-role` isn't part of the design: after an interruption `Configure` removes it.

        Pacemaker doesn't stop them in maintenance mode, or without quorum.
        """
        for resource in self.schema.clones:
            say(f"{resource} is stopped while the tables of {self.schema.name} change")
            await host.run(*_meta(resource), "--set-parameter", "target-role", "--parameter-value", "Stopped")
        await wait_until_idle(host, SETTLE_TIMEOUT)
        status = pacemaker.quorate_status({self.host: await inspect_host(hosts, self.host, pacemaker.STATUS)})
        running = {each.id for each in status.instances if each.role != "Stopped"} if status else set()
        if status is None or any(clone.removesuffix("-clone") in running for clone in self.schema.clones):
            raise Refused(
                f"Pacemaker hasn't stopped {' and '.join(self.schema.clones)} on all hosts, so the tables of "
                f"{self.schema.name} weren't changed",
                where=self.host,
                todo="`quorate status` shows the reason, such as maintenance mode. Then run `quorate apply` again.",
            )

    async def _mark_first_migration(self, server: Host, heads: frozenset[str], say: Say) -> list[str] | None:
        """Marks a first migration. If the mark shows that one was interrupted, the database is dropped and created
        again. Returns the present revisions if the tables of an earlier release have to change.

        MariaDB can't roll back DDL, so an interrupted migration would fail on its own tables. Dropping them loses no
        data: the mark names the revisions that the migration leads to, and the server has just reported that the
        database isn't at them. So no release has ever used it. After a day the mark counts as forgotten, and an
        operator must decide.
        """
        name, goal = self.schema.name, _names(heads)
        if strange := [head for head in heads if not REVISION_NAME.fullmatch(head)]:
            raise HostError(
                f"a revision file of {name} has an invalid revision name: {strange[0][:80]!r}",
                where=self.host,
                means="The name would become a part of an SQL statement. Nothing was changed.",
                todo=f"Find out who changed the files in {' and '.join(self.schema.revisions)}: `dpkg --verify`.",
            )
        listed = await self._query(
            server,
            "SELECT TABLE_NAME, TABLE_COMMENT, CREATE_TIME < NOW() - INTERVAL 1 DAY FROM information_schema.TABLES"
            " WHERE TABLE_SCHEMA = DATABASE()",
        )
        tables = {table: (comment, is_old == "1") for table, comment, is_old in listed}
        has = [
            revision
            for table, column in REVISIONS.items()
            if table in tables
            for (revision,) in await self._query(server, f"SELECT {column} FROM {table}")  # noqa: S608
        ]
        comment, is_old = tables.get(UNFINISHED, ("", False))
        is_complete = heads <= set(has)
        if tables and (comment != goal or is_complete):
            await server.run(*CLIENT, input=self._unmark)
            return None if is_complete else has
        if is_old and len(tables) > 1:
            raise Refused(
                f"the first migration of {name} was interrupted more than a day ago. It can only restart from an empty "
                "database",
                where=f"database {name}",
                means="The database may have been used since then. Nothing was changed.",
                todo=f"If nothing in it is needed, run `mariadb --execute='DROP DATABASE {name}'` on {server.name}, "
                "then run `quorate apply` again.",
            )
        statements = [f"CREATE TABLE `{name}`.{UNFINISHED} (nothing INT) COMMENT '{goal}'"]
        if tables:
            say(f"the first migration of {name} was interrupted; it restarts from an empty database")
            statements = [f"DROP DATABASE `{name}`", create_database(name), *statements]
        await server.run(*CLIENT, input="".join(f"{line};\n" for line in statements))
        return None

    async def _query(self, server: Host, statement: str) -> list[list[str]]:
        """The rows of a query's result."""
        answer = await server.run(*CLIENT, f"--execute={statement}", self.schema.name)
        return [line.split("\t") for line in answer.stdout.splitlines()]

    @property
    def _unmark(self) -> str:
        return f"DROP TABLE IF EXISTS `{self.schema.name}`.{UNFINISHED};\n"


@dataclass(frozen=True)
class Fill:
    """Loads the standard content of a schema, after its migration."""

    host: str
    schema: Schema
    phase: ClassVar[Phase] = Phase.MIGRATIONS

    @property
    def title(self) -> str:
        return f"fill {self.schema.name}: {' '.join(self.schema.fill)}"

    def requests(self) -> Mapping[str, Request]:
        """Nothing: that is part of the requests of `CreateSchemas`."""
        return {}

    def differs(self, view: View) -> str | None:
        """Due with the first migration, and for the tables of an earlier release of Quorate."""
        if (sql := sql_state(view)) is None:
            return why_no_sql(view)
        name = self.schema.name
        if name in sql.unfinished or not sql.revisions.get(name):
            return "no tables yet"
        return "no standard content" if name in sql.unfilled else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Runs the service's own command as its user."""
        host, as_user = await hosts.host(self.host), node_programs.as_user(self.schema.user, self.schema.release)
        await locks.run_locked(host, self.schema.name, *self.schema.fill, under=as_user, timeout=MIGRATE_TIMEOUT)


@dataclass(frozen=True)
class RegisterCell:
    """Registers a Nova cell in the API database, between the migrations of that database and of the cell.

    The cell's addresses are templates. The configuration on each host fills in the password.
    """

    host: str
    cell: Cell
    user: str
    readers: tuple[str, ...]
    """The hosts with programs that read the list of cells."""
    release: Release = DEFAULT
    phase: ClassVar[Phase] = Phase.MIGRATIONS

    @property
    def title(self) -> str:
        return f"register {self.cell.name} in {self.cell.api_database}"

    def requests(self) -> Mapping[str, Request]:
        """Nothing: cells are part of the requests of `CreateSchemas`."""
        return {}

    def differs(self, view: View) -> str | None:
        """An unknown cell, or one with other addresses."""
        if (sql := sql_state(view)) is None:
            return why_no_sql(view)
        found = sql.cells.get((self.cell.api_database, self.cell.name))
        if found is None:
            return "not registered"
        return None if found[1:] == (self.cell.database, self.cell.transport) else "different address"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Runs Nova's own command as its user. The command refuses to create a cell that exists.

        The configuration file gets a new time, so `restarts` later restarts the programs that read the list of cells.
        """
        if (sql := sql_state(view)) is None:
            raise HostError(why_no_sql(view), where="the cluster", todo="`quorate status` shows the reason.")
        host, found = await hosts.host(self.host), sql.cells.get((self.cell.api_database, self.cell.name))
        command = (*self.cell.update, found[0]) if found else self.cell.create
        await self._outdate_readers(hosts)  # also before, in case of an interruption
        await host.run(*command, under=node_programs.as_user(self.user, self.release), timeout=MIGRATE_TIMEOUT)
        await self._outdate_readers(hosts)

    async def _outdate_readers(self, hosts: Hosts) -> None:
        for name in self.readers:
            await (await hosts.host(name)).run("touch", "--no-create", "--", self.cell.config)


def release(schema: Schema, host: str, view: View) -> tuple[frozenset[str], frozenset[str]]:
    """All revisions of the release on a host, and the latest ones: those that no other revision is based on."""
    found = [view[host].revisions[folder] for folder in schema.revisions if folder in view[host].revisions]
    known = frozenset().union(*(each.known for each in found))
    return known, known - frozenset().union(*(each.beneath for each in found))


def obstacles(migrations: Iterable[Migrate], view: View) -> Iterator[Obstacle]:
    """Hosts with different releases of a service, and databases that a newer release than the installed one has
    migrated.
    """
    migrations = tuple(migrations)
    yield from (found for step in migrations for found in _mixed_releases(step.schema, view))
    if (sql := sql_state(view)) is None:
        return
    for step in migrations:
        known, _ = release(step.schema, step.host, view)
        unknown = sql.revisions.get(step.schema.name, frozenset()) - known
        if unknown and known:
            yield Obstacle(
                step.host,
                f"database {step.schema.name} is newer than the release: it has revision {_names(unknown)}, which "
                f"`{step.schema.migrate[0]}` on this host doesn't know",
                "On all hosts, install the release that last used the database; or restore a backup of the database "
                "from before the upgrade.",
            )


def _mixed_releases(schema: Schema, view: View) -> Iterator[Obstacle]:
    """Hosts without the latest revisions that another host has. Hosts without the package get it later."""
    installed = {host: found for host in schema.hosts if (found := release(schema, host, view))[0]}
    known = frozenset().union(*(each for each, _ in installed.values()))
    for host, (own, _) in installed.items():
        if own != known:
            newer = next(name for name, (each, _) in installed.items() if each - own)
            yield Obstacle(
                host,
                f"`{schema.migrate[0]}` is older than on {newer}: it doesn't know revision {_names(known - own)} of "
                f"database {schema.name}",
                f"Install the same version of its package as on {newer}. Two releases of a service must not use the "
                "same tables.",
            )


def steps(schemas: tuple[Schema, ...], candidates: tuple[str, ...]) -> tuple[Step, ...]:
    """The migration steps of all schemas.

    Schemas of one service are migrated on one host, in order, and services in parallel on different hosts. `candidates`
    are the hosts on which the SQL server may run. They are busy enough, so other hosts are preferred.
    """
    turns: dict[str, int] = {}
    found: list[Step] = []
    for schema in schemas:
        turn = turns.setdefault(schema.secret, len(turns))
        hosts = sorted(schema.hosts, key=lambda host: host in candidates)
        host = hosts[turn % len(hosts)]
        if schema.cell:
            found.append(RegisterCell(host, schema.cell, schema.user, schema.hosts, schema.release))
        found.append(Migrate(host, schema, candidates))
        if schema.fill:
            found.append(Fill(host, schema))
    return (*found, *table_releases.steps(schemas, candidates))


def outages(all_steps: Iterable[Step], view: View) -> list[str]:
    """The outages that `apply` will cause, each a sentence."""
    return [outage for step in all_steps if isinstance(step, Migrate) and (outage := step.outage(view))]


def _meta(resource: str) -> tuple[str, ...]:
    return ("crm_resource", "--resource", resource, "--meta")


def _names(revisions: Iterable[str]) -> str:
    return " and ".join(sorted(revisions)) or "none"
