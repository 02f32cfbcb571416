"""Which node begins a Galera cluster, and a real server that does."""

import os
import shlex
import signal
import subprocess
import tempfile
from pathlib import Path

import pytest
from tests import mariadb
from tests.ports import free_port
from tests.waiting import await_that

from quorate.node.galera import aside as galera_aside
from quorate.node.galera import start as galera_start
from quorate.node.galera.start import BEGIN, DAMAGED, JOIN, NEVER_STARTED, REJOIN, decide

RUNS = {"healthy": True, "primary": True, "state": "Synced"}
UNKNOWN = {"state": "", "interrupted": True, "view": False, "begins": False, "without": []}
ERASED = "uuid:    00000000-0000-0000-0000-000000000000\nseqno:   -1\nsafe_to_bootstrap: 0\n"
CUT_OFF = {"healthy": False, "primary": False, "state": "Initialized"}


def stopped(change: int, cluster: str = "a", **more: object) -> dict[str, object]:
    """The state of a node without a server."""
    state = {"state": "", "cluster": cluster, "change": change, "view": False, "begins": False, "without": []}
    return state | more


@pytest.mark.parametrize(
    ("own", "one", "other", "decision"),
    [
        (stopped(9), RUNS, stopped(9), JOIN),
        (stopped(9), RUNS, {}, JOIN),
        (stopped(9), stopped(8), stopped(7), BEGIN),
        (stopped(9), stopped(9), stopped(9), BEGIN),
        (stopped(9), stopped(10), stopped(9), "ctl2 has the newest data, and begins the cluster"),
        (stopped(9), stopped(8), {}, "ctl3 may have newer data"),
        (stopped(9), {}, {}, "ctl2 and ctl3 may have newer data"),
        # It is starting, or ended without a trace.
        (stopped(9), stopped(8), {"state": ""}, "ctl3 may have newer data"),
        (stopped(9), stopped(8, begins=True), stopped(9), "ctl2 begins the cluster"),
        # A new cluster, and one with new disks.
        (stopped(NEVER_STARTED, ""), stopped(NEVER_STARTED, ""), stopped(NEVER_STARTED, ""), BEGIN),
        (
            stopped(NEVER_STARTED, ""),
            stopped(9),
            stopped(NEVER_STARTED, ""),
            "ctl2 has the newest data, and begins the cluster",
        ),
        (stopped(9), stopped(DAMAGED, ""), stopped(NEVER_STARTED, ""), BEGIN),
        (stopped(DAMAGED, ""), stopped(DAMAGED, ""), stopped(DAMAGED, ""), "no node has usable data"),
        (stopped(NEVER_STARTED, ""), stopped(DAMAGED, ""), stopped(DAMAGED, ""), "no node has usable data"),
        # A crash during a schema change, and a position that can't be read.
        (stopped(7), stopped(9, interrupted=True), stopped(7), "ctl2 has the newest data, and begins the cluster"),
        (stopped(9, interrupted=True), stopped(9, interrupted=True), stopped(9, interrupted=True), BEGIN),
        (stopped(9, interrupted=True), stopped(9), stopped(7), "ctl2 has the newest data, and begins the cluster"),
        (stopped(9), UNKNOWN, stopped(9), "ctl2 may have newer data"),
        (UNKNOWN, stopped(9), stopped(9), "the position of its own data is unknown"),
        (UNKNOWN, RUNS, stopped(9), JOIN),
        (stopped(9), stopped(8, "b"), stopped(7), "the nodes have data of different clusters"),
        # One server still runs, without a majority.
        (stopped(9, view=True), stopped(9), CUT_OFF, REJOIN),
        (stopped(9), stopped(9), CUT_OFF, "ctl3 has no majority of the servers"),
    ],
)
def test_a_node_begins_only_with_the_newest_data(own: dict, one: dict, other: dict, decision: str) -> None:
    assert decide("ctl1", {"ctl1": own, "ctl2": one, "ctl3": other}) == decision


