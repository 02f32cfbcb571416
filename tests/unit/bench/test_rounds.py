import subprocess
from functools import partial
from pathlib import Path

import pytest
from bench.failover.configurations import CONFIGURATIONS
from bench.failover.faults import applies
from bench.failover.trials import Trial
from bench.shared import results, rounds

MODULE = "bench.failover.visit"
FAULTS = ("switch-over", "power-cut", "active-isolated")
run = partial(rounds.run, MODULE)


@pytest.fixture
def visits(monkeypatch):
    """Visits without a lab. After a power cut of `crmsh` an operator is needed, and `kolla` can't be set up."""
    done = []

    def run_visit(module, words):
        assert module == MODULE
        folder, round_, name, *faults = words
        done.append((int(round_), name, faults))
        if name == "kolla":
            return 1
        for fault in faults:
            recovered = (name, fault) != ("crmsh", "power-cut")
            fields = {"node": "ctl1", "outage": 1.0, "precision": 0.1, "ended": True, "unaided": True}
            trial = Trial(int(round_), name, fault, recovered=recovered, acknowledged=1, lost=0, **fields)
            results.save(Path(folder), trial.name, trial)
            if not recovered:
                break
        return 0

    monkeypatch.setattr(rounds, "_visit", run_visit)
    return done


def test_rounds_alternate_between_configurations(tmp_path, visits):
    assert run(tmp_path, 2, ["guide-2013", "quorate-drbd"], FAULTS, keep=False)
    everything = list(FAULTS)
    assert visits == [
        (1, "guide-2013", everything),
        (1, "quorate-drbd", everything),
        (2, "guide-2013", everything),
        (2, "quorate-drbd", everything),
    ]


def test_next_fault_gets_a_new_lab_if_an_operator_was_needed(tmp_path, visits):
    assert run(tmp_path, 1, ["crmsh"], FAULTS, keep=False)
    assert visits == [(1, "crmsh", list(FAULTS)), (1, "crmsh", ["active-isolated"])]


def test_an_interrupted_run_continues(tmp_path, visits):
    run(tmp_path, 1, ["quorate-drbd"], FAULTS[:1], keep=False)
    visits.clear()
    assert run(tmp_path, 1, ["quorate-drbd"], FAULTS, keep=False)
    assert visits == [(1, "quorate-drbd", list(FAULTS[1:]))]
    visits.clear()
    assert run(tmp_path, 1, ["quorate-drbd"], FAULTS, keep=False)
    assert visits == []


def test_a_configuration_that_fails_does_not_stop_the_others(tmp_path, visits):
    assert not run(tmp_path, 2, ["kolla", "quorate-galera"], FAULTS[:1], keep=False)
    assert [(round_, name) for round_, name, _ in visits] == [
        (1, "kolla"),
        (1, "quorate-galera"),
        (2, "quorate-galera"),
    ]


def test_an_interruption_ends_the_run(tmp_path, monkeypatch):
    calls = []
    monkeypatch.setattr(rounds, "_visit", lambda _, words: calls.append(words) or rounds.INTERRUPTED)
    assert not run(tmp_path, 2, ["crmsh", "kolla"], FAULTS, keep=False)
    assert len(calls) == 1


def test_an_interruption_of_a_visit_that_is_still_starting_ends_the_run(tmp_path, monkeypatch, capsys):
    started = []

    class Interrupted(subprocess.Popen):
        def wait(self, timeout=None):
            if self not in started:
                started.append(self)
                raise KeyboardInterrupt
            return super().wait(timeout)

    (tmp_path / "starting.py").write_text("import signal; signal.pause()")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setattr(subprocess, "Popen", Interrupted)
    assert not rounds.run("starting", tmp_path, 1, ["crmsh", "kolla"], FAULTS, keep=False)
    assert len(started) == 1
    assert "left out" not in capsys.readouterr().err


def test_a_configuration_gets_only_the_faults_that_it_can_have(tmp_path, visits):
    def can_have(name, fault):
        return applies(CONFIGURATIONS[name], fault)

    assert run(tmp_path, 1, ["quorate-drbd", "quorate-galera"], ["haproxy-killed"], keep=False, applies=can_have)
    assert visits == [(1, "quorate-galera", ["haproxy-killed"])]
