"""The short time-out with real Galera servers. tests/lab has the evidence from Corosync."""

import contextlib
import json
import os
import select
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from tests import mariadb
from tests.mariadb import GALERA, Server
from tests.ports import free_port
from tests.waiting import await_that

from quorate.node.galera import eviction as galera_eviction
from quorate.node.galera.eviction import Timeout

USUAL = "gmcast.peer_timeout=PT50S;evs.suspect_timeout=PT50S;evs.inactive_timeout=PT2M"


def member(port: int, first: int, pid: Path) -> contextlib.AbstractContextManager[Server]:
    *options, provider = mariadb.galera(port, first)
    return mariadb.running("--no-defaults", *options, f"{provider};{USUAL}", f"--pid-file={pid}")


def size(server: Server) -> str:
    return server.ask("SHOW STATUS LIKE 'wsrep_cluster_size'")[1]


def timeout(server: Server) -> str:
    words = server.ask("SHOW VARIABLES LIKE 'wsrep_provider_options'")
    return words[words.index("evs.suspect_timeout") + 2]


@pytest.mark.needs(GALERA)
def test_only_a_silent_member_is_evicted_and_the_usual_time_out_returns(tmp_path: Path) -> None:
    port = free_port()
    with (
        member(port, 0, tmp_path / "a") as a,
        member(free_port(), port, tmp_path / "b") as b,
        member(free_port(), port, tmp_path / "c"),
        ThreadPoolExecutor() as threads,
    ):

        def shorten() -> None:
            list(threads.map(lambda each: Timeout(str(each.socket)).shorten(5), (a, b)))
            assert timeout(a) == timeout(b) == "PT50S;"

        await_that(lambda: size(a) == size(b) == "3")
        shorten()
        assert size(a) == "3"
        os.kill(int((tmp_path / "c").read_text()), signal.SIGKILL)
        shorten()
        await_that(lambda: size(a) == size(b) == "2", 30)
        a.ask("CREATE DATABASE written")

        a.ask("SET GLOBAL wsrep_provider_options = 'evs.suspect_timeout=PT9S'")
        Timeout(str(a.socket)).restore()  # as after a crash of the program
        assert timeout(a) == "PT50S;"


def test_a_node_without_a_server_has_nothing_to_restore(tmp_path: Path) -> None:
    (found := Timeout(str(tmp_path / "socket"))).shorten(1)
    assert not found.may_be_short


def test_the_end_of_a_server_is_noticed_once(tmp_path: Path) -> None:
    note = tmp_path / "note"
    assert galera_eviction.server_process(str(note)) is None
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as server:
        note.write_text(json.dumps({"process": server.pid}))
        descriptor = galera_eviction.server_process(str(note))
        assert descriptor
        server.kill()
        assert select.select([descriptor], [], [], 30)[0]
        os.close(descriptor)
        assert galera_eviction.server_process(str(note)) is None, "also before its parent has noticed"
