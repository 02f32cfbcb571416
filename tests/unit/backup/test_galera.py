"""Backups of a Galera cluster: the programs of two hosts, each with a real server of the same cluster."""

import asyncio
import tempfile
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from tests import mariadb
from tests.mariadb import GALERA, Server
from tests.ports import free_port
from tests.unit.backup.conftest import CLUSTER, TABLES, options, scratch_of
from tests.unit.backup.test_remotes import over_ssh
from tests.unit.backup.test_replay import backed_up, copy, names_at, next_second
from tests.unit.backup.test_schedule import Node, resign
from tests.unit.backup.test_scheduled_logs import target_of
from tests.unit.hosts.conftest import Sshd
from tests.waiting import await_that

from quorate.backup import logs, replay
from quorate.backup.signed import Unusable
from quorate.node.galera import servers as galera_servers
from quorate.node.galera import state as galera_state
from quorate.services.blocks.backup_schedule import RESULT
from quorate.services.database import galera
from quorate.site import Site

pytestmark = pytest.mark.needs(GALERA, "rclone", "age", "mariadb-backup", "zstd", "sshd")


@dataclass(frozen=True)
class Pair:
    """Two servers of a cluster, and where their hosts tell their state."""

    a: Server
    b: Server
    states: dict[str, str]
    port: int
    """Where other servers can join."""


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Pair]:
    """With the product's settings for binary logs."""
    database = CLUSTER.services.database
    assert database
    own = {host: options(galera.binary_log(host, database)) for host in "ab"}
    first, second = free_port(), free_port()
    with (
        pytest.MonkeyPatch.context() as patch,
        mariadb.running("--no-defaults", *own["a"], *mariadb.galera(first)) as a,
        mariadb.running("--no-defaults", *own["b"], *mariadb.galera(second, first)) as b,
    ):
        patch.setenv("USER", "root")
        states = {host: f"127.0.0.1:{free_port()}" for host in "ab"}
        for place, server in zip(states.values(), (a, b), strict=True):
            arguments = (*place.split(":"), str(server.socket), str(tmp_path_factory.mktemp("state") / "note"))
            threading.Thread(target=galera_state.main, args=arguments, daemon=True).start()
            await_that(lambda place=place: galera_servers.galera_state(place).get("healthy"))
        yield Pair(a, b, states, first)


@pytest.fixture
def pair(servers: Pair) -> Pair:
    """With new tables."""
    renew_tables(servers.a)
    return servers


@pytest.fixture
def site(tmp_path: Path, sshd: Sshd) -> Site:
    path = over_ssh(tmp_path, sshd).path
    text = path.read_text().replace("{backup: {", "{replicated_by: galera, backup: {every: 6h, ")
    assert "galera" in text
    path.write_text(text)
    return Site.open(path)


def node_of(site: Site, pair: Pair, host: str, **states: str) -> Node:
    """A host with its schedule."""
    node = Node(site.path.parent / host, site, {"a": pair.a, "b": pair.b}[host].socket, host)
    node.set(cluster="lab", galera={"host": host, "address": "127.0.0.1:1", "servers": pair.states | states})
    return node


def renew_tables(server: Server) -> None:
    for name in ("keystone", "glance", "test"):
        server.ask(f"SET foreign_key_checks = 0; DROP DATABASE IF EXISTS {name}")
    server.ask(TABLES)


def add(server: Server, number: int, name: str) -> None:
    server.ask(f"INSERT INTO keystone.project VALUES ({number}, '{name}')")


def test_another_host_continues_the_schedule(site: Site, pair: Pair, sshd: Sshd) -> None:
    target, key = target_of(site), site.secrets.read("backup-key")
    a, b = (node_of(site, pair, host) for host in "ab")
    assert (b.tick(), a.tick()) == ("", "")
    assert len(asyncio.run(target.names("lab"))) == 1, "one host makes the backup"
    add(pair.a, 10, "first")
    assert b.copy_changes() == ""
    add(pair.a, 11, "second")
    pair.a.ask("CREATE TABLE keystone.later (id INT PRIMARY KEY); ALTER TABLE keystone.later ADD name INT")
    assert b.copy_changes() == ""
    add(pair.a, 12, "third")

    a = node_of(site, pair, "a", b=f"127.0.0.1:{free_port()}")  # host `b` is lost
    third = next_second()
    pair.a.ask("DROP TABLE keystone.later")
    assert a.copy_changes() == ""
    restored = asyncio.run(names_at(sshd, pair.a, target, key, third, lost=True))
    assert restored == ["first", "second", "third"]


def test_one_host_at_a_time_makes_a_backup(site: Site, pair: Pair) -> None:
    """First `b` should make it. Then it has begun one, and is still making it. When it is lost, `a` makes one."""
    target, a = target_of(site), node_of(site, pair, "a")
    assert a.tick() == ""
    assert a.result["due"]
    assert asyncio.run(target.names("lab")) == []
    a.path(RESULT).write_text('{"due": 0}')
    begun = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() - 60))
    folder = site.path.parent / "vault" / "lab" / begun
    folder.mkdir(parents=True)
    resign(site, folder / "begun.json", {"name": begun, "host": "b"})
    assert a.tick() == ""
    assert asyncio.run(target.names("lab")) == [begun]
    a = node_of(site, pair, "a", b=f"127.0.0.1:{free_port()}")
    assert a.tick() == ""
    assert len(asyncio.run(target.names("lab"))) == 2


def test_an_operator_copies_and_restores_from_any_server(site: Site, pair: Pair, sshd: Sshd) -> None:
    target, key = target_of(site), site.secrets.read("backup-key")
    made = asyncio.run(backed_up(sshd, pair.b, target, key))
    add(pair.a, 10, "first")
    asyncio.run(copy(sshd, pair.a, target, made, key))
    add(pair.b, 11, "second")
    until = next_second()
    add(pair.a, 12, "third")
    assert asyncio.run(names_at(sshd, pair.b, target, key, until)) == ["first", "second"]

    async def last() -> None:
        async with scratch_of(sshd, pair.a) as scratch:
            await replay.last(target, "lab", key, [await logs.running(scratch.host, scratch.live)])

    with pytest.raises(Unusable, match="there is no backup of an earlier database"):
        asyncio.run(last())


def test_changes_that_a_server_has_missed_come_back_from_its_own_logs(site: Site, pair: Pair, sshd: Sshd) -> None:
    """It writes them when it returns, so into a log that is younger than they are."""
    target, key, database = target_of(site), site.secrets.read("backup-key"), CLUSTER.services.database
    assert database
    own = (*options(galera.binary_log("c", database)), *mariadb.galera(free_port(), pair.port))
    with tempfile.TemporaryDirectory() as folder:
        with mariadb.running("--no-defaults", *own, kept=folder):
            renew_tables(pair.a)  # `transfer` copies files of a running server, so those of new tables are incomplete
        made = asyncio.run(backed_up(sshd, pair.a, target, key))
        add(pair.a, 10, "missed")
        until = next_second()
        next_second()
        with mariadb.running("--no-defaults", *own, kept=folder) as c:
            add(pair.a, 11, "later")
            assert asyncio.run(names_at(sshd, c, target, key, until)) == ["missed"]
            asyncio.run(copy(sshd, c, target, made, key))
            assert asyncio.run(names_at(sshd, c, target, key, until, lost=True)) == ["missed"]
