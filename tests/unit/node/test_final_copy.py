"""A copy of a running MariaDB, from which the first server of a Galera cluster starts. All servers are real."""

import contextlib
import getpass
import json
import os
import shlex
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pymysql
import pytest
from tests import mariadb
from tests.mariadb import GALERA, Server
from tests.ports import free_port

from quorate import node
from quorate.hosts.ssh import RUN_PROGRAM
from quorate.node.backups import final_copy
from quorate.node.galera import start as galera_start
from quorate.services.database import galera

pytestmark = pytest.mark.needs(GALERA, "mariadb-backup", "mbstream")


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with mariadb.running("--no-defaults") as running:
        running.ask("CREATE DATABASE shop; CREATE TABLE shop.sales (n INT PRIMARY KEY, text TEXT)")
        running.ask("CREATE USER shop IDENTIFIED BY 'secret'; GRANT ALL ON shop.* TO shop")
        yield running


class Client(threading.Thread):
    """Writes numbered rows, each in a transaction."""

    def __init__(self, server: Server) -> None:
        super().__init__()
        self.socket, self.last, self.is_cut_off = str(server.socket), 0, False
        self.start()

    def run(self) -> None:
        with pymysql.connect(unix_socket=self.socket, user="root", autocommit=True) as connection:
            while not self.is_cut_off:
                connection.cursor().execute(f"INSERT INTO shop.sales VALUES ({self.last + 1}, REPEAT('x', 500))")
                self.last += 1

    def cut_off(self) -> None:
        self.is_cut_off = True
        self.join()


def begin(server: Server, folder: Path, do: str = "copy") -> subprocess.Popen[str]:
    """Starts the program as on a node."""
    program = node.program("backups/final_copy")
    process = subprocess.Popen(
        [sys.executable, "-I", "-S", "-c", RUN_PROGRAM],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    about = {"folder": str(folder), "user": getpass.getuser(), "lock": f"{folder}.lock", "do": do}
    about |= {"socket": str(server.socket), "statements": galera.ACCOUNTS_OF_NEW_DATABASE}
    assert process.stdin
    process.stdin.write(f"{len(program.encode())}\n{program}{json.dumps(about)}\n")
    process.stdin.flush()
    return process


def line(process: subprocess.Popen[str]) -> str:
    assert process.stdout
    return process.stdout.readline().strip()


def finish(process: subprocess.Popen[str]) -> None:
    process.communicate("\n", timeout=60)
    assert process.returncode == 0


@contextlib.contextmanager
def galera_server(folder: Path, socket: Path) -> Iterator[Server]:
    """The first server of a cluster, started with the product's options."""
    identity, change = galera_start.position(str(folder)).values()
    note = {"cluster": identity, "change": change, "without": []}
    begins = list(galera_start.options(galera_start.BEGIN, str(folder), "", note))
    argv = ["mariadbd", "--no-defaults", f"--datadir={folder}", f"--socket={socket}", "--skip-networking", *begins]
    argv += [*mariadb.galera(free_port()), *(["--user=root"] if os.geteuid() == 0 else [])]
    with subprocess.Popen(argv, stderr=subprocess.DEVNULL) as process:
        try:
            server, deadline = Server(socket), time.monotonic() + 60
            while not socket.exists() or server.ask("SHOW STATUS LIKE 'wsrep_ready'")[1] != "ON":
                assert process.poll() is None
                assert time.monotonic() < deadline
                time.sleep(0.05)
            yield server
        finally:
            process.kill()


def test_the_copy_has_all_commits_until_the_clients_were_cut_off(
    server: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    client, folder = Client(server), tmp_path / "data"
    copying = begin(server, folder)
    assert line(copying) == final_copy.READY
    at_the_pause = client.last
    while client.last < at_the_pause + 200:  # clients continue
        time.sleep(0.01)
    client.cut_off()
    assert galera_start.position(str(folder)) == {"cluster": "", "change": galera_start.NEVER_STARTED}
    finish(copying)
    finish(begin(server, folder, "adopt"))

    with galera_server(folder, server.socket.parent / "galera") as first:
        assert first.ask("SELECT COUNT(*), MAX(n) FROM shop.sales") == [str(client.last)] * 2
        assert first.ask("SELECT User FROM mysql.user WHERE User IN ('shop', 'mysql') ORDER BY 1") == ["mysql", "shop"]
        identity = first.ask("SHOW STATUS LIKE 'wsrep_cluster_state_uuid'")[1]

    recovery = tmp_path / "mariadbd"  # the product's server has its folder in its configuration
    own = [f"--datadir={folder}", f"--user={getpass.getuser()}", "--skip-networking", f"--socket={server.socket}-2"]
    own += mariadb.galera(free_port(), free_port())
    recovery.write_text(f'#!/bin/sh\nexec {shlex.join(["mariadbd", "--no-defaults", *own])} "$@"\n')
    recovery.chmod(0o700)
    monkeypatch.setattr(galera_start, "SERVER", str(recovery))
    found, change = galera_start.position(str(folder)).values()
    assert found == identity, "after a crash, too"
    assert change > galera_start.NEVER_STARTED


def test_without_its_caller_it_ends_and_leaves_nothing(server: Server, tmp_path: Path) -> None:
    """Neither a copy that could be taken for a complete one, nor anything that holds up the old server."""
    copying = begin(server, tmp_path)
    assert line(copying) == final_copy.READY
    copying.communicate(timeout=60)
    assert copying.returncode != 0
    assert list(tmp_path.iterdir()) == []
    server.ask("CREATE TABLE shop.later (n INT)")


def test_a_new_run_ends_an_interrupted_one(server: Server, tmp_path: Path) -> None:
    interrupted = begin(server, tmp_path)
    assert line(interrupted) == final_copy.READY
    copying = begin(server, tmp_path)
    assert line(copying) == final_copy.READY
    assert interrupted.wait(60) == -signal.SIGTERM
    finish(copying)
    assert (tmp_path / final_copy.SUBFOLDER / final_copy.POSITION).exists()
    finish(begin(server, tmp_path, "clear"))
    assert list(tmp_path.iterdir()) == [], "a later run never takes it for the latest copy"


def test_it_refuses_what_galera_would_lose(server: Server, tmp_path: Path) -> None:
    def reason() -> str:
        copying = begin(server, tmp_path)
        assert copying.wait(60) == 1
        assert copying.stderr
        return copying.stderr.read()

    (tmp_path / "ibdata1").touch()
    assert "has other data, and must be empty: ibdata1" in reason()
    server.ask("CREATE TABLE shop.old (n INT) ENGINE=MyISAM")
    assert "have another engine: shop.old" in reason()
