"""What `apply` prints for files, and which failed start it names."""

import pytest

from quorate.converge import failed_starts
from quorate.converge.summary import by_host
from quorate.hosts.pacemaker import ClusterStatus, Failure, Instance
from quorate.steps.host.files import WriteFile
from quorate.steps.step import Planned


@pytest.mark.parametrize(("verbose", "expected"), [(False, "ctl1: write 2 files"), (True, "ctl1: write /a")])
def test_file_names_need_verbose(verbose: bool, expected: str) -> None:
    lines: list[str] = []
    row = [Planned(WriteFile("ctl1", path, b""), "missing") for path in ("/a", "/b")]
    with by_host(row, lines.append, verbose=verbose) as details:
        details("ctl1: write /a")
    assert [line.partition("  ")[0] for line in lines] == [expected]


def test_a_failed_start_counts_only_if_the_resource_runs_nowhere() -> None:
    failures = (
        Failure("a_monitor_5000", "ctl1", "x"),
        Failure("b_start_0", "ctl1", "x"),
        Failure("c_start_0", "ctl1", "x"),
    )
    instances = (Instance("b", "ctl2", "Started", False, False, True), Instance("c", "", "Stopped", False, False, True))
    assert failed_starts.find(ClusterStatus("ctl1", instances=instances, failures=failures)) == failures[2]
