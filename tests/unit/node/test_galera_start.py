"""Which node begins a Galera cluster, and a real server that does."""

from pathlib import Path

import pytest

from quorate.node import galera_start
from quorate.node.galera_start import BEGIN, DAMAGED, JOIN, NEVER_STARTED, REJOIN, decide

RUNS = {"healthy": True, "primary": True, "state": "Synced"}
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


@pytest.mark.parametrize("text", ["", "# GALERA saved state\nversion: 2.1\nuuid:    1b2e-4f\n"])
def test_an_incomplete_position_is_taken_from_the_data(tmp_path: Path, monkeypatch, text: str) -> None:
    """Galera leaves an empty file if the first transfer fails."""
    monkeypatch.setattr(galera_start, "recovered", lambda: ("1b2e-4f", 761))
    (tmp_path / "grastate.dat").write_text(text)
    assert galera_start.position(str(tmp_path)) == ("", NEVER_STARTED)
    (tmp_path / "ibdata1").touch()
    assert galera_start.position(str(tmp_path)) == ("1b2e-4f", 761)


def test_the_position_of_an_orderly_stop_needs_no_recovery(tmp_path: Path) -> None:
    assert galera_start.position(str(tmp_path)) == ("", NEVER_STARTED)
    saved = tmp_path / "grastate.dat"
    saved.write_text("# GALERA saved state\nversion: 2.1\nuuid:    1b2e-4f\nseqno:   761\nsafe_to_bootstrap: 0\n")
    assert galera_start.position(str(tmp_path)) == ("1b2e-4f", 761)
    galera_start.permit(str(saved))
    assert "safe_to_bootstrap: 1" in saved.read_text()
    saved.write_text("uuid:    00000000-0000-0000-0000-000000000000\nseqno:   -1\nsafe_to_bootstrap: 0\n")
    assert galera_start.position(str(tmp_path)) == ("", DAMAGED)
