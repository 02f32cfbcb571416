"""Interrupted migrations, with a real MariaDB that listens on a socket of its own."""

import asyncio
import dataclasses
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
from tests import mariadb
from tests.mariadb import Server

from quorate.errors import HostError, Refused
from quorate.hosts import CommandFailed, Result
from quorate.hosts.facts import CommandOutput, HostState, Revisions
from quorate.node.inspection.sql import UNFINISHED
from quorate.node.shared.mariadb import CLIENT
from quorate.services.parts import Schema
from quorate.steps import locks
from quorate.steps.data import migrations
from quorate.steps.data.migrations import Migrate

from .settled import MONITOR

VIEW = {
    "ctl1": HostState("ctl1", revisions={"versions": Revisions(frozenset({"first", "latest"}), frozenset({"first"}))})
}
BEGINS = "CREATE TABLE alembic_version (version_num TEXT) SELECT 'first' AS version_num; CREATE TABLE images (id INT);"
ENDS = f"{BEGINS} INSERT INTO images VALUES (1); UPDATE alembic_version SET version_num = 'latest';"
CUT_SHORT = f"{BEGINS} SIGNAL SQLSTATE '45000';"
MARK = f"CREATE TABLE glance.{UNFINISHED} (nothing INT) COMMENT '{{}}'"


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    with mariadb.running() as found:
        monkeypatch.setattr(locks, "FOLDER", str(found.socket.parent))
        found.ask("CREATE DATABASE glance")
        yield found


def migrate(server: Server, statements: str) -> list[str]:
    """Runs a step with these statements as its migration. Returns its messages."""
    command = (*CLIENT, "glance", f"--execute={statements}")
    schema = Schema("glance", "sql", ("ctl1",), command, "glance", ("versions",), clones=("image-api-clone",))
    step = Migrate("ctl1", schema, ("ctl1",))
    said: list[str] = []
    asyncio.run(step.do(server, VIEW, said.append))  # type: ignore[arg-type]
    return said


AGAIN = ["the first migration of glance was interrupted; it restarts from an empty database"]


def test_an_interrupted_first_migration_restarts_from_an_empty_database(server: Server) -> None:
    for _ in range(2):
        with pytest.raises(CommandFailed, match="45000"):
            migrate(server, CUT_SHORT)
        assert server.ask("SHOW TABLES FROM glance") == ["alembic_version", "images", UNFINISHED]
    assert migrate(server, ENDS) == AGAIN
    assert server.ask("SHOW TABLES FROM glance") == ["alembic_version", "images"]
    assert server.ask("SELECT * FROM glance.images") == ["1"]


@pytest.mark.parametrize("mark", ["", MARK.format("older"), MARK.format("latest")])
def test_an_interrupted_later_migration_deletes_nothing(server: Server, mark: str) -> None:
    migrate(server, ENDS)
    server.ask(mark)
    for _ in range(2):
        with pytest.raises(CommandFailed, match="45000"):
            migrate(server, "SIGNAL SQLSTATE '45000'")
        assert server.ask("SHOW TABLES FROM glance") == ["alembic_version", "images"]
    assert migrate(server, "ALTER TABLE images ADD name INT") == []
    assert server.ask("SELECT id FROM glance.images") == ["1"]


@pytest.mark.parametrize("stops", [True, False])
def test_a_service_is_stopped_while_its_used_tables_change(
    server: Server, monkeypatch: pytest.MonkeyPatch, stops: bool
) -> None:
    ran: list[str] = []
    run = Server.run

    async def record(self: Server, *argv: str, **options: Any) -> Result:
        if argv[0] == "crm_resource":
            ran.append("wait" if "--wait" in argv else argv[-1])
            return Result(0, "", "", 0.0)
        if "changes" in argv[-1]:
            ran.append("migrate")
        return await run(self, *argv, **options)

    async def inspect(*_: object) -> HostState:
        active = '<resource id="image-api" role="Started"><node name="ctl2"/></resource>'
        monitor = MONITOR if stops else MONITOR.replace("<resources/>", f"<resources>{active}</resources>")
        return HostState("ctl1", outputs={"crm_mon": CommandOutput(0, monitor, "")})

    monkeypatch.setattr(Server, "run", record)
    monkeypatch.setattr(migrations, "inspect_host", inspect)
    migrate(server, ENDS)
    migrate(server, "DO 0")
    assert ran == [], "first no program uses the tables, then they don't change"
    server.ask("UPDATE glance.alembic_version SET version_num = 'first'")
    if stops:
        migrate(server, "SELECT 'changes tables'")
        assert ran == ["Stopped", "wait", "migrate", "target-role", "wait"]
    else:
        with pytest.raises(Refused, match="hasn't stopped image-api-clone"):
            migrate(server, "SELECT 'changes tables'")
        assert ran == ["Stopped", "wait"]


def test_a_database_marked_for_a_day_is_not_dropped(server: Server) -> None:
    with pytest.raises(CommandFailed, match="45000"):
        migrate(server, CUT_SHORT)
    server.ask("INSERT INTO glance.images VALUES (1)")
    with pytest.raises(Refused, match="first migration of glance was interrupted more than a day ago"):
        migrate(dataclasses.replace(server, now="UNIX_TIMESTAMP() + 86401"), ENDS)
    assert server.ask("SELECT id FROM glance.images") == ["1"]


def test_a_migration_of_an_interrupted_apply_is_waited_for(server: Server) -> None:
    server.ask(MARK.format("latest"))
    left = [*CLIENT, f"--socket={server.socket}", "glance", f"--execute={BEGINS} DO SLEEP(0.5); {ENDS[len(BEGINS) :]}"]
    with subprocess.Popen(["flock", server.socket.parent / "quorate-glance.lock", *left]) as earlier:
        while "images" not in server.ask("SHOW TABLES FROM glance"):
            assert earlier.poll() is None
        assert migrate(server, "DO 0") == []
    assert server.ask("SELECT id FROM glance.images") == ["1"]


def test_a_revision_name_with_sql_is_refused(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    """The names come from files on a host."""
    hostile = Revisions(frozenset({"x'; DROP DATABASE glance; -- "}))
    monkeypatch.setitem(VIEW, "ctl1", HostState("ctl1", revisions={"versions": hostile}))
    with pytest.raises(HostError, match="ctl1: a revision file of glance has an invalid revision name"):
        migrate(server, ENDS)
    assert server.ask("SHOW DATABASES LIKE 'glance'") == ["glance"]
    assert server.ask("SHOW TABLES FROM glance") == []


def test_an_expansion_stops_nothing_and_repeats_a_revision_that_was_cut_short(server: Server) -> None:
    index = "CREATE INDEX idx_project_id ON project_endpoint_group (project_id)"
    server.ask(
        "CREATE DATABASE keystone; USE keystone; CREATE TABLE project_endpoint_group SELECT 7 AS project_id;"
        f"CREATE TABLE alembic_version SELECT '47147121' AS version_num; {index}"
    )
    command = (*CLIENT, "keystone", f"--execute={index}; UPDATE alembic_version SET version_num = 'latest'")
    schema = Schema("keystone", "sql", ("ctl1",), command, "keystone", ("versions",), clones=("identity-api-clone",))
    asyncio.run(Migrate("ctl1", schema, ("ctl1",), only_expands=True).do(server, VIEW, pytest.fail))
    assert server.ask("SELECT * FROM keystone.alembic_version") == ["latest"]
    assert server.ask("SELECT * FROM keystone.project_endpoint_group") == ["7"]
