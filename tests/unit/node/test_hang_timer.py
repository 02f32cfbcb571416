"""The timer for workers that hang, with Debian's oslo.service and eventlet."""

import os
import signal
import subprocess

import pytest
from tests.node_package import write_modules

from quorate import node

pytestmark = pytest.mark.needs("/usr/lib/python3/dist-packages/oslo_service")

PROGRAM = """\
import eventlet
eventlet.monkey_patch()
import os, sys, time
from oslo_config import cfg
from oslo_service import service

sys.modules["__main__"].LIMIT = 2

class Worker(service.Service):
    def start(self):
        print(sys.argv[0], "started", flush=True)
        eventlet.spawn(self.work)

    def work(self):
        time.sleep(3)  # longer than the limit, as for a database that is down
        print("has waited", flush=True)
        eventlet.patcher.original("time").sleep(600)

def main():
    cfg.CONF([])
    launcher = getattr(service, sys.argv[1])(cfg.CONF)
    launcher.launch_service(Worker())
    launcher.wait()
"""


@pytest.mark.timeout(120)
@pytest.mark.parametrize(("launcher", "then"), [("ServiceLauncher", ""), ("ProcessLauncher", "worker started\n")])
def test_a_worker_may_wait_but_not_hang(tmp_path, launcher, then):
    (tmp_path / "program.py").write_text(PROGRAM)
    (tmp_path / "hang_timer.py").write_text(node.source("patches/launchers/hang_timer"))
    write_modules(tmp_path, "patches/launchers/hang_timer")
    command = ["/usr/bin/python3", tmp_path / "hang_timer.py", "program", "worker", launcher]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, start_new_session=True) as running:
        try:
            assert [running.stdout.readline() for _ in range(3)] == ["worker started\n", "has waited\n", then]
        finally:
            os.killpg(running.pid, signal.SIGKILL)
