import dataclasses
from pathlib import Path

import pytest
from bench.failover import plot, summary, table, trials
from bench.failover.summary import Seconds
from bench.failover.trials import Injection, Trial
from bench.shared import results
from lxml import etree


def trial(outage=8.0, configuration="quorate-drbd", round_=1, fault="power-cut", **fields):
    defaults = {
        "node": "ctl1",
        "precision": 0.02,
        "ended": True,
        "unaided": True,
        "recovered": True,
        "acknowledged": 9000,
        "lost": 0,
    }
    return Trial(round_, configuration, fault, outage=outage, **{**defaults, **fields})


def test_saved_results_are_loaded_again(tmp_path):
    one = trial(phases={"fenced": 4.5, "mounted": None}, missing=("DRBD on ctl2 is StandAlone",))
    other = trial(12.5, "crmsh", round_=2, lost=None)
    for each in (other, one):
        results.save(tmp_path, each.name, each)
    assert trials.load(tmp_path) == [one, other]


def test_only_faults_without_a_result_are_left(tmp_path):
    results.save(tmp_path, trial().name, trial())
    (tmp_path / "trials" / "01-quorate-drbd-switch-over.new").write_text("{")  # killed while it was written
    faults = ("switch-over", "power-cut")
    assert results.left(tmp_path, 1, "quorate-drbd", faults) == ["switch-over"]
    assert results.left(tmp_path, 2, "quorate-drbd", faults) == list(faults)
    assert results.left(tmp_path, 1, "crmsh", faults) == list(faults)


@pytest.mark.parametrize("short", [False, True])
def test_each_repetition_has_a_result_of_its_own(tmp_path, short):
    wanted = [Injection("power-cut", number, short) for number in (1, 2, 12)]
    assert [Injection.named(each.name) for each in wanted] == wanted
    second = trial(number=2, short=short)
    results.save(tmp_path, second.name, second)
    left = results.left(tmp_path, 1, "quorate-drbd", [each.name for each in wanted])
    assert [Injection.named(each).number for each in left] == [1, 12]


def test_report_counts_operations_that_were_cut_off_and_names_short_trials():
    report = table.report([trial(cut_off=count, short=True) for count in (0, 3, 40)])
    assert row(report, "quorate-drbd")[8] == "3"
    assert table.SHORT in report
    assert table.SHORT not in table.report([trial()])


def test_figures_of_several_trials():
    found = summary.summarize(
        [
            trial(9.0, phases={"fenced": 4.0, "mounted": 6.0}),
            trial(7.0, phases={"fenced": 5.0, "mounted": None}, lost=2),
            trial(30.0, phases={}, recovered=False, lost=1),
        ]
    )
    assert (found.shortest, found.median, found.longest) == (Seconds(7.0), Seconds(9.0), Seconds(30.0))
    assert (found.trials, found.unaided, found.lost) == (3, 2, 3)
    assert found.phases == {"fenced": 4.5, "mounted": 6.0}


@pytest.mark.parametrize("aided", [{"unaided": False}, {"ended": False}])
def test_an_outage_that_only_healing_ended_is_a_lower_bound(aided):
    # It may have lasted longer than the one of 300 s, so it is the longest.
    found = summary.summarize([trial(220.0, **aided), trial(300.0)])
    assert found.longest == Seconds(220.0, at_least=True)
    assert found.median == Seconds(260.0, at_least=True)
    assert str(found.median) == "> 260.0"


def test_lost_writes_are_unknown_if_one_trial_could_not_be_checked():
    assert summary.summarize([trial(lost=3), trial(lost=None)]).lost is None


def row(report, configuration):
    (line,) = (line for line in report.splitlines() if line.startswith(f"| `{configuration}`"))
    return [cell.strip() for cell in line.strip("|").split("|")]


def test_report_compares_with_the_same_kind_of_replication():
    report = table.report(
        [
            trial(8.0),
            trial(2.0, "quorate-galera"),
            trial(20.0, "guide-2013", lost=None, recovered=False, phases={"promoted": 15.25}),
            trial(7.0, "kolla", unaided=False),
        ]
    )
    assert "### power-cut" in report
    assert "switch-over" not in report
    assert row(report, "guide-2013") == [
        "`guide-2013`", "1", "20.0", "20.0", "20.0", "2.5", "unknown", "0 of 1", "-", "15.2",
    ]  # fmt: skip
    assert row(report, "kolla")[3:6] == ["> 7.0", "> 7.0", "> 3.5"]
    assert row(report, "quorate-drbd")[5] == "-"


def test_no_ratio_without_figures_of_quorate():
    assert row(table.report([trial(20.0, "crmsh")]), "crmsh")[5] == "-"


def test_plot_has_a_dot_for_each_trial():
    found = [trial(8.0), trial(9.0, round_=2), trial(200.0, "guide-2013", unaided=False)]
    picture = etree.fromstring(plot.draw(found))
    dots = picture.findall("{*}circle")
    assert [dot.get("fill") == "white" for dot in dots] == [True, False, False]
    assert dots[1].findtext("{*}title") == "quorate-drbd, round 1: 8.0 s"
    assert float(dots[1].get("cx")) < float(dots[2].get("cx")) < float(dots[0].get("cx")) < plot.WIDTH


def test_times_outside_the_axis_are_at_its_ends():
    assert plot.position(0.0) == plot.position(plot.FIRST) == plot.LEFT
    assert plot.position(10 * plot.LAST) == plot.position(plot.LAST) == plot.WIDTH - plot.RIGHT


def test_every_field_of_a_trial_is_saved(tmp_path):
    results.save(tmp_path, trial().name, trial())
    (file,) = (tmp_path / "trials").iterdir()
    assert all(f'"{field.name}"' in file.read_text() for field in dataclasses.fields(Trial))


def test_the_plot_of_the_manual_has_the_trials_of_its_tables() -> None:
    docs, dots = Path(__file__).parents[3] / "docs", plot.published()
    assert (docs / "outages.svg").read_bytes() == plot.draw_dots(dots), "plot.py has the command to run"
    lines = (docs / "comparison.md").read_text().replace("`", "").splitlines()
    rows = [cells for line in lines if len(cells := line.strip("| ").split(" | ")) > 6 and cells[2].isdecimal()]
    times: dict[tuple[str, str], list[str]] = {}
    for dot in sorted(dots, key=lambda each: each.seconds.value):
        times.setdefault((dot.fault, dot.row), []).append(str(dot.seconds))
    assert {(fault, row): (int(count), least, most) for fault, row, count, least, _, most, *_ in rows} == {
        key: (len(own), own[0], own[-1]) for key, own in times.items()
    }
