"""The images in scheduled backups: the program of the nodes with its real files, and an SSH server."""

import asyncio
import fcntl
import json
import os
import shutil
import time

import pytest
from tests.programs import need
from tests.unit.backup.test_images import FIRST, LARGE, SECOND, store_of
from tests.unit.backup.test_remotes import over_ssh
from tests.unit.backup.test_schedule import Node

from quorate.backup import images
from quorate.backup.opening import open_target
from quorate.backup.signed import archive
from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.node.backups import stored_images
from quorate.services.blocks.backup_schedule import IMAGES_RESULT, IMAGES_TIMER
from quorate.site import Site

DAYS = [f"2026070{day}T000000Z" for day in (1, 2, 3)]


class Glance(Node):
    """A host with the mounted store, and the operator's view of the target."""

    def __init__(self, folder, site, sshd):
        super().__init__(folder / "a", site, folder / "nowhere")
        self.store, self.vault, self.sshd = folder / "images", folder / "vault", sshd
        self.target, self.key = open_target(site), site.secrets.read("backup-key")
        self.store.mkdir()
        self.set("images", images={"folder": str(self.store), "mount": "/"})

    def upload(self, name, content, age=60):
        (self.store / name).write_bytes(content)
        os.utime(self.store / name, (0, time.time() - age))

    def add_backup(self, name):
        (self.vault / "small" / name).mkdir(parents=True)
        (self.vault / "small" / name / "backup.json").touch()

    def run(self):
        return self.tick("scheduled_images", IMAGES_RESULT)

    def run_later(self):
        known = json.loads(self.path(IMAGES_RESULT).read_text())
        self.path(IMAGES_RESULT).write_text(json.dumps(known | {"latest": 1}))
        return self.run()

    def listed(self, backup):
        return asyncio.run(stored_images.listed(archive(self.target, "small", self.key), backup))

    def copies(self):
        return sorted(self.vault.glob("small.images/*"))

    def operate(self, function, *arguments):
        async def run():
            async with store_of(self.sshd, self.store) as store:
                return await function(store, self.target, "small", *arguments)

        return asyncio.run(run())


@pytest.fixture
def node(tmp_path, sshd):
    need("age", "rclone")
    path = over_ssh(tmp_path, sshd).path
    text = path.read_text().replace("{to:", "{every: 6h, keep: 30d, to:")
    path.write_text(text.replace("services: {", "services: {identity: {}, image: {on: [a, b]}, "))
    node = Glance(tmp_path, Site.open(path), sshd)
    node.add_backup(DAYS[0])
    node.upload(FIRST, LARGE)
    return node


def test_an_image_that_existed_only_between_two_backups_comes_back(node):
    assert node.run() == ""
    (node.store / FIRST).unlink()
    node.upload(SECOND, b"")
    assert node.run() == ""
    node.add_backup(DAYS[1])
    assert node.run_later() == ""
    assert (set(node.listed(DAYS[0])), set(node.listed(DAYS[1]))) == ({FIRST, SECOND}, {SECOND})
    assert len(node.copies()) == 2
    found = asyncio.run(images.search(node.target, "small", {FIRST}, node.key))
    node.operate(images.restore, FIRST, found[FIRST], node.key)
    assert (node.store / FIRST).read_bytes() == LARGE
    assert node.run() == ""
    assert (node.listed(DAYS[1])[FIRST], len(node.copies())) == (found[FIRST], 2), "it isn't copied again"


def test_an_image_that_is_deleted_just_after_a_backup_belongs_to_it(node):
    assert node.run() == ""
    node.add_backup(DAYS[1])
    (node.store / FIRST).unlink()
    assert node.run() == ""
    assert set(node.listed(DAYS[1])) == {FIRST}


def test_the_schedule_and_the_operator_share_their_copies(node):
    node.operate(images.save, DAYS[0], node.key, print)
    node.upload(SECOND, b"second")
    assert node.run() == ""
    assert set(node.operate(images.save, DAYS[1], node.key, print)) == {FIRST, SECOND}
    shutil.rmtree(node.vault / "small" / DAYS[1])
    for each in node.copies():
        os.utime(each, (1e9, 1e9))
    assert asyncio.run(stored_images.prune(archive(node.target, "small", node.key))) == 0
    assert len(node.copies()) == 2


def test_an_upload_is_copied_when_it_is_complete(node):
    node.upload(SECOND, b"com", age=-9)
    assert node.run() == ""
    assert set(node.listed(DAYS[0])) == {FIRST}
    for content in (b"compl", b"complete"):  # the client has paused
        node.upload(SECOND, content)
        assert node.run() == ""
        assert node.listed(DAYS[0])[SECOND].size == len(content)


def test_a_failure_is_reported_and_the_next_run_continues(node):
    (node.vault / "small.images").touch()  # isn't a folder
    assert "the target can't be used" in node.run()
    assert node.listed(DAYS[0]) == {}
    (node.vault / "small.images").unlink()
    assert node.run() == ""
    node.copies()[0].unlink()
    assert node.run_later() == ""
    assert len(node.copies()) == 1, "a lost copy is made again"


def test_only_old_copies_without_a_backup_are_deleted(node):
    node.upload(SECOND, b"second")
    assert node.run() == ""
    (node.store / FIRST).unlink()
    assert node.run() == ""
    first, second = node.copies()
    for each in (first, second):
        os.utime(each, (1e9, 1e9))
    (running := first.with_name("of-a-running-backup.age")).touch()
    node.add_backup(DAYS[1])
    assert node.run_later() == ""
    assert node.copies() == [first, second, running]
    node.add_backup(DAYS[2])
    (node.vault / "small" / "README").touch()  # isn't a backup
    listed = node.vault / "small" / DAYS[0] / "images-scheduled.json"
    for damaged in (json.dumps(json.loads(listed.read_text()) | {"images": {}}), "{"):
        listed.write_text(damaged)
        assert "is damaged, so no old image is deleted" in node.run_later()
        assert first.exists()
    shutil.rmtree(node.vault / "small" / DAYS[0])
    assert node.run() == ""
    assert node.copies() == [second, running]


def test_only_one_host_with_the_mounted_store_works(node):
    with node.store.with_suffix(".backup-lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert node.run() == ""
    node.set("images", images={"folder": str(node.store), "mount": str(node.store)})
    assert node.run() == ""
    assert node.copies() == []


@pytest.mark.parametrize(("every", "hosts"), [(", every: 6h", {"b", "c"}), ("", set())])
def test_the_timer_is_on_the_hosts_of_the_images(every, hosts):
    services = f"database: {{backup: {{to: 's3://bucket'{every}}}}}, identity: {{}}, image: {{on: [b, c]}}"
    design = work_out(load(f"cluster: x\nnodes: [a, b, c]\nservices: {{{services}}}".encode(), "x.yaml"))
    assert {host.name for host in design.hosts.values() for unit in host.units if unit.name == IMAGES_TIMER} == hosts
    assert all(len({file.path for file in host.files}) == len(host.files) for host in design.hosts.values())
