"""Single tables of a backup replace those in use, with their foreign keys."""

import asyncio
from collections.abc import Sequence

import pytest
from tests.mariadb import Server
from tests.unit.backup.conftest import scratch_of
from tests.unit.hosts.conftest import Sshd

from quorate.backup import making, selection
from quorate.backup.targets import Target
from quorate.errors import HostError, InputError, Refused
from quorate.services.declaration import Table

STAMP = "20270201_030000"
KEPT = f"keystone_replaced_{STAMP}"


def restored(
    sshd: Sshd, server: Server, target: Target, key: bytes, changes: Sequence[str], *tables: Table
) -> dict[str, str]:
    """Makes a backup, changes the data in use, and restores these tables."""

    async def restore() -> dict[str, str]:
        async with scratch_of(sshd, server) as scratch:
            made = await making.make(scratch.host, scratch.live, target, "lab", key, print)
            for statement in changes:
                await asyncio.to_thread(server.ask, statement)
            await scratch.fill(target, made, key)
            selected = selection.of_tables(await scratch.compare(), tables, made)
            return await scratch.exchange(selected.databases, STAMP, selected.tables)

    return asyncio.run(restore())


def fails(server: Server, statement: str) -> bool:
    try:
        server.ask(statement)
    except HostError as error:
        assert "foreign key constraint" in str(error)
        return True
    return False


def test_one_table_comes_back_and_keeps_its_foreign_key(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    changes = ["DELETE FROM keystone.password", "INSERT INTO keystone.user (project) VALUES (2)"]
    assert restored(sshd, server, target, key, changes, ("keystone", "password")) == {"keystone": KEPT}
    assert server.ask("SELECT user FROM keystone.password") == ["1"]
    assert server.ask("SELECT COUNT(*) FROM keystone.user") == ["4"], "other tables stay as they are"
    assert server.ask(f"SHOW TABLES FROM {KEPT}") == ["password"]
    assert "keystone_restoring" not in server.ask("SHOW DATABASES")
    assert fails(server, "INSERT INTO keystone.password VALUES (9)")
    assert fails(server, "DELETE FROM keystone.user WHERE id = 1")
    server.ask("INSERT INTO keystone.password VALUES (4)")
    server.ask(f"INSERT INTO {KEPT}.password VALUES (9)")  # the replaced table has no say any more


def test_a_deleted_table_comes_back_and_others_refer_to_it_again(
    sshd: Sshd, server: Server, target: Target, key: bytes
) -> None:
    changes = ["SET foreign_key_checks = 0; DROP TABLE keystone.user"]
    assert restored(sshd, server, target, key, changes, ("keystone", "user")) == {}
    assert server.ask("SELECT COUNT(*) FROM keystone.user") == ["3"]
    assert fails(server, "INSERT INTO keystone.password VALUES (9)")
    assert fails(server, "INSERT INTO keystone.user (project) VALUES (9)")


def test_tables_that_refer_to_each_other_are_exchanged_together(
    sshd: Sshd, server: Server, target: Target, key: bytes
) -> None:
    both = ("keystone", "user"), ("keystone", "password")
    with pytest.raises(InputError, match=r"keystone\.password refers to keystone\.user") as caught:
        restored(sshd, server, target, key, [], both[0])
    assert caught.value.todo == "Restore the others, too: --table keystone.password"
    changes = ["DELETE FROM keystone.password", "UPDATE keystone.user SET project = 1"]
    assert restored(sshd, server, target, key, changes, *both) == {"keystone": KEPT}
    assert server.ask("SELECT project FROM keystone.user ORDER BY id") == ["1", "1", "2"]
    assert fails(server, "INSERT INTO keystone.password VALUES (9)")
    assert fails(server, "DELETE FROM keystone.project WHERE id = 2")
    server.ask("DELETE FROM keystone.password; DELETE FROM keystone.user; DELETE FROM keystone.project")


def test_rows_whose_counterpart_is_gone_change_nothing(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    changes = ["DELETE FROM keystone.user WHERE project = 2", "DELETE FROM keystone.project WHERE id = 2"]
    both = ("keystone", "user"), ("keystone", "password")
    with pytest.raises(HostError, match=r"refer to rows that keystone\.project no longer has: 1\."):
        restored(sshd, server, target, key, changes, *both)
    assert server.ask("SELECT COUNT(*) FROM keystone.user") == ["2"]
    assert not {"keystone_restoring", KEPT} & set(server.ask("SHOW DATABASES"))
    server.ask("DELETE FROM keystone.password; DELETE FROM keystone.user; DELETE FROM keystone.project")


def test_a_table_with_triggers_is_refused(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    server.ask("CREATE TRIGGER glance.t BEFORE INSERT ON glance.images FOR EACH ROW SET NEW.id = NEW.id + 1")
    with pytest.raises(Refused, match=r"glance\.images has triggers"):
        restored(sshd, server, target, key, [], ("glance", "images"))
