"""The agent that detects a hanging disk, run as by Pacemaker, with a file in place of DRBD 8.4's /proc/drbd."""

import time
from collections.abc import Callable
from pathlib import Path

import pytest

from quorate.node import source

from .agents import (
    ERR_CONFIGURED,
    ERR_GENERIC,
    ERR_INSTALLED,
    NOT_RUNNING,
    SUCCESS,
    Agent,
    describes_itself,
    installed,
    script,
)

DRBD = """\
version: 8.4.11 (api:1/proto:86-101)
srcversion: 78A0A1B2C3D4E5F60718293

 0: cs:{connection} ro:Primary/Secondary ds:{own}/UpToDate {protocol} {flags}
    ns:90740 nr:8 dw:{written} dr:113265 al:31 bm:0 lo:{disk} pe:{peer} ua:0 ap:{above} ep:1 wo:f oos:0

 2: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----
    ns:0 nr:41252 dw:41252 dr:2208 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
"""
IDLE = {
    "connection": "Connected",
    "protocol": "C",
    "flags": "r-----",
    "own": "UpToDate",
    "written": 100,
    "disk": 0,
    "peer": 0,
    "above": 0,
}
STUCK = {**IDLE, "disk": 2, "above": 3}


@pytest.fixture
def drbd(tmp_path: Path) -> Callable[[dict[str, object]], None]:
    """Sets the content of /proc/drbd."""

    def write(values: dict[str, object]) -> None:
        (tmp_path / "drbd").write_text(DRBD.format(**values))

    return write


@pytest.fixture
def run(tmp_path: Path) -> Agent:
    """The agent as on a node, except for the path of /proc/drbd."""
    python = installed(tmp_path, "backing_disk", HA_RSCTMP=str(tmp_path / "run"), OCF_RESKEY_patience="1")
    reader = source("shared/proc_drbd").replace('"/proc/drbd"', repr(str(tmp_path / "drbd")))
    (tmp_path / "quorate/node/shared/proc_drbd.py").write_text(reader)
    (tmp_path / "backing_disk.py").write_text(source("agents/backing_disk"))
    script(
        python.path,
        source("agents/backing_disk.sh").replace("-IS", "-ESs").replace("/proc/drbd", str(tmp_path / "drbd")),
    )
    return Agent(python.path, {**python.variables, "OCF_RESOURCE_INSTANCE": "disk"}, ("/bin/sh",))


def test_from_stopped_to_running_and_back(run: Agent, drbd: Callable[..., None]) -> None:
    drbd(IDLE)
    assert run("monitor").returncode == NOT_RUNNING
    for action in ("validate-all", "start", "start", "monitor", "stop", "stop"):
        assert run(action).returncode == SUCCESS
    assert run("monitor").returncode == NOT_RUNNING


def test_it_passes_ocf_tester(run: Agent, drbd: Callable[..., None]) -> None:
    drbd(IDLE)
    run.passes_ocf_tester()


def test_a_disk_that_completes_nothing_while_requests_wait_fails(run: Agent, drbd: Callable[..., None]) -> None:
    drbd(STUCK)
    assert run("start").returncode == SUCCESS
    assert run("monitor").returncode == SUCCESS, "the requests may be new"
    deadline = time.monotonic() + 10
    while (done := run("monitor")).returncode == SUCCESS:
        assert time.monotonic() < deadline
    assert done.returncode == ERR_GENERIC
    assert (
        "ocf-exit-reason:the disk of DRBD minor 0 hangs: requests wait, and none has completed for 1 s" in done.stderr
    )


@pytest.mark.parametrize(
    "change",
    [
        {"disk": 0},
        {"above": 0},
        {"peer": 4},
        {"flags": "s-----"},
        {"own": "Diskless"},
        {"connection": "VerifyS"},
        {"connection": "SyncSource"},
    ],
)
def test_requests_that_wait_for_something_else_do_not_count(
    run: Agent, drbd: Callable[..., None], change: dict[str, object]
) -> None:
    """Each change removes one sign of a disk that hangs."""
    drbd(STUCK)
    run("start")
    run("monitor")
    assert run("monitor", OCF_RESKEY_patience="0").returncode == ERR_GENERIC
    drbd({**STUCK, **change})
    for _ in range(2):
        assert run("monitor", OCF_RESKEY_patience="0").returncode == SUCCESS


def test_a_disk_that_hangs_is_found_without_a_connection(run: Agent, drbd: Callable[..., None]) -> None:
    """DRBD then prints a blank in place of the protocol's letter."""
    drbd({**STUCK, "connection": "StandAlone", "protocol": " "})
    run("start")
    run("monitor")
    assert run("monitor", OCF_RESKEY_patience="0").returncode == ERR_GENERIC


def test_a_disk_that_completes_something_is_only_slow(run: Agent, drbd: Callable[..., None]) -> None:
    drbd(STUCK)
    run("start")
    for written in range(3):
        drbd({**STUCK, "written": written})
        assert run("monitor", OCF_RESKEY_patience="0").returncode == SUCCESS


def test_the_time_begins_again_after_the_disk_has_recovered(run: Agent, drbd: Callable[..., None]) -> None:
    drbd(STUCK)
    run("start")
    run("monitor")
    drbd(IDLE)
    run("monitor")
    drbd(STUCK)
    assert run("monitor", OCF_RESKEY_patience="0").returncode == SUCCESS, "these requests are new"


def test_a_monitor_of_an_idle_disk_starts_no_program(run: Agent, drbd: Callable[..., None], tmp_path: Path) -> None:
    drbd(IDLE)
    run("start")
    (tmp_path / "backing_disk.py").unlink()
    assert run("monitor").returncode == SUCCESS
    assert run("monitor", OCF_RESKEY_CRM_meta_interval="0").returncode not in (SUCCESS, NOT_RUNNING)
    drbd(STUCK)
    assert run("monitor").returncode not in (SUCCESS, NOT_RUNNING)


def test_another_minor_is_another_disk(run: Agent, drbd: Callable[..., None]) -> None:
    drbd(STUCK)
    run("start", OCF_RESKEY_minor="2")
    for _ in range(2):
        assert run("monitor", OCF_RESKEY_minor="2", OCF_RESKEY_patience="0").returncode == SUCCESS


def test_invalid_parameters_and_a_missing_module_are_refused(run: Agent, drbd: Callable[..., None]) -> None:
    assert run("start").returncode == ERR_INSTALLED
    drbd(IDLE)
    assert run("start", OCF_RESKEY_minor="database").returncode == ERR_CONFIGURED
    assert run("start", OCF_RESKEY_patience="soon").returncode == ERR_CONFIGURED


def test_it_describes_itself(run: Agent) -> None:
    describes_itself(run, "backing-disk", {"minor", "patience"})
