"""Evacuations and allocations after a restore, in a real MariaDB."""

import asyncio

import pytest

from quorate.node.evacuation import stages
from quorate.reconcile import corrections, evacuations, records
from quorate.reconcile.reality import Domain, Reality
from quorate.reconcile.records import MOVES, Records
from quorate.services.compute.after_restore import ALLOCATIONS

from .conftest import TABLES


def real(running=(), stopped=(), silent=()):
    found = tuple(Domain("s1", "web", host, 1, host in running) for host in (*running, *stopped))
    return Reality({}, frozenset({"cmp1", "cmp2"}) - {*silent}, silent, found).preferring({})


def corrected(sql, rows, find, query):
    async def work():
        await sql.run(TABLES + rows)
        then = await records.read(records.sources(sql, records.TABLES))
        await sql.run("".join(each.statements for each in find(then)))
        return (await sql.run(query)).splitlines()

    return asyncio.run(work())


@pytest.mark.parametrize(
    ("status", "reality", "completed", "after"),
    [
        ("done", real(["cmp1"]), (), "completed"),
        ("pre-migrating", real(["cmp1"]), (), "failed"),
        ("done", real(["cmp2"]), (), "completed"),
        ("done", real(["cmp2"], ["cmp1"]), (), "done"),
        ("done", real(["cmp2"], silent=("cmp1",)), (), "done"),
        ("done", real(silent=("cmp1",)), ("e1",), "completed"),
    ],
    ids=["is back", "never left", "may come back", "copy to remove", "unknown", "known to be completed"],
)
def test_no_source_destroys_a_server_that_has_come_back(sql, status, reality, completed, after):
    rows = f"""INSERT nova.migrations SET uuid = 'e1', instance_uuid = 's1', migration_type = 'evacuation',
        source_compute = 'cmp1', status = '{status}';"""
    now = Records(completed_evacuations=frozenset(completed))
    query = "SELECT status FROM nova.migrations"
    assert corrected(sql, rows, lambda then: evacuations.find(then, now, reality, [MOVES]), query) == [after]


def test_an_old_stage_proves_no_fencing(sql):
    rows = f"INSERT nova.services VALUES ('cmp1', '{stages.FENCED}'), ('cmp2', 'a bad fan');"
    found = corrected(
        sql,
        rows,
        lambda then: evacuations.find(then, Records(), real(), [evacuations.SERVICES]),
        "SELECT disabled_reason FROM nova.services",
    )
    assert found == [stages.FENCING, "a bad fan"]


@pytest.mark.parametrize(("before", "after"), [("1", "2"), ("13", "23"), ("12", "12")])
def test_an_allocation_follows_its_server_whatever_the_name_of_the_provider(sql, before, after):
    rows = f"""
        INSERT nova.compute_nodes (uuid, host) VALUES ('u1', 'cmp1'), ('u2', 'cmp2');
        INSERT placement.resource_providers VALUES (1, 'u1', 'cmp1.example'), (2, 'u2', 'cmp2.example'), (3, 'u3', 'x');
        INSERT placement.allocations VALUES {", ".join(f"('s1', {each})" for each in before)};"""
    query = "SELECT resource_provider_id FROM placement.allocations"
    assert corrected(sql, rows, lambda then: corrections.find(then, real(["cmp2"]), [ALLOCATIONS]), query) == [*after]


def test_of_two_stopped_domains_the_recorded_one_counts():
    for host in ("cmp1", "cmp2"):
        assert real(stopped=["cmp1", "cmp2"]).preferring({"s1": host}).preferring({}).domains["s1"].host == host
        assert real(["cmp1"], ["cmp2"]).preferring({"s1": host}).domains["s1"].host == "cmp1"


@pytest.mark.parametrize(("task", "after"), [("'resize_reverting'", "failed"), ("NULL", "reverted")])
def test_no_node_continues_a_move_from_a_backup(sql, task, after):
    rows = f"""INSERT nova.instances SET uuid = 's1', task_state = {task};
        INSERT nova.migrations SET uuid = 'm1', instance_uuid = 's1', migration_type = 'resize', status = 'reverted';"""
    query = "SELECT status FROM nova.migrations"
    assert corrected(sql, rows, lambda then: evacuations.find(then, Records(), real(), [MOVES]), query) == [after]
