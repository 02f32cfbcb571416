"""Any second between two backups: the changes of real servers, repeated in a second one."""

import asyncio
import contextlib
import math
import os
import signal
import subprocess
import time
from collections.abc import Iterator

import pytest
from tests import mariadb
from tests.mariadb import Server
from tests.unit.backup.conftest import options, scratch_of
from tests.unit.hosts.conftest import Sshd

from quorate.backup import logs, making, replay
from quorate.backup.catalogue import Backup, Unusable, before
from quorate.backup.targets import Target
from quorate.errors import HostError
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Silent


def next_second() -> int:
    """Waits for it, because logs have whole seconds."""
    second = math.floor(time.time()) + 1
    while time.time() < second:
        time.sleep(0.01)
    return second


@contextlib.contextmanager
def powered_again(server: Server) -> Iterator[None]:
    """Kills the server while it writes half a transaction, and starts it as another node would."""
    number = int((server.socket.parent / "data").joinpath(server.ask("SELECT @@pid_file")[0]).read_text())
    command = open(f"/proc/{number}/cmdline").read().split("\0")[:-1]  # noqa: PTH123, SIM115
    log = server.socket.parent / "data" / server.ask("SHOW MASTER STATUS")[0]
    last = log.read_bytes()
    os.kill(number, signal.SIGKILL)
    with log.open("ab") as file:
        file.write(last[-60:-20])
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
        try:
            deadline = time.monotonic() + 60
            while asyncio.run(server.run(*CLIENT, "--execute=DO 1", check=False)).status:
                assert process.poll() is None
                assert time.monotonic() < deadline
                time.sleep(0.05)
            yield
        finally:
            process.kill()


async def backed_up(sshd: Sshd, server: Server, target: Target, key: bytes) -> Backup:
    async with scratch_of(sshd, server) as scratch:
        return await making.make(scratch.host, scratch.live, target, "lab", key, print)


async def copy(sshd: Sshd, server: Server, target: Target, backup: Backup, key: bytes) -> None:
    async with scratch_of(sshd, server) as scratch:
        await logs.copy([await logs.running(scratch.host, scratch.live)], target, backup, key)


async def names_at(
    sshd: Sshd, server: Server, target: Target, key: bytes, until: int, *, lost: bool = False, exchange: bool = False
) -> list[str]:
    """The projects at a moment; from the target alone if the server is lost."""
    backup = await before(target, "lab", key, until)
    async with scratch_of(sshd, server) as scratch:
        running = [] if lost else [await logs.running(scratch.host, scratch.live)]
        await replay.restore(scratch, target, backup, key, Silent(), running, until)
        second = Server(server.socket.parent / "second" / "socket")
        query = "--execute=SELECT name FROM keystone.project WHERE id >= 10 ORDER BY id"
        found = (await second.run(*CLIENT, query)).stdout.split()
        if exchange:
            await scratch.exchange(["keystone"], "20270201_030000")
        return found


def test_every_second_comes_back_also_after_a_failover_and_a_restore(
    sshd: Sshd, server: Server, target: Target, key: bytes
) -> None:
    made = asyncio.run(backed_up(sshd, server, target, key))
    server.ask("INSERT INTO keystone.project VALUES (10, 'first')")
    first = next_second()
    server.ask("INSERT INTO keystone.project VALUES (11, 'second')")
    asyncio.run(copy(sshd, server, target, made, key))
    with powered_again(server):
        server.ask("INSERT INTO keystone.project VALUES (12, 'third')")
        third = next_second()
        server.ask("SET foreign_key_checks = 0; DROP DATABASE keystone")
        asyncio.run(copy(sshd, server, target, made, key))
        assert asyncio.run(names_at(sshd, server, target, key, first)) == ["first"]
        found = asyncio.run(names_at(sshd, server, target, key, third, lost=True, exchange=True))
        assert found == ["first", "second", "third"]
        assert server.ask("SELECT COUNT(*) FROM keystone.project") == ["5"]

        server.ask("INSERT INTO keystone.project VALUES (13, 'fourth')")
        fourth = next_second()
        server.ask("DELETE FROM keystone.project WHERE id > 10")
        assert asyncio.run(names_at(sshd, server, target, key, fourth)) == ["first", "second", "third", "fourth"]


