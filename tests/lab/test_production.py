"""Drills on a cluster without a lab, as on real hosts: which faults are possible, and how they heal by themselves.

The operator has the cluster file, its secrets, its CA and SSH access, but no lab.
"""

import contextlib
import os
import shutil
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from .conftest import QUORATE, Site, await_that

pytestmark = [pytest.mark.long, pytest.mark.timeout(600)]

HEALED = 130
"""Seconds after the fault in which its timer has healed it, and the cluster is whole."""


@pytest.fixture
def remote(site: Site, tmp_path: Path) -> Site:
    """The same site without its lab."""
    other = Site(tmp_path / "site.yaml")
    shutil.copy(site.file, other.file)
    for folder in ("secrets", "tls-internal"):
        shutil.copytree(site.state / folder, other.state / folder)
    shutil.copy(site.state / "ssh_config", other.state)
    site.await_ready()
    return other


def drill(site: Site, remote: Site, *words: str) -> "subprocess.Popen[str]":
    """Begins a drill with that file, in the network of the nodes."""
    outside: list[str | Path] = [QUORATE, "lab", "run", "--file", site.file, "--", QUORATE, "drill"]
    return subprocess.Popen(
        [*outside, *words, "--quick", "--verbose", "--file", remote.file],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,
    )


def said(process: "subprocess.Popen[str]") -> str:
    """All that it prints until its end."""
    text = process.communicate(timeout=300)[0]
    print(text)
    assert "Traceback" not in text
    return text


def await_line(process: "subprocess.Popen[str]", part: str) -> None:
    """Reads on until something is printed."""
    assert process.stdout
    for line in process.stdout:
        print(line, end="")
        if part in line:
            return
    pytest.fail(f"it ended without saying {part!r}")


def test_a_name_that_is_not_typed_out_breaks_nothing(site: Site, remote: Site) -> None:
    for words in ((), ("--on-production", "databse")):
        refused = drill(site, remote, "kill", "--on", "active:database", *words)
        assert "--on-production database" in said(refused)
        assert refused.returncode == 1


def test_fencing_is_heard_of_where_no_bmc_has_a_log(site: Site, remote: Site) -> None:
    """Twice on one node: the second time the cluster's history has the first, too."""
    for _ in range(2):
        held = drill(site, remote, "corosync-kill", "--on", "ctl2", "--on-production", "database")
        text = said(held)
        assert held.returncode == 0, text
        (fenced,) = (line for line in text.splitlines() if line.startswith("ctl2 was fenced"))
        assert fenced.count("cycle") == 1


FAULTS: dict[str, tuple[str, Callable[[Site, str], bool]]] = {
    "delay": ("standby:database", lambda site, node: "netem" in site.on(node, "tc", "qdisc", "show")),
    "disk-gone": ("standby:database", lambda site, node: "UpToDate/" not in site.on(node, "drbdadm", "dstate", "all")),
    "standby": ("active:database", lambda site, node: site.json("status", status=None)["nodes"][node]["standby"]),
}
"""By fault: where it is done, and how one sees that it is there."""


@pytest.mark.parametrize("fault", FAULTS)
def test_a_fault_heals_by_itself_when_the_operator_s_machine_is_gone(site: Site, remote: Site, fault: str) -> None:
    on, is_there = FAULTS[fault]
    active, other = site.pair()
    node = {"active": active, "standby": other}[on.partition(":")[0]]
    process = drill(site, remote, fault, "--on", on, "--on-production", "database")
    await_line(process, "Keeping ")
    os.killpg(process.pid, signal.SIGKILL)
    process.wait()
    assert is_there(site, node)
    await_that(lambda: not is_there(site, node), "its timer heals it", limit=HEALED)
    site.await_ready()
    await_that(lambda: not _running(remote), "its probes have ended", limit=60)


def _running(remote: Site) -> list[str]:
    """The processes of this machine that work for a site."""
    lines = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):  # it has ended
            lines.append(path.read_bytes().replace(b"\0", b" ").decode())
    return [line for line in lines if str(remote.state) in line]


def test_a_second_failure_ends_the_drill(site: Site, remote: Site) -> None:
    process = drill(site, remote, "standby", "--on", "ctl2", "--on-production", "database")
    await_line(process, "Keeping ")
    site.quorate("lab", "power", "off", "ctl3")
    text = said(process)
    assert process.returncode == 1
    assert "ctl3 has left the cluster" in text
    status = site.await_ready()
    assert not status["nodes"]["ctl2"]["standby"]
