"""Binary logs of a running MariaDB, copied into the folder of a backup."""

import asyncio
import json
import subprocess
import time
from pathlib import Path

import pytest
from tests.mariadb import Server
from tests.unit.backup.conftest import scratch_of
from tests.unit.hosts.conftest import Sshd

from quorate.backup import logs, making
from quorate.backup.catalogue import Backup, Unusable, new_name
from quorate.backup.logs import Copied, Gap
from quorate.backup.targets import Target


async def backed_up(sshd: Sshd, server: Server, target: Target, key: bytes) -> Backup:
    async with scratch_of(sshd, server) as scratch:
        return await making.make(scratch.host, scratch.live, target, "lab", key, print)


async def copied(sshd: Sshd, server: Server, target: Target, backup: Backup, key: bytes) -> Copied:
    async with scratch_of(sshd, server) as scratch:
        return await logs.copy([await logs.running(scratch.host, scratch.live)], target, backup, key)


def opened(target: Target, backup: Backup, found: Copied, key: bytes, folder: Path) -> list[str]:
    """The statements in each part, read without Quorate."""
    (folder / "key").write_bytes(key)
    texts = []
    for part in found.parts:
        command = f"age -d -i key {target.folder / backup.path / part.name} | zstd -dc > log && mariadb-binlog log"
        texts.append(subprocess.run(command, shell=True, cwd=folder, capture_output=True, check=True, text=True).stdout)
    return texts


def test_each_change_is_copied_once(sshd: Sshd, server: Server, target: Target, key: bytes, tmp_path: Path) -> None:
    made = asyncio.run(backed_up(sshd, server, target, key))
    assert made.position
    assert made.position.log == "binlog.000001"
    server.ask("INSERT INTO keystone.project VALUES (10, 'first')")
    first = asyncio.run(copied(sshd, server, target, made, key))
    server.ask("FLUSH BINARY LOGS")
    server.ask("INSERT INTO keystone.project VALUES (11, 'second')")
    second = asyncio.run(copied(sshd, server, target, made, key))
    third = asyncio.run(copied(sshd, server, target, made, key))
    assert second.parts[: len(first.parts)] == first.parts
    assert third.parts == second.parts, "nothing was written since"
    assert made.time < first.time < second.time < third.time
    texts = opened(target, made, third, key, tmp_path)
    assert ["'first'" in text for text in texts] == [True, False, False]
    assert ["'second'" in text for text in texts] == [False, False, True]
    assert "CREATE DATABASE" not in "".join(texts), "this is in the backup"


def test_the_next_backup_completes_the_changes_of_the_last(
    sshd: Sshd, server: Server, target: Target, key: bytes, tmp_path: Path
) -> None:
    old = asyncio.run(backed_up(sshd, server, target, key))
    server.ask("INSERT INTO keystone.project VALUES (10, 'between')")
    new = asyncio.run(backed_up(sshd, server, target, key))
    found = asyncio.run(logs.copied(target, old, key))
    assert found.time >= new.time
    assert "'between'" in "".join(opened(target, old, found, key, tmp_path))
    assert asyncio.run(logs.copied(target, new, key)) == Copied((), new.time)


def test_a_backup_in_the_same_second_replaces_no_other(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    taken = {new_name(time.time() + seconds) for seconds in range(2)}
    for name in taken:
        (target.folder / "lab" / name).mkdir(parents=True)
    assert asyncio.run(backed_up(sshd, server, target, key)).name > max(taken)


def test_a_gap_in_the_logs_is_a_failure(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    made = asyncio.run(backed_up(sshd, server, target, key))
    server.ask("FLUSH BINARY LOGS")
    server.ask("PURGE BINARY LOGS TO 'binlog.000002'")
    with pytest.raises(Gap, match="are missing in the binary logs"):
        asyncio.run(copied(sshd, server, target, made, key))
    made = asyncio.run(backed_up(sshd, server, target, key))  # goes on in spite of it
    assert made.position
    server.ask("RESET MASTER")  # a log of the same name, like that of a new server
    server.ask("FLUSH BINARY LOGS")
    with pytest.raises(Gap):
        asyncio.run(copied(sshd, server, target, made, key))


def test_a_changed_list_is_reported_and_replaced(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    made = asyncio.run(backed_up(sshd, server, target, key))
    asyncio.run(copied(sshd, server, target, made, key))
    path = target.folder / made.path / "logs.json"
    path.write_text(json.dumps({**json.loads(path.read_text()), "time": made.time + 9}))
    with pytest.raises(Unusable, match="was changed after it was made"):
        asyncio.run(copied(sshd, server, target, made, key))
    assert asyncio.run(copied(sshd, server, target, made, key)).time != made.time + 9
