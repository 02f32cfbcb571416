"""Backups of a running MariaDB, and their restoration."""

import asyncio
import contextlib
import dataclasses
import threading

import pymysql
import pytest
from tests.mariadb import GALERA, Server, galera
from tests.ports import free_port
from tests.unit.backup.conftest import ROWS, options, scratch_of
from tests.unit.hosts.conftest import Sshd

from quorate.backup import catalogue, making
from quorate.backup.catalogue import Backup, Unusable
from quorate.backup.targets import Target
from quorate.credentials import age
from quorate.errors import HostError
from quorate.node.backups.archive import DATA, DESCRIPTION
from quorate.node.backups.backup import Counter
from quorate.node.backups.exchange import rename


async def backed_up(sshd: Sshd, server: Server, target: Target, key: bytes) -> Backup:
    async with scratch_of(sshd, server) as scratch:
        return await making.make(scratch.host, scratch.live, target, "lab", key, print)


@pytest.mark.parametrize(
    "server",
    [
        pytest.param(options(), id="a single server"),
        pytest.param(galera(free_port()), id="Galera", marks=pytest.mark.needs(GALERA)),
    ],
    indirect=True,
)
def test_deleted_data_comes_back(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    made = asyncio.run(backed_up(sshd, server, target, key))
    assert made.rows in (ROWS, None)  # None: the count began too late
    server.ask("SET foreign_key_checks = 0; DROP TABLE keystone.user")  # `password` still refers to it
    server.ask("DELETE FROM keystone.project WHERE id = 2")
    server.ask("CREATE TABLE keystone.later (id INT)")
    server.ask("INSERT INTO glance.images VALUES (2, '')")
    server.ask("CREATE DATABASE keystone_restoring")  # an interrupted restore
    server.ask("CREATE TABLE keystone_restoring.project (id INT)")

    async def restore() -> tuple[dict[str, str], dict[str, int]]:
        async with scratch_of(sshd, server) as scratch:
            await scratch.fill(target, await catalogue.latest(target, "lab", key), key)
            assert (await scratch.check(dataclasses.replace(made, rows=ROWS)))[1] == []
            expected = {"keystone": {"project": 2, "user": 4, "role": 1}}
            wrong = (await scratch.check(dataclasses.replace(made, rows=expected)))[1]
            assert wrong == ["keystone.user has 3 rows instead of 4", "keystone.role is missing"]
            found = await scratch.compare()
            assert found.backup == ROWS
            assert found.live == {"keystone": {"later": 0, "password": 1, "project": 1}, "glance": {"images": 2}}
            assert not found.fixed
            kept = await scratch.exchange(["keystone"], "20270201_030000")
            return kept, await scratch.kept()

    kept, sizes = asyncio.run(restore())
    assert kept == {"keystone": "keystone_replaced_20270201_030000"}
    assert list(sizes) == list(kept.values())
    assert server.ask("SELECT name FROM keystone.project WHERE id = 2") == ["Übung", "`x`", "'y'"]
    assert server.ask("SELECT COUNT(*) FROM keystone.user") == ["3"]
    assert server.ask("SELECT COUNT(*) FROM glance.images") == ["2"]  # wasn't restored
    assert server.ask("SELECT COUNT(*) FROM keystone_replaced_20270201_030000.later") == ["0"]
    assert "keystone_restoring" not in server.ask("SHOW DATABASES")
    with (
        pymysql.connect(unix_socket=str(server.socket), user="root") as session,
        session.cursor() as cursor,
        pytest.raises(pymysql.IntegrityError, match="foreign key"),
    ):
        cursor.execute("INSERT INTO keystone.user (project) VALUES (9)")
    server.ask("DELETE FROM keystone.password")
    server.ask("DELETE FROM keystone.user WHERE id = 1")  # the replaced `password` has no say

    async def discard() -> None:
        async with scratch_of(sshd, server) as scratch:
            await scratch.discard([*kept.values(), "glance"])

    asyncio.run(discard())
    assert {"keystone", "glance"} < set(server.ask("SHOW DATABASES"))
    assert "keystone_replaced_20270201_030000" not in server.ask("SHOW DATABASES")


def test_row_counts_are_exact_while_clients_write(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    server.ask("CREATE DATABASE glance_replaced_20270201_030000")  # an earlier restore has kept it
    server.ask("CREATE TABLE glance_replaced_20270201_030000.images (id INT)")
    ended = threading.Event()

    def write() -> None:
        with (
            pymysql.connect(unix_socket=str(server.socket), user="root", autocommit=True) as session,
            session.cursor() as cursor,
        ):
            while not ended.is_set():
                cursor.execute("INSERT INTO keystone.user (project) VALUES (1)")

    writer = threading.Thread(target=write)
    writer.start()
    try:
        made = asyncio.run(backed_up(sshd, server, target, key))
    finally:
        ended.set()
        writer.join()

    async def check() -> list[str]:
        async with scratch_of(sshd, server) as scratch:
            await scratch.fill(target, made, key)
            return (await scratch.check(made))[1]

    assert asyncio.run(check()) == []


def test_databases_that_cannot_be_exchanged_are_named(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    server.ask("CREATE TRIGGER glance.t BEFORE INSERT ON glance.images FOR EACH ROW SET NEW.id = NEW.id + 1")
    server.ask("CREATE VIEW keystone.broken AS SELECT name FROM keystone.project")
    server.ask("ALTER TABLE keystone.project DROP COLUMN name")

    async def compare() -> object:
        made = await backed_up(sshd, server, target, key)
        async with scratch_of(sshd, server) as scratch:
            await scratch.fill(target, made, key)
            return (await scratch.compare()).fixed

    assert asyncio.run(compare()) == {"glance": "triggers", "keystone": "views"}


def test_an_unusable_backup_has_a_reason_and_restores_nothing(
    sshd: Sshd, server: Server, target: Target, key: bytes
) -> None:
    made = asyncio.run(backed_up(sshd, server, target, key))
    folder = target.folder / "lab" / made.name
    data, description = folder / DATA, folder / DESCRIPTION
    good, text = data.read_bytes(), description.read_text()

    def reason(key: bytes = key) -> str:
        with pytest.raises(Unusable) as caught:
            asyncio.run(catalogue.read(target, "lab", made.name, key))
        return caught.value.what

    assert reason(age.new()) == "this backup was made with another key"
    description.write_text(text.replace('"version": "', '"version": "9'))
    assert reason() == "this backup's description was changed after it was made"
    description.write_text("{}")
    assert reason() == "this isn't a backup that Quorate has made"
    description.write_text(text)
    data.write_bytes(good[:-1])
    assert reason() == f"this backup is truncated: it has {len(good) - 1} bytes instead of {len(good)}"
    description.unlink()
    assert reason() == "this backup is incomplete: it was interrupted, or is still being made"

    async def fill(content: bytes, **other: int) -> None:
        data.write_bytes(content)
        async with scratch_of(sshd, server) as scratch:
            try:
                await scratch.fill(target, dataclasses.replace(made, **other), key)
            finally:
                assert not await scratch.clear()

    damaged = good[: len(good) // 2] + bytes([good[len(good) // 2] ^ 1]) + good[len(good) // 2 + 1 :]
    with pytest.raises(Unusable, match="its checksum is wrong"):
        asyncio.run(fill(damaged))
    with pytest.raises(HostError, match="MiB of free space, and the data needs 1073741824 MiB"):
        asyncio.run(fill(good, used=1 << 50))


def test_without_the_database_no_backup_remains(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    async def make() -> None:
        async with scratch_of(sshd, server) as scratch:
            await making.make(scratch.host, "/nowhere", target, "lab", key, print)

    with pytest.raises(HostError, match="Can't connect to local server"):
        asyncio.run(make())
    assert asyncio.run(target.names("lab")) == []


def test_a_forgotten_transaction_does_not_block_the_swap(server: Server) -> None:
    keystone, other = Counter(str(server.socket)), Counter(str(server.socket))
    with contextlib.closing(keystone), contextlib.closing(other):
        keystone.ask("USE keystone; BEGIN; SELECT id FROM user")
        other.ask("USE glance; BEGIN; SELECT id FROM images")
        rename(str(server.socket), ["keystone.user TO keystone.renamed"], ["keystone"])
        assert other.ask("SELECT @@in_transaction") == [["1"]]
    assert "renamed" in server.ask("SHOW TABLES FROM keystone")
