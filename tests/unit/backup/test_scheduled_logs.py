"""Changes that the nodes copy: their program with its real files, a running MariaDB, and servers for SFTP and S3."""

import asyncio
import dataclasses
import json
import os
import shutil
import signal
from pathlib import Path

import pytest
from tests.mariadb import Server
from tests.programs import need
from tests.unit.backup.test_remotes import create_bucket, in_s3, s3
from tests.unit.backup.test_replay import backed_up, copy, names_at, next_second
from tests.unit.backup.test_schedule import Node, site
from tests.unit.hosts.conftest import Sshd

from quorate.backup import catalogue, logs
from quorate.backup.catalogue import Backup
from quorate.backup.logs import Copied
from quorate.backup.opening import open_target
from quorate.backup.remotes import Remote
from quorate.backup.signed import Unusable
from quorate.backup.targets import Target
from quorate.node.backups.changes import Log, Position, Segment, missing
from quorate.services.blocks.backup_schedule import LOGS_RESULT
from quorate.site import Site

__all__ = ["s3", "site"]

KEY = "backup-key"


TARGET_TIMEOUT = 900
"""Seconds, for a busy machine."""


def node_of(folder: Path, site: Site, server: Server, patience: float = TARGET_TIMEOUT) -> Node:
    node = Node(folder, site, server.socket)
    node.set(cluster="lab")
    patch(node, "scheduled_logs", "TARGET_TIMEOUT = 60", f"TARGET_TIMEOUT = {patience}")
    return node


def target_of(site: Site) -> Target:
    target = open_target(site)
    target.patience = TARGET_TIMEOUT
    return target


def patch(node: Node, program: str, old: str, new: str) -> None:
    """Changes a constant of a program."""
    [path] = node.folder.glob(f"**/node/backups/{program}.py")
    text = path.read_text()
    assert old in text
    path.write_text(text.replace(old, new))


def backups(site: Site) -> list[tuple[Backup, Copied]]:
    """All backups with the changes in their folders, as an operator's commands see them."""

    async def read() -> list[tuple[Backup, Copied]]:
        target, key = target_of(site), site.secrets.read(KEY)
        found = [await catalogue.read(target, "lab", name, key) for name in await target.names("lab")]
        return [(each, await logs.copied(target, each, key)) for each in found]

    return asyncio.run(read())


def test_every_second_comes_back_from_the_target_alone(tmp_path: Path, site: Site, sshd: Sshd, server: Server) -> None:
    a, b = (node_of(tmp_path / name, site, server) for name in "ab")
    patch(b, "changes", "MANY = 60", "MANY = 2")
    target, key = target_of(site), site.secrets.read(KEY)
    assert a.copy_changes() == "", "there is no backup yet"
    assert a.tick() == ""
    server.ask("INSERT INTO keystone.project VALUES (10, 'first')")
    assert a.copy_changes() == ""
    server.ask("INSERT INTO keystone.project VALUES (11, 'second')")
    second = next_second()
    server.ask("DELETE FROM keystone.project WHERE id > 9")
    assert b.copy_changes() == "", "after a failover"
    [(first_backup, changes)] = backups(site)
    assert len(changes.parts) == 2
    server.ask("INSERT INTO keystone.project VALUES (12, 'third')")
    assert b.copy_changes() == ""
    [(_, changes)] = backups(site)
    assert len(changes.parts) == 1, "a single part replaces many"
    assert asyncio.run(names_at(sshd, server, target, key, second, lost=True)) == ["first", "second"]

    # The next backup, and the changes just before it
    a.set(every=0)
    server.ask("INSERT INTO keystone.project VALUES (13, 'fourth')")
    fourth = next_second()
    assert a.tick() == ""
    assert a.copy_changes() == ""
    (old, old_changes), (new, new_changes) = backups(site)
    assert old == first_backup
    assert old_changes.time > new.time > fourth
    assert new_changes.time == json.loads(a.path(LOGS_RESULT).read_text())["latest"]
    assert asyncio.run(names_at(sshd, server, target, key, fourth, lost=True)) == ["third", "fourth"]


def test_operators_and_nodes_continue_the_same_changes(tmp_path: Path, site: Site, sshd: Sshd, server: Server) -> None:
    node, target, key = node_of(tmp_path / "a", site, server), target_of(site), site.secrets.read(KEY)
    made = asyncio.run(backed_up(sshd, server, target, key))
    for number in (10, 11, 12):
        server.ask(f"INSERT INTO keystone.project VALUES ({number}, 'name-{number}')")
        if number == 11:
            asyncio.run(copy(sshd, server, target, made, key))
        else:
            assert node.copy_changes() == ""
    until = next_second()
    assert node.copy_changes() == ""
    [(found, changes)] = backups(site)
    assert (found, len(changes.parts)) == (made, 3)
    names = asyncio.run(names_at(sshd, server, target, key, until, lost=True))
    assert names == ["name-10", "name-11", "name-12"]


