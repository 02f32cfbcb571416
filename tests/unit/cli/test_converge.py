"""The results of `quorate apply` and `plan` for an operator; the hosts are replaced."""

import json
from pathlib import Path

import pytest
from typer.testing import CliRunner

from quorate.cli.main import commands
from quorate.cloud import applying
from quorate.converge import Outcome
from quorate.errors import HostError, InputError
from quorate.lab import Lab

STANDBY = "ctl2 is in standby and runs no services"
FILE = """\
cluster: lab
nodes:
  ctl1: {data: /dev/sdb, bmc: {ipmi: 192.0.2.1}}
  ctl2: {bmc: {ipmi: 192.0.2.2}}
  ctl3: {bmc: {ipmi: 192.0.2.3}}
services: {database: }
"""


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "lab.yaml"
    path.write_text(FILE)
    return path


def run(*words: str | Path) -> tuple[int, str, str]:
    """The exit status, standard output and standard error."""
    app = commands()
    done = CliRunner().invoke(app, list(map(str, words)))
    return done.exit_code, done.stdout, done.stderr


@pytest.mark.parametrize(("maintenance", "status"), [((), 0), ((STANDBY,), 1)])
def test_apply_during_planned_work(
    file: Path, monkeypatch: pytest.MonkeyPatch, maintenance: tuple[str, ...], status: int
) -> None:
    monkeypatch.setattr(applying, "apply", lambda _site, _shown, **_: Outcome(maintenance=maintenance))
    exit_status, text, _ = run("apply", "--file", file)
    assert exit_status == status
    assert text.startswith("Ready, except for planned work. No changes were needed." if status else "Ready. No changes")
    assert (STANDBY in text) == bool(status)
    exit_status, text, _ = run("apply", "--output", "json", "--file", file)
    assert exit_status == status
    assert json.loads(text)["ready"] == (not status)
    assert json.loads(text)["maintenance"] == list(maintenance)


def test_apply_names_the_compute_nodes_that_are_not_ready(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    failures = {"cmp1": HostError("no SSH daemon answers", where="cmp1", todo="Switch it on.")}
    monkeypatch.setattr(applying, "apply", lambda _site, _shown, **_: Outcome(compute_failures=failures))
    exit_status, text, errors = run("apply", "--file", file)
    assert exit_status == 1
    assert text.startswith("Ready, except for compute nodes. No changes were needed.")
    assert "compute node cmp1: no SSH daemon answers. Switch it on.\n" in errors
    exit_status, text, _ = run("apply", "--output", "json", "--file", file)
    assert exit_status == 1
    assert json.loads(text)["ready"] is False
    assert json.loads(text)["compute_failures"] == {"cmp1": "cmp1: no SSH daemon answers"}


@pytest.mark.parametrize("command", ["apply", "check"])
def test_warnings_about_the_file_are_printed_once(file: Path, monkeypatch: pytest.MonkeyPatch, command: str) -> None:
    monkeypatch.setattr(applying, "apply", lambda _site, _shown, **_: Outcome())
    _, _, errors = run(command, "--file", file)
    assert errors.count("[unstable-device]") == 1


@pytest.mark.parametrize("command", ["apply", "plan"])
def test_outside_the_lab_no_default_address_counts_as_a_bmc(
    file: Path, monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    """Fencing would send a password to whatever machine has the address."""
    file.write_text("cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: }\n")
    monkeypatch.setattr(applying, "apply", lambda _site, _shown, **_: Outcome())
    app = commands()
    refused = CliRunner().invoke(app, [command, "--file", str(file)]).exception
    assert isinstance(refused, InputError)
    assert "the BMC address of ctl1 and ctl2 and ctl3 is missing" in str(refused)
    if command == "apply":
        monkeypatch.setattr(Lab, "exists", lambda _lab: True)
        monkeypatch.setattr(Lab, "enter", lambda _lab: None)
        assert run("apply", "--file", file)[0] == 0
