"""The weekly verification by the nodes, with a running MariaDB and an SSH server."""

import asyncio
import json
import shutil

import pytest
from tests.unit.backup.conftest import ROWS, scratch_of
from tests.unit.backup.test_schedule import Node, found, site

from quorate.backup.opening import open_target
from quorate.services.blocks import node_programs
from quorate.services.blocks.backup_schedule import PROGRAMS, RESULT, VERIFIED_RESULT

__all__ = ["site"]


def owners(tmp_path):
    """For how many keys the only backup is encrypted."""
    (data,) = tmp_path.glob("vault/small/*/database.age")
    return data.read_bytes().partition(b"\n--- ")[0].count(b"-> X25519")


def result(node):
    return json.loads(node.path(VERIFIED_RESULT).read_text())


def back_up_again(node, tmp_path):
    node.set(keep=None)  # otherwise the target must have a verified backup
    shutil.rmtree(tmp_path / "vault")
    node.path(RESULT).unlink()
    return node.tick()


def test_one_backup_is_verified_each_week(tmp_path, site, server, sshd):
    node = Node(tmp_path / "a", site, server.socket)
    assert node.tick() == ""
    first = result(node)
    assert first["latest"] > node.result["latest"] and not first["problem"]
    assert not node.scratch.exists()
    assert not any(b"AGE-SECRET-KEY" in each.read_bytes() for each in node.folder.rglob("*") if each.is_file())

    assert back_up_again(node, tmp_path) == ""
    assert (result(node), owners(tmp_path)) == (first, 1)

    node.path(VERIFIED_RESULT).write_text(json.dumps({**first, "latest": first["latest"] - 6.8 * 86400}))
    assert back_up_again(node, tmp_path) == ""
    assert result(node)["latest"] > first["latest"]
    assert owners(tmp_path) == 2

    async def restored(made):
        async with scratch_of(sshd, server) as scratch:
            await scratch.fill(open_target(site), made, site.secrets.read("backup-key"))
            return await scratch.check(made)

    assert asyncio.run(restored(*found(site))) == (ROWS, []), "the operator's key opens it, too"


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        ("os.truncate(data, made['size'] - 1)", "this backup is truncated"),
        ("os.pwrite(os.open(data, os.O_WRONLY), bytes(9), 999)", "its checksum is wrong"),
        ("os.unlink(data)", "it has 0 bytes"),
        ("made['signature'] = ''", "was changed after it was made"),
        ("made['rows'] = {'keystone': {'user': 4}}", "keystone.user has 3 rows instead of 4"),
        ("made['used'] = 1 << 60", "MiB must stay free"),
    ],
)
def test_a_failure_is_reported_and_leaves_no_data(tmp_path, site, server, damage, message):
    node = Node(tmp_path / "a", site, server.socket)
    node.path(f"{PROGRAMS}/damaging.py").write_text(f"""\
import os, pathlib, sys
sys.path.insert(0, "{node.path(node_programs.FOLDER)}")
from quorate.node.backups import scheduled_backup
async def make(schedule, name, keys, real=scheduled_backup.make):
    await real(schedule, name, keys)
    made = await schedule.archive.description(name)
    data = os.path.join({str(tmp_path)!r}, "vault/small", name, "database.age")
    {damage}
    pathlib.Path(data).with_name("backup.json").write_bytes(schedule.archive.keys.seal(made))
scheduled_backup.make = make
scheduled_backup.main(*sys.argv[1:])
""")
    assert message in node.tick("damaging")
    assert message in result(node)["problem"]
    assert "latest" not in result(node), "so the next backup is verified, too"
    assert not node.scratch.exists()


def test_the_data_of_an_interrupted_run_is_deleted_after_a_failover(tmp_path, site):
    node = Node(tmp_path / "a", site, tmp_path / "nowhere")
    (node.scratch / "data").mkdir(parents=True)
    assert node.tick() == ""
    assert not node.scratch.exists()
