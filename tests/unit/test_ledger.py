"""The order of the long tests, their ledger, and the table of times."""

import math

from tests import long, times
from tests.lab import ledger
from tests.lab.ledger import Pass

PASSES = {
    "a.py::recent": Pass("c2", "2027-02", 60, 100),
    "a.py::old[drbd]": Pass("c1", "2027-01", 60, 0),
    "b.py::current": Pass("c3", "2027-03", 60, 100),
}
TESTS = [*PASSES, "c.py::never"]
TIERS = {"long": [*TESTS, "a.py::old[galera]"]}


def chosen(seconds=math.inf, commit="c3", **failures):
    return [test for own in long.choose(TESTS, PASSES, failures, commit, seconds).values() for test in own]


def test_the_stalest_file_is_first_and_a_run_continues():
    assert chosen() == ["c.py::never", "a.py::recent", "a.py::old[drbd]"]
    assert chosen(commit="c3+")[-1] == "b.py::current"


def test_the_budget_includes_the_start_of_each_lab():
    assert chosen(1) == chosen(480 + 159) == ["c.py::never"]
    assert not long.choose(TESTS, PASSES, {}, "c3", 1, at_least_one=False)
    assert chosen(480 + 160) == ["c.py::never", "a.py::old[drbd]"]


def test_a_failing_test_does_not_take_each_budget():
    assert chosen(1, **{"c.py::never": Pass("c3", "2027-03", 1, 1)}) == ["a.py::old[drbd]"]


def test_the_ledger_is_read_as_written(tmp_path):
    ledger.write(PASSES, tmp_path / "ledger.tsv")
    assert ledger.read(tmp_path / "ledger.tsv") == PASSES


def test_a_feature_is_pending_until_all_its_tests_have_passed():
    row = "| | a feature | long | `a` `old[drbd]`; `c` `never` |\n"
    pending = ledger.support(row, PASSES, TIERS)
    assert "| pending | <!--" in pending
    assert ledger.support(pending, ["a.py::old[galera]", "c.py::never"], TIERS) == pending
    assert ledger.support(pending, TESTS, TIERS) == row


def test_a_feature_is_pending_until_all_variants_have_passed():
    row = "| | a feature | long | `a` `old` |\n"
    assert "| pending |" in ledger.support(row, PASSES, TIERS)
    assert ledger.support(row, TIERS["long"], TIERS) == row


def test_times_are_added_up():
    table = times.table("test\tquick\t1\nlab\tcloud\t60\nphase\tcheck\t6\nlab\tcloud\t30\n")
    assert [line.split() for line in table.splitlines()[1:]] == [["0.1", "phase", "check"], ["1.5", "lab", "cloud"]]
