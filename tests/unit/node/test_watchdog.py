"""The watchdog, with real processes. A folder stands for their control group."""

import os
import signal
import subprocess

from tests.unit.converge.test_compute_nodes import DESIGN

from quorate.design import work_out
from quorate.node.units.watchdog import check
from quorate.services.blocks import watchdog


def suspend(process):
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)


def test_only_a_process_that_stays_suspended_is_killed(tmp_path):
    processes = frozen, paused, late = [subprocess.Popen(["sleep", "600"]) for _ in range(3)]
    (tmp_path / "cgroup.procs").write_text("99999999\n" + "".join(f"{each.pid}\n" for each in processes))
    try:
        suspend(frozen)
        suspend(paused)
        before = check(str(tmp_path), set())
        paused.send_signal(signal.SIGCONT)
        suspend(late)
        assert check(str(tmp_path), before) == {frozen.pid, late.pid}
        assert (frozen.wait(30), paused.poll(), late.poll()) == (-signal.SIGKILL, None, None)
    finally:
        for each in processes:
            each.kill()
            each.wait()


def test_a_unit_that_does_not_run(tmp_path):
    assert check(str(tmp_path / "stopped.service"), set()) == set()


def test_each_host_watches_its_own_units(cluster):
    def text(host):
        return "".join(str(file.content) for file in host.files if file.path.endswith(watchdog.UNIT))

    assert "ovn-northd" in text(DESIGN.hosts["ctl1"]) and "libvirtd" not in text(DESIGN.hosts["ctl1"])
    assert "libvirtd" in text(DESIGN.compute_hosts["cmp1"])
    assert not text(work_out(cluster).hosts["ctl1"])