def test_a_list_that_was_changed_or_half_replaced(tmp_path: Path, site: Site, server: Server) -> None:
    node = node_of(tmp_path / "a", site, server)
    assert node.tick() == ""
    server.ask("INSERT INTO keystone.project VALUES (10, 'first')")
    assert node.copy_changes() == ""
    [(made, before)] = backups(site)
    path = tmp_path / "vault" / made.path / "logs.json"
    path.rename(f"{path}.partial")  # rclone stopped after it had deleted the old list
    assert backups(site) == [(made, before)]
    assert node.copy_changes() == ""
    [(_, after)] = backups(site)
    assert after.parts == before.parts

    path.write_text(path.read_text().replace(before.parts[0].sha256, "0" * 64))
    with pytest.raises(Unusable, match="was changed after it was made"):
        backups(site)
    assert "was changed after it was made" in node.copy_changes()  # and copied again, as MariaDB has all changes
    [(_, renewed)] = backups(site)
    assert [each.end for each in renewed.parts] == [before.parts[0].end]
    assert renewed.parts[0].name != before.parts[0].name

    other = path.parent.parent / "20260701T000000Z"
    shutil.copytree(path.parent, other)
    copied = dataclasses.replace(made, name=other.name)
    with pytest.raises(Unusable, match="belongs to another backup"):
        asyncio.run(logs.copied(target_of(site), copied, site.secrets.read(KEY)))


def test_missing_changes_are_reported(tmp_path: Path, site: Site, server: Server) -> None:
    node = node_of(tmp_path / "a", site, server)
    assert node.tick() == ""
    assert node.copy_changes() == ""
    before = backups(site)
    server.ask("RESET MASTER")  # like a new server
    server.ask("FLUSH BINARY LOGS")
    assert "don't have all changes since backup" in node.copy_changes()
    assert backups(site) == before
    node.set(every=0)
    next_second()
    assert node.tick() == ""
    assert node.copy_changes() == ""


def test_a_target_that_hangs_ends_the_run(tmp_path: Path, site: Site, sshd: Sshd, server: Server) -> None:
    node = node_of(tmp_path / "a", site, server, patience=1)
    os.kill(sshd.process.pid, signal.SIGSTOP)
    try:
        assert node.copy_changes() == "the target hasn't answered for 1 s\n"
    finally:
        os.kill(sshd.process.pid, signal.SIGCONT)


def test_changes_in_s3(tmp_path: Path, s3: str, server: Server) -> None:
    need("rclone")
    plain = in_s3(tmp_path, s3)
    plain.path.write_text(plain.path.read_text().replace("{to:", "{every: 6h, to:"))
    site = Site.open(plain.path)
    target = target_of(site)
    assert isinstance(target, Remote)
    create_bucket(target)
    node = node_of(tmp_path / "a", site, server)
    assert node.copy_changes() == ""
    assert node.tick() == ""
    server.ask("INSERT INTO keystone.project VALUES (10, 'first')")
    assert (node.copy_changes(), node.copy_changes()) == ("", "")
    [(made, changes)] = backups(site)
    assert changes.time > made.time
    assert len(changes.parts) == 1


def test_many_parts_of_a_log_become_one() -> None:
    """Only those of the last log, and only once."""

    def part(log: int, start: int, end: int) -> Segment:
        return Segment("", f"binlog.{log}", log, start, end, 1, "", 0)

    old = [part(1, 50, 99), *(part(2, start, start + 1) for start in range(60))]
    server = [Log("binlog.1", 1, 99), Log("binlog.2", 2, 60), Log("binlog.3", 3, 7)]
    assert missing(old, old[-1].position, server, 9) == (old[:1], [(server[1], 0, 3), (server[2], 0, 9)])
    assert missing(old[:-1], old[-2].position, server, 9) == (old[:-1], [(server[1], 59, 3), (server[2], 0, 9)])
    assert missing(old, old[-1].position, server[2:], 9) is None
    assert missing([], None, server, 9) is None
    assert missing([], Position("binlog.1", 1, 50), server[:1], 9) == ([], [(server[0], 50, 9)])
