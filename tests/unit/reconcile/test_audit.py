"""`quorate audit` of a simulated cloud: s0 runs on cmp0, and s1 on cmp1. tests/lab has the real tables and libvirt."""

import asyncio

import pytest

from quorate.cli.watching.audit import show
from quorate.reconcile import audit

from . import simulated

S0, S1 = simulated.domain(0), simulated.domain(1)
OFF, PAUSED = S0 | {"is_running": False, "sizes": {}}, S0 | {"is_paused": True}
OF_S0 = "UPDATE nova.instances SET {} WHERE uuid = 's0'"
NOW = "updated_at = UTC_TIMESTAMP()"
WITHOUT_S0 = (
    "DELETE FROM nova.instances WHERE uuid = 's0'; DELETE FROM nova.block_device_mapping WHERE volume_id = 'v0'"
)
BEGUN = """UPDATE nova.block_device_mapping SET attachment_id = NULL WHERE volume_id = 'v0';
    UPDATE cinder.volumes SET status = 'available' WHERE id = 'v0'"""
EMPTY_IMAGE = """INSERT glance.images SET id = 'i0', status = 'queued';
    INSERT glance.image_properties SET image_id = 'i0', name = 'instance_uuid', value = 's0'"""
MOVE = f"""{OF_S0.format("task_state = 'resize_migrated', host = 'cmp1'")}; INSERT nova.migrations SET uuid = 'm0',
    instance_uuid = 's0', source_compute = 'cmp0', dest_compute = 'cmp1', status = 'interrupted'"""


@pytest.fixture
def audited(sql, tmp_path, monkeypatch):
    monkeypatch.setattr(audit, "REPEAT_AFTER", 0)

    def run(statements="", later="", **changed):
        async def work():
            async with simulated.cloud(sql, tmp_path, 2, 2) as (domains, look):
                await sql.run(statements)
                domains |= changed
                if later:
                    monkeypatch.setattr(audit.asyncio, "sleep", lambda _: sql.run(later))
                return await look()

        return asyncio.run(work())

    return run


@pytest.mark.parametrize(
    ("statements", "domains", "kinds"),
    [
        ("", {}, ""),
        ("", {"cmp1": [S1, S0]}, "server-runs-twice"),
        (OF_S0.format(f"task_state = 'migrating', {NOW}"), {"cmp1": [S1, S0]}, "server-runs-twice"),
        (OF_S0.format(f"task_state = 'migrating', {NOW}"), {"cmp1": [S1, PAUSED]}, ""),
        (OF_S0.format("vm_state = 'resized'"), {"cmp1": [S1, OFF]}, ""),
        (OF_S0.format("task_state = 'resize_migrated', host = 'cmp1'"), {"cmp0": [OFF]}, "busy-server"),
        ("", {"cmp1": [S1, OFF]}, "leftover-copy"),
        ("", {"cmp0": [], "cmp1": [S1, S0]}, "moved-server"),
        ("", {"cmp0": []}, "deleted-server"),
        (OF_S0.format("vm_state = 'error'"), {"cmp0": []}, ""),
        (OF_S0.format("vm_state = 'error'"), {}, "running-server"),
        ("", {"cmp0": [OFF]}, "stopped-server"),
        (WITHOUT_S0, {}, "newer-server"),
        (WITHOUT_S0, {"cmp0": []}, "unused-attachment unused-allocation"),
        (WITHOUT_S0, {"cmp0": None}, ""),
        ("UPDATE cinder.volume_attachment SET id = 'other' WHERE id = 'v0'", {}, "unknown-attachment"),
        ("", {"cmp0": [S0 | {"sizes": {"v0": 2}}]}, "larger-volume"),
        ("", {"cmp0": [S0 | {"volumes": {}}]}, "deleted-attachment"),
        (f"UPDATE cinder.volumes SET status = 'attaching', {NOW}", {"cmp0": [S0 | {"volumes": {}}]}, ""),
        ("UPDATE cinder.volumes SET status = 'detaching' WHERE id = 'v0'", {}, "busy-volume"),
        (BEGUN, {"cmp0": [S0 | {"volumes": {}}]}, "busy-volume"),
        (EMPTY_IMAGE, {}, "unfinished-snapshot"),
        (f"{EMPTY_IMAGE}; UPDATE glance.images SET {NOW}", {}, ""),
        (f"{MOVE}; UPDATE nova.instances SET {NOW}", {"cmp0": [OFF]}, "busy-server"),
        ("UPDATE neutron.ml2_port_bindings SET host = 'cmp1'", {}, "misplaced-port"),
        ("UPDATE placement.allocations SET resource_provider_id = 1", {}, "missing-allocation"),
    ],
)
def test_each_difference_has_a_command(audited, statements, domains, kinds):
    found = audited(statements, **domains)
    assert [each.kind for each in found.differences] == kinds.split()
    assert all(each.text.endswith("`") for each in found.differences)
    assert [*found.silent] == [name for name, own in domains.items() if own is None]


@pytest.mark.parametrize(("recorded", "stopped"), [("cmp0", "cmp1"), ("cmp1", "cmp0")])
def test_the_copy_to_stop_is_the_one_that_nova_lacks(audited, recorded, stopped):
    found = audited(OF_S0.format(f"host = '{recorded}'"), cmp1=[S1, S0])
    assert f"Run on {stopped} at once" in found.differences[0].text


def test_a_move_that_waits_for_a_dead_node_has_the_command_that_ends_it(audited):
    found = audited(MOVE, cmp0=[OFF], cmp1=None)
    assert found.differences[0].text.endswith("--disable-reason 'quorate: fenced' cmp1 nova-compute`")


def test_planned_work_spares_a_server_that_a_reboot_would_damage(audited):
    before = audited(cmp1=[S1 | {"sizes": {"v1": 2}}])
    after = audited("DELETE FROM cinder.volume_attachment WHERE id = 'v0'", cmp1=[S1 | {"sizes": {"v1": 2}}])
    assert ([*before.endangered], [*after.endangered]) == ([], ["s0"])
    assert [each.kind for each in after.since(before)] == ["unknown-attachment"]


def test_a_passing_difference_is_none(audited):
    assert not audited(later=OF_S0.format("vm_state = 'stopped'"), cmp0=[OFF]).differences


def test_a_name_stays_text(audited, capsys):
    show(audited(cmp0=[OFF | {"name": "[red]\x1b[2J\n✓ :ab:"}]))
    assert "Server [red]\\x1b[2J\\n✓ :ab: (s0) is off" in capsys.readouterr().out
