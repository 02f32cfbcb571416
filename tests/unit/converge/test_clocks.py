"""Time synchronisation. No test sets a clock."""

import asyncio

import pytest
from tests.unit.hosts.machines import Machines
from tests.unit.hosts.test_ssh import runs

from quorate.hosts import Endpoint, Hosts
from quorate.hosts.facts import Clock, HostState
from quorate.hosts.inspection import inspect_host
from quorate.steps.host.clocks import InstallChrony, Reading, look, warnings

from .settled import Recorder

GOOD, ADRIFT = Clock(True, True), Clock(False, False)
STEP = InstallChrony("a")
AHEAD = """program python3 'exec /usr/bin/python3 -c "import time; t = time.time; time.time = lambda: t() + 300; $4"'"""


@pytest.mark.parametrize(
    ("clock", "packages", "due"),
    [
        (ADRIFT, {}, True),
        (None, {}, False),
        (Clock(True, False), {}, False),
        (Clock(False, True), {}, False),
        (ADRIFT, {"systemd-timesyncd": "257"}, False),
    ],
)
def test_chrony_is_for_hosts_with_nothing_else(clock, packages, due):
    assert bool(STEP.differs({"a": HostState("a", clock=clock, packages=packages)})) == due


def test_a_failed_installation_stops_nothing():
    said = []
    asyncio.run(STEP.do(Recorder(fails="apt-get"), {}, said.append))
    assert "continuing without chrony" in said[0]


def test_slow_answers_and_the_clock_of_this_machine_do_not_count():
    readings = [Reading("slow", GOOD, 80, 100.1), Reading("b", GOOD, 100, 100.1), Reading("c", GOOD, 100, 112)]
    assert not list(warnings(readings))
    (warning,) = warnings([Reading("a", GOOD, 96, 97), *readings])
    assert "a is at least 3.0 s behind that of b" in warning


def test_clocks_that_nothing_corrects_are_named():
    without, waiting = warnings([Reading("a", ADRIFT, 0, 1), Reading("b", Clock(True, False), 0, 1)])
    assert "No time daemon runs on a." in without and "on b hasn't synchronised" in waiting


@pytest.mark.parametrize(
    "lab",
    [
        "",
        "mkdir /run/systemd; echo systemd-nspawn >/run/systemd/container",
        r"printf 'processor\t: 0\nvendor_id\t: User Mode Linux\n' | replace /proc/cpuinfo",
    ],
)
@runs
async def test_a_wrong_clock_is_found_except_in_a_lab(tmp_path, lab):
    machines = Machines(tmp_path)
    for name in "abc":
        machines.add(name, lab, AHEAD if name == "c" else "")
    async with Hosts([Endpoint(name, name) for name in ("a", "b", "c", "down")], machines.config) as hosts:
        found = await look(hosts, ["a", "b"], ["c", "down"])
        state = await inspect_host(hosts, "a", STEP.requests()["a"])
    if lab:
        assert (found, state.clock) == ([], None)
    else:
        assert state.clock and "The clock of c is at least" in found[-1]