def test_everything_that_was_copied_from_a_lost_server_comes_back(
    sshd: Sshd, server: Server, target: Target, key: bytes
) -> None:
    """Although the server in its place has made a backup already."""
    made = asyncio.run(backed_up(sshd, server, target, key))
    server.ask("INSERT INTO keystone.project VALUES (10, 'copied')")
    asyncio.run(copy(sshd, server, target, made, key))
    server.ask("INSERT INTO keystone.project VALUES (11, 'later')")

    with pytest.raises(Unusable, match="there is no backup of an earlier database"):
        asyncio.run(last(sshd, server, target, key))
    next_second()
    with mariadb.running("--no-defaults", *options(), is_later=True) as new:
        assert asyncio.run(backed_up(sshd, new, target, key)).name > made.name
        found, until = asyncio.run(last(sshd, new, target, key))
        assert (found, until) == (made, asyncio.run(logs.copied(target, made, key)).time)

        async def restore() -> None:
            async with scratch_of(sshd, new) as scratch:
                running = [await logs.running(scratch.host, scratch.live)]
                await replay.restore(scratch, target, found, key, Silent(), running, until)
                await scratch.exchange(["keystone"], "20270201_030000")

        asyncio.run(restore())
        assert new.ask("SELECT name FROM keystone.project WHERE id >= 10") == ["copied"]


async def last(sshd: Sshd, server: Server, target: Target, key: bytes) -> tuple[Backup, float]:
    async with scratch_of(sshd, server) as scratch:
        return await replay.last(target, "lab", key, [await logs.running(scratch.host, scratch.live)])


def test_deleted_logs_are_no_lost_server(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    """Neither on the first hosts, nor on those in their place."""
    made = asyncio.run(backed_up(sshd, server, target, key))
    server.ask("RESET MASTER")
    with pytest.raises(Unusable, match="there is no backup of an earlier database"):
        asyncio.run(last(sshd, server, target, key))
    next_second()
    with mariadb.running("--no-defaults", *options(), is_later=True) as new:
        asyncio.run(backed_up(sshd, new, target, key))
        new.ask("RESET MASTER")
        assert asyncio.run(last(sshd, new, target, key))[0] == made


def test_an_installation_survives_new_system_tables(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    made = asyncio.run(backed_up(sshd, server, target, key))
    next_second()
    aria = "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql' AND ENGINE = 'Aria'"
    server.ask("".join(f"ALTER TABLE mysql.{table} FORCE;" for table in server.ask(aria)))  # as in an upgrade
    assert asyncio.run(backed_up(sshd, server, target, key)).installations == made.installations != ()


def test_changes_come_back_although_their_numbers_fall(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    asyncio.run(backed_up(sshd, server, target, key))
    server.ask("SET gtid_seq_no = 900; INSERT INTO keystone.project VALUES (10, 'first')")
    server.ask("SET gtid_seq_no = 800; INSERT INTO keystone.project VALUES (11, 'second')")
    assert asyncio.run(names_at(sshd, server, target, key, next_second())) == ["first", "second"]


def test_missing_and_damaged_changes_are_named(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    made = asyncio.run(backed_up(sshd, server, target, key))
    server.ask("INSERT INTO keystone.project VALUES (10, 'first')")
    asyncio.run(copy(sshd, server, target, made, key))
    until = (copied := asyncio.run(logs.copied(target, made, key))).time
    with pytest.raises(Unusable, match=r"the changes after .* are missing"):
        asyncio.run(replay.steps(target, made, key, [], until + 1))
    [step] = asyncio.run(replay.steps(target, made, key, [], until))

    async def read() -> bytes:
        return b"".join([piece async for piece in step.read()])

    path = target.folder / made.path / copied.parts[0].name
    content = path.read_bytes()
    assert asyncio.run(read()) == content
    path.write_bytes(content[:-1])
    with pytest.raises(Unusable, match="damaged or missing"):
        asyncio.run(read())
    path.unlink()
    with pytest.raises(Unusable, match="damaged or missing"):
        asyncio.run(read())


def test_changes_that_do_not_fit_are_refused(sshd: Sshd, server: Server, target: Target, key: bytes) -> None:
    with pytest.raises(Unusable, match="there is no backup from before"):
        asyncio.run(before(target, "lab", key, time.time()))
    made = asyncio.run(backed_up(sshd, server, target, key))
    with pytest.raises(Unusable, match="there is no backup from before"):
        asyncio.run(before(target, "lab", key, made.time - 1))
    server.ask("SET sql_log_bin = 0; INSERT INTO keystone.project VALUES (10, 'hidden')")
    server.ask("DELETE FROM keystone.project WHERE id = 10")
    with pytest.raises(HostError, match=r"the changes don't fit the backup: .*Can't find record in 'project'"):
        asyncio.run(names_at(sshd, server, target, key, next_second()))
