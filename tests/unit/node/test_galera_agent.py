"""The agent of a Galera server, run as by Pacemaker. A small program takes the server's place."""

import contextlib
import itertools
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import pymysql
import pytest
from tests.mariadb import GALERA, galera, running
from tests.ports import free_port
from tests.waiting import await_that

from quorate.node.galera import state as galera_state

from . import agents
from .agents import NOT_RUNNING, SUCCESS, Agent, installed, process, script

SERVER = """#!/usr/bin/python3
import os, socket, time
while not os.path.exists("has-data"):
    time.sleep(0.05)
server = socket.create_server("socket", family=socket.AF_UNIX)
open("ready", "w").close()
while True:
    server.accept()[0].sendall(bytes([1, 0, 0, 0, 10]))
"""


@pytest.fixture
def unit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The folder of a server that waits for its data until there is a file `has-data`."""
    monkeypatch.chdir(tmp_path)  # a socket's path must be short
    script(tmp_path / "server", SERVER)
    with agents.systemd(tmp_path, "mariadb.service", "[ -e ready ]") as folder:
        yield folder


@pytest.fixture
def agent(unit: Path) -> Agent:
    given = {"socket": "/proc/self/cwd/socket", "answer_timeout": "1", "leaving": str(unit / "leaving")}
    patient = installed(unit, "galera_server", **{f"OCF_RESKEY_{name}": value for name, value in given.items()})
    patient.path.write_text(patient.path.read_text().replace("START_WAIT = 10", "START_WAIT = 1"))
    return patient


def test_from_stopped_to_running_and_back(agent: Agent, unit: Path) -> None:
    (unit / "has-data").touch()
    assert agent("monitor").returncode == NOT_RUNNING
    assert agent("start").returncode == SUCCESS
    assert agent("monitor").returncode == SUCCESS
    assert agent("stop").returncode == SUCCESS
    assert agent("monitor").returncode == NOT_RUNNING


def test_a_server_that_waits_for_others_delays_no_other_resource(agent: Agent, unit: Path) -> None:
    """Among them may be the server that it waits for."""
    assert agent("start").returncode == SUCCESS
    assert process(unit)
    assert agent("monitor").returncode == SUCCESS
    assert agent("stop").returncode == SUCCESS
    assert not process(unit)


@pytest.mark.needs(GALERA)
def test_before_a_stop_connections_end_between_their_transactions(agent: Agent, unit: Path) -> None:
    port = free_port()
    agent("start")
    with running("--no-defaults", *galera(free_port()), port=port) as server, contextlib.ExitStack() as stack:
        server.ask("CREATE DATABASE own; CREATE TABLE own.t (n INT PRIMARY KEY)")
        idle, reads, writes = (pymysql.connect(host="127.0.0.1", port=port, user="root") for _ in range(3))
        reads.query("SELECT * FROM own.t")
        writes.query("INSERT INTO own.t VALUES (7)")

        def connected() -> set[int]:
            return {*map(int, server.ask("SELECT id FROM information_schema.processlist WHERE host LIKE '%:%'"))}

        stop = stack.enter_context(ThreadPoolExecutor()).submit(agent, "stop", OCF_RESKEY_socket=str(server.socket))
        await_that(lambda: idle.thread_id() not in connected())
        assert (unit / "leaving").exists()
        assert connected() == {reads.thread_id(), writes.thread_id()}
        reads.rollback()
        writes.commit()
        assert (stop.result().returncode, stop.result().stderr, process(unit)) == (SUCCESS, "", None)
        assert (connected(), server.ask("SELECT n FROM own.t")) == (set(), ["7"])
    assert not (unit / "leaving").exists()


@pytest.mark.needs(GALERA)
def test_no_connection_of_a_pool_is_left_for_the_stop(agent: Agent) -> None:
    """A server that stops rejects the next statement. These connections are never idle for a whole second."""
    port = free_port()
    agent("start")
    with running("--no-defaults", *galera(free_port()), port=port) as server, ThreadPoolExecutor() as threads:
        pool = [pymysql.connect(host="127.0.0.1", port=port, user="root") for _ in range(40)]
        stop = threads.submit(agent, "stop", OCF_RESKEY_socket=str(server.socket))
        for connection in itertools.cycle(pool):
            if wait([stop], timeout=0.02).done:
                break
            with contextlib.suppress(pymysql.Error):
                connection.query("DO 1")
        assert server.ask("SELECT id FROM information_schema.processlist WHERE host LIKE '%:%'") == []


def test_a_start_ends_an_interrupted_stop(agent: Agent, unit: Path) -> None:
    (unit / "leaving").touch()
    assert agent("start").returncode == SUCCESS
    assert not (unit / "leaving").exists()


def test_both_programs_have_the_same_file(agent: Agent) -> None:
    assert f'default="{galera_state.LEAVING}"' in agent("meta-data").stdout


def test_its_description(agent: Agent) -> None:
    agents.describes_itself(agent, "galera-server", {"unit", "socket", "answer_timeout", "leaving"})
