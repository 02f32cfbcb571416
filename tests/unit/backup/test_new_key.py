"""Backups across a rotation of their key."""

import asyncio
import os
from types import SimpleNamespace

import pytest
from tests.unit.backup.conftest import scratch_of
from tests.unit.backup.test_images import FIRST, LARGE, SECOND
from tests.unit.backup.test_schedule import Node, aged, site
from tests.unit.backup.test_scheduled_images import DAYS, node

from quorate.backup import catalogue, images, logs, replay, settings, site_settings
from quorate.backup.opening import open_target
from quorate.backup.signed import Unusable, archive
from quorate.backup.site import KEY, key_of
from quorate.credentials import age
from quorate.credentials.rollover import Stage, roll
from quorate.node.backups import stored_images
from quorate.progress import Silent
from quorate.reconcile.records import Sql
from quorate.services.blocks.backup_schedule import FOLDER

__all__ = ["node", "site"]


def advance(site, stage):
    if stage is Stage.SWITCH:
        site.secrets.retire(KEY, site.secrets.read(KEY))
    roll(site.secrets.path(KEY), stage, age.new)


def send(host, *names):
    for name in names or ("public-key", "signing-key"):
        host.path(f"{FOLDER}/{name}").write_bytes(host.site.secret(f"backup/{name}"))


def test_an_older_backup_is_restored_with_the_changes_of_every_stage(tmp_path, site, sshd, server):
    hosts = first, second = [Node(tmp_path / name, site, server.socket) for name in "ab"]
    assert first.tick() == ""
    for stage in Stage:
        advance(site, stage)
        send(first, "public-key")  # `apply` is interrupted, and the other host is a stage behind
        for host in hosts:
            server.ask("INSERT INTO keystone.password VALUES (1)")
            assert host.copy_changes() == ""
        send(first)
        send(second)

    async def restored(target, key):
        backup = await catalogue.latest(target, "small", key)
        async with scratch_of(sshd, server) as scratch:
            await scratch.verify(target, backup, key)
            until = (await logs.copied(target, backup, key)).time
            await replay.restore(scratch, target, backup, key, Silent(), [], until)
            return await Sql(scratch.host, scratch.socket).rows(("keystone", "password"), "user")

    assert len(asyncio.run(restored(open_target(site), key_of(site)))) == 7


def test_the_schedule_deletes_older_backups_and_the_old_key_opens_no_new_one(tmp_path, site, server):
    host, old, vault = Node(tmp_path / "a", site, server.socket), key_of(site), tmp_path / "vault/small"
    host.set(every=-3600)
    for day in DAYS[:2]:
        assert host.tick() == ""
        aged(site, max(vault.iterdir()), day)
    (vault / DAYS[0] / "verified.json").unlink()
    for stage in Stage:
        advance(site, stage)
    send(host)
    assert host.tick() == ""
    assert min(vault.iterdir()).name == DAYS[1]
    assert asyncio.run(catalogue.latest(open_target(site), "small", site.secrets.read(KEY)))
    with pytest.raises(Unusable, match="another key"):
        asyncio.run(catalogue.latest(open_target(site), "small", old))


def test_the_images_of_both_keys_stay_and_come_back(node):
    assert node.run() == ""
    for stage in Stage:
        advance(node.site, stage)
    send(node)
    (node.store / FIRST).unlink()
    node.add_backup(DAYS[1])
    node.upload(SECOND, b"new")
    assert node.run() == ""
    (node.store / SECOND).unlink()
    key = key_of(node.site)
    for each in node.copies():
        os.utime(each, (1, 1))
    assert asyncio.run(stored_images.prune(archive(node.target, "small", key))) == 0
    for name, image in asyncio.run(images.search(node.target, "small", (FIRST, SECOND), key)).items():
        node.operate(images.restore, name, image, key)
    assert [(node.store / name).read_bytes() for name in (FIRST, SECOND)] == [LARGE, b"new"]


def test_the_old_key_opens_no_state_folder_with_coming_secrets(tmp_path, site, target):
    async def run(*_):
        return SimpleNamespace(stdout="")

    old = key_of(site)
    for stage in Stage:
        asyncio.run(site_settings.save(site, SimpleNamespace(run=run), target, f"small/before-{stage}", Silent()))
        advance(site, stage)
    with pytest.raises(Unusable, match="another key"):
        asyncio.run(settings.restore(target, "small/before-2", tmp_path / "stolen", old))
    for stage in Stage:
        assert asyncio.run(settings.restore(target, f"small/before-{stage}", tmp_path / str(stage), key_of(site)))