def test_only_an_operator_can_leave_a_silent_node_out(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(galera_start, "WITHOUT", f"{tmp_path}/without-")
    nodes = {"ctl1": stopped(9), "ctl2": stopped(8), "ctl3": {}}
    assert not galera_start.lost("ctl1", nodes)
    (tmp_path / "without-ctl3").touch()
    assert decide("ctl1", nodes, galera_start.lost("ctl1", nodes)) == BEGIN
    # The other node learns it from this one. And a node that answers after all counts again.
    (tmp_path / "without-ctl3").unlink()
    nodes["ctl1"] = stopped(9, without=["ctl3"])
    assert galera_start.lost("ctl2", nodes) == {"ctl3"}
    nodes["ctl3"] = stopped(10)
    assert decide("ctl1", nodes, {"ctl3"}) == "ctl3 has the newest data, and begins the cluster"


def test_a_node_is_left_out_for_one_start_only(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(galera_start, "WITHOUT", f"{tmp_path}/without-")
    (tmp_path / "without-ctl3").touch()
    os.utime(tmp_path / "without-ctl3", (galera_start.STARTED - 1,) * 2)
    assert not galera_start.lost("ctl1", {"ctl1": stopped(9), "ctl2": stopped(8), "ctl3": {}})


@pytest.mark.parametrize("text", [None, "", "# GALERA saved state\nversion: 2.1\nuuid:    1b2e-4f\n", ERASED])
def test_a_missing_position_is_taken_from_the_data(tmp_path: Path, monkeypatch, text: str | None) -> None:
    """Galera leaves an empty file if the first transfer fails."""
    monkeypatch.setattr(galera_start, "recovered", lambda: {"cluster": "1b2e-4f", "change": 761})
    if text is not None:
        (tmp_path / "grastate.dat").write_text(text)
    assert galera_start.position(str(tmp_path)) == {"cluster": "", "change": NEVER_STARTED}
    (tmp_path / "ibdata1").touch()
    assert galera_start.position(str(tmp_path)) == {"cluster": "1b2e-4f", "change": 761, "interrupted": True}
    (tmp_path / galera_start.INSTALLING).touch()
    assert galera_start.position(str(tmp_path))["change"] == NEVER_STARTED
    (tmp_path / "sst_in_progress").touch()
    assert galera_start.position(str(tmp_path))["change"] == DAMAGED


def test_a_position_that_mariadb_can_t_find_is_unknown(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(galera_start, "SERVER", "false")
    (tmp_path / "grastate.dat").write_text(ERASED)
    (tmp_path / "ibdata1").touch()
    assert "change" not in galera_start.position(str(tmp_path))


def test_the_position_of_an_orderly_stop_needs_no_recovery(tmp_path: Path) -> None:
    saved = tmp_path / "grastate.dat"
    saved.write_text("# GALERA saved state\nversion: 2.1\nuuid:    1b2e-4f\nseqno:   761\nsafe_to_bootstrap: 0\n")
    assert galera_start.position(str(tmp_path)) == {"cluster": "1b2e-4f", "change": 761}
    galera_start.permit(str(saved))
    assert "safe_to_bootstrap: 1" in saved.read_text()


@pytest.mark.needs(mariadb.GALERA)
def test_a_server_that_is_killed_in_a_schema_change_keeps_its_position(monkeypatch: pytest.MonkeyPatch) -> None:
    options = ["--no-defaults", *mariadb.galera(free_port())]
    with tempfile.TemporaryDirectory() as folder:
        data = Path(folder, "data")
        with mariadb.running(*options, kept=folder) as server:
            server.ask("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY) ENGINE=InnoDB")
            server.ask("CREATE TABLE d.slow (id INT PRIMARY KEY); INSERT INTO d.slow SELECT seq FROM d.seq_1_to_100000")
            server.ask("INSERT INTO d.t VALUES (1)")
            cluster = server.ask("SHOW STATUS LIKE 'wsrep_cluster_state_uuid'")[1]
            last = int(server.ask("SHOW STATUS LIKE 'wsrep_last_committed'")[1])
            process = int(Path(server.ask("SELECT @@pid_file")[0]).read_text())
            slow = "ALTER TABLE d.slow ADD x CHAR(32) AS (MD5(REPEAT(id, 1000000))) STORED"
            with subprocess.Popen(["mariadb", "--no-defaults", "--user=root", "-S", server.socket, "-e", slow]):
                await_that(lambda: "00000000-0000" in (data / "grastate.dat").read_text())
                os.kill(process, signal.SIGKILL)
        program = Path(folder, "mariadbd")
        words = ["mariadbd", *options, f"--datadir={data}", "--skip-networking", f"--socket={folder}/socket"]
        program.write_text(f'#!/bin/sh\nexec {shlex.join(words)} --user="$(id -un)" "$@"\n')
        program.chmod(0o755)
        monkeypatch.setattr(galera_start, "SERVER", str(program))
        assert galera_start.position(str(data)) == {"cluster": cluster, "change": last, "interrupted": True}


def test_data_is_set_aside_whole_or_not_at_all(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(galera_aside, "FOLDER", str(aside := tmp_path / "aside"))
    for folder in (data := tmp_path / "data", data / "nova", aside / galera_aside.PARTIAL):
        folder.mkdir(parents=True)
        (folder / "table").write_text("rows")
    assert galera_aside.copies() == {}, "an interrupted copy doesn't count"
    with monkeypatch.context() as patch:
        patch.setattr(galera_aside, "SPARE", 2**60)
        assert "of free space" in galera_aside.keep(str(data), "a-9", lambda: None)
    assert not galera_aside.keep(str(data), "a-9", lambda: None)
    assert galera_aside.copies() == {"a-9": 8}


def test_a_server_in_a_transfer_is_no_donor(tmp_path: Path) -> None:
    assert galera_start.donors({"ctl1": RUNS, "ctl2": RUNS, "ctl3": stopped(9)}) == ["ctl2", "ctl1"]
    donors = galera_start.donors({"ctl1": RUNS, "ctl2": {"state": "", "rejoins": False}, "ctl3": stopped(9)})
    assert "--wsrep-sst-donor=ctl1," in galera_start.options(JOIN, str(tmp_path), "", stopped(9, donors=donors))
