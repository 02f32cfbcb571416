"""The results of the search for false alarms."""

from pathlib import Path

from bench.false_alarms import trials
from bench.shared import results

from quorate.drill.audit.journals import Entry


def test_an_event_counts_once_even_if_all_nodes_log_it() -> None:
    late = "  [TOTEM ] Token has not been received in 750 ms"
    failure = "notice: Setting fail-count-database-mariadb#monitor_5000[ctl1] in instance_attributes: {}"
    entries = [
        *(Entry(node, 1.0, "corosync", late) for node in ("ctl1", "ctl2", "ctl1")),
        Entry("ctl1", 2.0, "sshd", late),
        *(Entry("ctl2", 3.0, "pacemaker-attrd", failure.format(each)) for each in ("(unset) -> 1", "1 -> (unset)")),
    ]
    assert trials.count(entries) == dict.fromkeys(trials.SIGNS, 0) | {"late tokens": 2, "failed actions": 1}


def test_galera_fails_over_when_a_server_with_clients_is_down() -> None:
    down = "{} is DOWN{}. 1 active and 1 backup servers left. {} sessions active, 0 requeued, 0 remaining in queue."
    messages = [
        down.format("Server database/ctl1", "", 16),
        down.format("Backup Server database/ctl2", "", 10),
        down.format("[WARNING]  (1795) : Server database/ctl1", "", 16),
        down.format("Server database-ctl1/ctl1", " via database/ctl1", 16),
        down.format("Server database/ctl3", "", 0),
    ]
    assert trials.count([Entry("ctl2", 1.0, "haproxy", each) for each in messages])["failovers"] == 2


def test_a_saved_trial_has_a_row(tmp_path: Path) -> None:
    stress = trials.Stress.named(trials.Stress(800, 5).name)
    signs = dict(zip(trials.SIGNS, (5, 4, 3, 2, 1), strict=True))
    results.save(tmp_path, "one", trials.Trial(1, "500ms", stress.pause, 90, 23, signs, ["ctl2"], 12.34))
    row = trials.report(trials.load(tmp_path)).splitlines()[2]
    assert row == "| 500ms | 800 ms | 1.5 | 23 | 5 | 4 | 3 | 2 | 1 | ctl2 | 12.3 s |"
