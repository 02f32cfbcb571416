"""The program that tells the state of a Galera server, with a real one: a cluster of its own."""

import json
import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest
from tests.mariadb import GALERA, galera, running
from tests.ports import free_port
from tests.waiting import await_that

from quorate.node.galera import servers as galera_servers
from quorate.node.galera import start as galera_start
from quorate.node.galera import state as galera_state
from quorate.node.inspection import host as inspect


@pytest.mark.needs(GALERA)
def test_only_a_member_of_the_cluster_is_healthy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("USER", "root")
    monkeypatch.setattr(galera_state, "LEAVING", str(leaving := tmp_path / "leaving"))
    place, note, group = f"127.0.0.1:{free_port()}", tmp_path / "note", free_port()
    with running("--no-defaults", *galera(group)) as server:
        arguments = (*place.split(":"), str(server.socket), str(note))
        threading.Thread(target=galera_state.main, args=arguments, daemon=True).start()
        await_that(lambda: galera_start.ask(place).get("healthy"))
        history = {"history": server.ask("SHOW STATUS LIKE 'wsrep_cluster_state_uuid'")[1], "continues": None}
        state = {"healthy": True, "primary": True, "state": "Synced", "members": 1}
        assert inspect.galera_state(place) == state | history
        for change, status in ((leaving.touch, b"404"), (leaving.unlink, b"200")):
            change()
            await_that(lambda status=status: galera_servers.exchange(place, b"GET /\r\n")[9:12] == status)
    # Without a server it passes on what the start has noted, while that still runs.
    note.write_text(json.dumps({"process": os.getpid(), "change": 7}))
    await_that(lambda: galera_start.ask(place).get("change") == 7)
    assert not galera_start.ask(place)["healthy"]
    note.write_text(json.dumps({"process": 2**22 + 1, "change": 7}))
    assert "change" not in galera_start.ask(place)


@pytest.mark.needs(GALERA)
@pytest.mark.parametrize("seconds", [1, 3])
def test_a_slow_server_stays_healthy_and_a_hung_one_does_not(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seconds: int
) -> None:
    """HAProxy ends all connections to a server that isn't healthy. A busy one has needed 0.7 s for an answer."""
    monkeypatch.setenv("USER", "root")
    *options, provider = galera(free_port())
    provider += f";evs.keepalive_period=PT0.3S;evs.suspect_timeout=PT{seconds}S;gmcast.peer_timeout=PT{seconds}S"
    with running("--no-defaults", *options, provider, f"--pid-file={tmp_path}/pid") as server:
        (watch := galera_state.Watch(str(server.socket), str(tmp_path / "note"))).start()
        await_that(lambda: watch.state()["healthy"])
        assert not galera_state.has_left(watch.found)
        process, stopped = int((tmp_path / "pid").read_text()), time.monotonic()
        os.kill(process, signal.SIGSTOP)
        try:
            await_that(lambda: not watch.state()["healthy"], 10)
            assert time.monotonic() - stopped > 0.8 * seconds
        finally:
            os.kill(process, signal.SIGCONT)
        await_that(lambda: watch.state()["healthy"])


@pytest.mark.parametrize(
    ("third", "is_stranded"),
    [
        ({"waits": "ctl1 has no majority"}, True),
        ({"state": "Initialized"}, True),
        ({"state": "", "rejoins": True}, True),
        ({"state": "", "rejoins": False}, True),
        ({"state": "", "begins": True}, False),
        ({"state": "Synced", "primary": True}, False),
        ({"state": ""}, False),
        ({}, False),
    ],
)
def test_a_server_is_stranded_only_if_all_others_wait(third: dict, is_stranded: bool) -> None:
    assert galera_state.is_stranded([{"waits": "ctl1 has no majority"}, third]) is is_stranded
    assert not galera_state.is_stranded([{"state": "Initialized"}, {"rejoins": True}])


def test_a_server_that_has_started_without_galera_is_not_healthy() -> None:
    """MariaDB skips a file of settings with a damaged line."""
    watch = galera_state.Watch("", "")
    watch.found = {"wsrep_cluster_status": "Disconnected", "wsrep_cluster_size": "0", "wsrep_ready": "OFF"}
    assert not watch.state()["healthy"]


@pytest.mark.needs(GALERA)
def test_the_watch_outlasts_a_server_without_galera(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """During the move from DRBD, the old server has the same socket."""
    monkeypatch.setenv("USER", "root")
    monkeypatch.setattr(galera_state, "LEFT_AFTER", 0)
    ends = []
    monkeypatch.setattr(galera_state, "end", lambda _note, how: ends.append(how))
    with running("--no-defaults") as server:
        (watch := galera_state.Watch(str(server.socket), str(tmp_path / "note"))).start()
        await_that(lambda: len(ends) > 1, 10)
        assert not watch.state()["healthy"]


def test_an_error_in_a_thread_ends_the_program(tmp_path: Path) -> None:
    """Then systemd restarts it. Otherwise it would call a healthy server unhealthy for ever."""
    (note := tmp_path / "note").write_text("{}")
    argv = [sys.executable, "-m", galera_state.__name__, "127.0.0.1", str(free_port()), tmp_path / "socket", note]
    done = subprocess.run(argv, capture_output=True, text=True, timeout=10, check=False)
    assert done.returncode == 1
    assert "KeyError: 'process'" in done.stderr


def test_an_incomplete_transfer_differs_from_a_long_one() -> None:
    """The status of MariaDB 11.8 after "IST didn't contain all write sets", and during a transfer."""
    failed = {"wsrep_connected": "ON", "wsrep_cluster_status": "non-Primary", "wsrep_local_state": "1"}
    assert galera_state.has_left(failed)
    assert not galera_state.has_left(failed | {"wsrep_evs_state": "OPERATIONAL"})
