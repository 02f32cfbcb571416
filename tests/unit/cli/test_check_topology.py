"""`quorate check` on cluster files with a facility, as a person runs it."""

import json
from datetime import date
from pathlib import Path

import pytest
from typer.testing import CliRunner

from quorate.cli.main import commands
from quorate.cloud import checking
from quorate.errors import InputError

app = commands()
EXAMPLES = Path(__file__).parents[3] / "examples"
GOOD, MISTAKES = EXAMPLES / "two-rooms.yaml", EXAMPLES / "two-rooms-mistakes.yaml"


@pytest.fixture(autouse=True)
def before_the_waivers_end(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(checking, "_today", lambda: date(2026, 12, 1))


def run(*arguments: str | Path) -> tuple[int, str]:
    result = CliRunner().invoke(app, ["check", *(str(argument) for argument in arguments)])
    if result.exception and not isinstance(result.exception, SystemExit):
        raise result.exception
    return result.exit_code, result.stdout


def test_the_good_site_is_clean_and_says_what_it_left_out() -> None:
    status, said = run("-f", GOOD)
    assert status == 0, said
    assert said.rstrip().endswith("0 errors, 0 warnings, 2 waived.")
    assert "the operator on duty confirms a burnt room" in said
    assert "Not modelled" in said and "Downtime in an average year" in said


def test_the_mistakes_are_errors_with_their_lines_paths_and_fixes() -> None:
    status, said = run("-f", MISTAKES)
    assert status == 1
    lines = MISTAKES.read_text().splitlines()
    gateway = next(number for number, line in enumerate(lines, 1) if line.strip().startswith("edge-1:"))
    assert f"two-rooms-mistakes.yaml:{gateway} (carrier-x)" in said
    assert "identity is down <- the API address is down <- router edge-1 is down <- uplink carrier-x" in said
    assert "connect s1-b to feed-b instead" in said


def test_json_has_findings_and_figures() -> None:
    status, said = run("-f", MISTAKES, "-o", "json")
    data = json.loads(said)
    assert status == 1
    assert {finding["code"] for finding in data["findings"] if finding["subject"] == "topology"} == {
        *("single-part", "quorum-together", "fencing-together", "link-unwatched", "rings-together", "downtime-promise")
    }
    assert data["topology"]["downtime"]["identity"]["minutes_a_year"] > 600
    assert data["topology"]["fixes"][0]["minutes_a_year"] > 0


def test_what_if_of_a_part_that_pacemaker_does_not_know() -> None:
    status, said = run("-f", GOOD, "--what-if", "fail:north")
    assert status == 0
    assert "database: outage: if ctl1 is active, down until an operator confirms that ctl1 is off" in said
    assert "messaging: less redundancy" in said


def test_what_if_of_a_node_is_told_by_both() -> None:
    _, said = run("-f", GOOD, "--what-if", "fail:ctl2")
    assert "database: takeover: fails over if ctl2 is active" in said
    assert "Failure of ctl2, worst case (dependency graph):" in said
    assert "Failure of ctl2, current placement (Pacemaker's scheduler):" in said


def test_what_if_for_programs() -> None:
    both = json.loads(run("-f", GOOD, "--what-if", "fail:ctl2", "-o", "json")[1])
    assert both["fails"] == ["ctl2"]
    assert {each["service"]: each["verdict"] for each in both["graph"]}["database"] == "takeover"
    assert "fence ctl2" in both["scheduler"]["actions"]
    assert json.loads(run("-f", GOOD, "--what-if", "fail:north", "-o", "json")[1])["scheduler"] is None


def test_what_stands_on_the_database_is_taken_over_with_it() -> None:
    found = json.loads(run("-f", EXAMPLES / "lab.yaml", "--what-if", "fail:ctl1", "-o", "json")[1])
    seconds = {each["service"]: each["seconds"] for each in found["graph"]}
    assert seconds["identity"] == seconds["image"] == seconds["database"] > 10
    messaging = next(each for each in found["graph"] if each["service"] == "messaging")
    assert "takes it down: ctl2, ctl3, ctl2:management, ctl3:management" in messaging["what"], "those alike by name"


def test_a_resource_is_called_one_and_short_times_are_not_rounded_away() -> None:
    _, said = run("-f", EXAMPLES / "lab.yaml")
    assert "No effect on services: resource `links`." in said
    assert "1.0 s expected, objective 60 s; 4.5 s if every step takes until its time-out" in said


def test_what_if_of_what_is_not_there() -> None:
    with pytest.raises(InputError) as caught:
        run("-f", GOOD, "--what-if", "fail:sw-n2")
    assert "sw-n1" in caught.value.todo


def test_a_picture_is_written(tmp_path: Path) -> None:
    run("-f", GOOD, "--svg", tmp_path / "site.svg")
    assert (tmp_path / "site.svg").read_text().startswith("<svg ")
    with pytest.raises(InputError):
        run("-f", GOOD, "--svg", tmp_path)
