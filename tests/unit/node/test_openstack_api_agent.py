"""The agent of OpenStack APIs, run as by Pacemaker, with a real HTTP server. Only `systemctl` is a stub."""

import dataclasses
import os
import resource
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.ports import free_port

from . import agents
from .agents import (
    ERR_CONFIGURED,
    ERR_GENERIC,
    NOT_RUNNING,
    SUCCESS,
    Agent,
    installed,
    process,
    running,
    script,
)

SERVER = """#!{python} -ES
import http.server, os, signal, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        while os.path.exists("slow"):
            time.sleep(0.02)
        status = int(open("status").read())
        self.send_response(status if self.path == "/healthcheck" else 404)
        self.end_headers()
        self.wfile.write(b"OK" * 50000)
http.server.ThreadingHTTPServer.daemon_threads = True
server = http.server.ThreadingHTTPServer(("127.0.0.1", {port}), Handler)
print("ready", flush=True)
server.serve_forever()
"""


@pytest.fixture
def port() -> int:
    return free_port()


@pytest.fixture
def unit(tmp_path: Path, port: int) -> Iterator[Path]:
    """The folder of a stopped server with its `systemctl`."""
    (tmp_path / "status").write_text("200")
    script(tmp_path / "server", SERVER.format(python=sys.executable, port=port))
    with agents.systemd(tmp_path, "keystone.service", "grep -q ready log") as folder:
        yield folder


@pytest.fixture
def agent(unit: Path, port: int) -> Agent:
    url = f"http://127.0.0.1:{port}/healthcheck"
    return installed(
        unit, "openstack_api", OCF_RESKEY_unit="keystone.service", OCF_RESKEY_url=url, OCF_RESKEY_answer_timeout="1"
    )


def test_from_stopped_to_running_and_back(agent: Agent, unit: Path) -> None:
    agents.from_stopped_to_running_and_back(agent, unit)
    assert "Broken pipe" not in (unit / "log").read_text(), "the agent reads the whole answer"


def test_it_passes_ocf_tester(agent: Agent) -> None:
    agent.passes_ocf_tester()


def test_a_suspended_process_fails_at_once_and_can_be_stopped(agent: Agent, unit: Path) -> None:
    os.kill(running(agent, unit), signal.SIGSTOP)
    monitored = agent("monitor", OCF_RESKEY_answer_timeout="60")
    assert monitored.returncode == ERR_GENERIC
    assert monitored.stderr == "ocf-exit-reason:the unit is active, but its main process is suspended\n"
    started = time.monotonic()
    assert agent("stop").returncode == SUCCESS
    assert time.monotonic() - started < 5
    assert process(unit) is None


def test_a_suspended_worker_is_killed_and_the_service_continues(agent: Agent, unit: Path) -> None:
    server = running(agent, unit)
    worker = "nova-conductor.service"
    group = unit / "control-groups" / worker
    for name in ("keystone.service", worker):
        (unit / "control-groups" / name).mkdir(parents=True)
    with subprocess.Popen(["sleep", "60"]) as process_of_worker:
        (group / "cgroup.procs").write_text(f"{os.getpid()}\n{process_of_worker.pid}\n")
        assert agent("monitor", OCF_RESKEY_workers=worker).returncode == SUCCESS
        kill = f"kill --signal=SIGKILL {worker}\n"
        assert kill not in (unit / "calls").read_text()
        process_of_worker.send_signal(signal.SIGSTOP)
        os.waitpid(process_of_worker.pid, os.WUNTRACED)
        monitored = agent("monitor", OCF_RESKEY_workers=worker)
        process_of_worker.kill()
    assert monitored.returncode == SUCCESS
    assert "a process of nova-conductor.service is suspended" in monitored.stderr
    assert kill in (unit / "calls").read_text()
    assert process(unit) == server


def test_workers_stop_with_a_service_that_has_ended(agent: Agent, unit: Path) -> None:
    """systemd stops them only with an active service."""
    (unit / "control-groups/nova-conductor.service").mkdir(parents=True)
    assert agent("stop", OCF_RESKEY_workers="nova-conductor.service nova-scheduler.service").returncode == SUCCESS
    stopped = [line for line in (unit / "calls").read_text().splitlines() if line.startswith("stop")]
    assert stopped == ["stop nova-conductor.service"]


def test_the_first_answer_may_take_as_long_as_the_start(agent: Agent, unit: Path) -> None:
    (unit / "slow").touch()
    threading.Timer(4, (unit / "slow").unlink).start()
    assert agent("start").returncode == SUCCESS, "a monitor would have given up after 1 s"


def test_a_long_start_continues_beside_other_actions(agent: Agent, unit: Path) -> None:
    agents.a_long_start_continues_after_the_action(agent, unit, monitored=SUCCESS)


def test_the_first_answer_may_also_come_after_the_start(agent: Agent, unit: Path) -> None:
    (unit / "slow").touch()
    now = time.monotonic() * 1_000_000
    (unit / "active-since").write_text(f"{now:.0f}")
    started = agent("start", OCF_RESKEY_CRM_meta_timeout="1500")
    assert started.returncode == SUCCESS
    assert "has started, but the service doesn't answer within" in started.stderr
    assert agent("monitor").returncode == SUCCESS
    (unit / "active-since").write_text("1")  # since the machine's own start
    assert agent("monitor").returncode == ERR_GENERIC


def test_a_service_that_hangs_has_failed(agent: Agent, unit: Path) -> None:
    running(agent, unit)
    (unit / "slow").touch()
    monitored = agent("monitor")
    assert monitored.returncode == ERR_GENERIC
    assert "the service doesn't answer within 1 s" in monitored.stderr
    assert "within 2 s" in agent("monitor", OCF_RESKEY_CRM_meta_timeout="64000").stderr, "slow nodes get more time"


@pytest.fixture
def database() -> tuple[str, threading.Event]:
    """The address of a server that sends a greeting, and an event that makes it hang. The kernel still accepts then."""
    hangs, listener = threading.Event(), socket.create_server(("127.0.0.1", 0))

    def greet() -> None:
        while True:
            connection, _ = listener.accept()
            with connection:
                if hangs.is_set():
                    connection.recv(1)  # until it leaves
                else:
                    connection.sendall(b"J")

    threading.Thread(target=greet, daemon=True).start()
    return f"127.0.0.1:{listener.getsockname()[1]}", hangs


def test_a_dependency_that_is_down_excuses_a_late_answer_but_not_a_suspended_process(
    agent: Agent, unit: Path, database: tuple[str, threading.Event]
) -> None:
    pid, (stands_on, hangs) = running(agent, unit), database
    (unit / "slow").touch()
    assert agent("monitor", OCF_RESKEY_stands_on=stands_on).returncode == ERR_GENERIC
    hangs.set()
    excused = agent("monitor", OCF_RESKEY_stands_on=stands_on)
    assert excused.returncode == SUCCESS
    assert f"and neither does {stands_on}, which it depends on" in excused.stderr
    os.kill(pid, signal.SIGSTOP)
    assert agent("monitor", OCF_RESKEY_stands_on=stands_on).returncode == ERR_GENERIC


def test_at_depth_10_it_warns_of_dependencies_that_are_down_and_succeeds(
    agent: Agent, unit: Path, database: tuple[str, threading.Event]
) -> None:
    running(agent, unit)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        down = f"127.0.0.1:{closed.getsockname()[1]}"
        both = {"OCF_RESKEY_stands_on": f"{down} {database[0]}"}
        assert agent("monitor", **both).stderr == "", "depth 0 doesn't check them"
        deep = agent("monitor", OCF_CHECK_LEVEL="10", **both)
    assert deep.returncode == SUCCESS
    assert deep.stderr == f"keystone.service depends on {down}, which doesn't answer\n"


def test_other_statuses_are_failures(agent: Agent, unit: Path) -> None:
    running(agent, unit)
    (unit / "status").write_text("503")
    assert agent("monitor").returncode == ERR_GENERIC
    assert agent("monitor", OCF_RESKEY_statuses="200 503").returncode == SUCCESS


def test_a_killed_service_is_not_running(agent: Agent, unit: Path) -> None:
    os.kill(running(agent, unit), signal.SIGKILL)
    while process(unit):
        time.sleep(0.01)
    assert agent("monitor").returncode == NOT_RUNNING


def test_a_failed_start_has_a_reason(agent: Agent, unit: Path) -> None:
    agents.a_failed_start_has_a_reason(agent, unit)


def test_without_http_the_unit_must_be_active_and_its_process_not_suspended(agent: Agent, unit: Path) -> None:
    assert agent("monitor", OCF_RESKEY_url="").returncode == NOT_RUNNING
    assert agent("start", OCF_RESKEY_url="").returncode == SUCCESS
    assert agent("monitor", OCF_RESKEY_url="").returncode == SUCCESS
    pid = process(unit)
    assert pid
    os.kill(pid, signal.SIGSTOP)
    assert agent("monitor", OCF_RESKEY_url="").returncode == ERR_GENERIC
    assert agent("stop", OCF_RESKEY_url="").returncode == SUCCESS
    assert process(unit) is None


@pytest.mark.parametrize("is_cut_off", [False, True])
def test_without_http_and_its_database_a_service_is_killed_with_its_workers(
    agent: Agent, unit: Path, database: tuple[str, threading.Event], is_cut_off: bool
) -> None:
    """A graceful stop would wait for its limit, and servers for their volumes."""
    stands_on, hangs = database
    running(agent, unit)
    for name in ("keystone.service", "cinder-backup.service"):
        (unit / "control-groups" / name).mkdir(parents=True)
    if is_cut_off:
        hangs.set()
    stopped = agent(
        "stop", OCF_RESKEY_url="", OCF_RESKEY_stands_on=stands_on, OCF_RESKEY_workers="cinder-backup.service"
    )
    assert stopped.returncode == SUCCESS
    killed = [line.split()[-1] for line in (unit / "calls").read_text().splitlines() if line.startswith("kill")]
    assert killed == (["keystone.service", "cinder-backup.service"] if is_cut_off else [])
    assert (stands_on in stopped.stderr) is is_cut_off


def test_a_monitor_needs_little_processor_time(agent: Agent, unit: Path) -> None:
    running(agent, unit)

    def seconds() -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        assert agent("monitor").returncode == SUCCESS
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    assert min(seconds() for _ in range(10)) < 0.1


@pytest.mark.parametrize("more", [{}, {"OCF_RESKEY_url": ""}], ids=["with HTTP", "without HTTP"])
def test_a_stopped_service_needs_no_systemctl(agent: Agent, unit: Path, more: dict[str, str]) -> None:
    stopped = dataclasses.replace(agent, variables={**agent.variables, **more})
    agents.a_unit_without_processes_needs_no_systemctl(stopped, unit)


def test_on_a_host_without_the_unit(agent: Agent, unit: Path) -> None:
    agents.without_its_unit(agent, unit)


def test_a_service_that_ignores_sigterm_is_killed_before_the_stop_times_out(agent: Agent, unit: Path) -> None:
    server = (unit / "server").read_text()
    (unit / "server").write_text(server.replace("print(", "signal.signal(signal.SIGTERM, signal.SIG_IGN)\nprint("))
    running(agent, unit)
    stopped = agent("stop", OCF_RESKEY_CRM_meta_timeout="1500")
    assert stopped.returncode == SUCCESS
    assert stopped.stderr == "keystone.service hasn't stopped within 1 s: killing it\n"
    assert process(unit) is None


@pytest.mark.parametrize(
    ("parameter", "value"),
    [
        ("unit", ""),
        ("answer_timeout", "soon"),
        ("statuses", "fine"),
        ("url", "https://127.0.0.1:5000/"),
        ("url", "http://127.0.0.1:5000"),
        ("url", "http://localhost:5000/"),
        ("stands_on", "10.20.0.20"),
    ],
)
def test_bad_parameters(tmp_path: Path, parameter: str, value: str) -> None:
    agent = installed(tmp_path, "openstack_api", OCF_RESKEY_unit="keystone.service")
    assert agent("validate-all", **{f"OCF_RESKEY_{parameter}": value}).returncode == ERR_CONFIGURED


def test_metadata(tmp_path: Path) -> None:
    parameters = {"unit", "url", "statuses", "answer_timeout", "stands_on", "workers"}
    agents.describes_itself(installed(tmp_path, "openstack_api"), "openstack-api", parameters)


def test_a_stop_runs_the_resources_program_first_and_ends_one_that_hangs(agent: Agent, unit: Path) -> None:
    text = agent.path.read_text().replace("/usr/lib/quorate/before-stop/", f"{unit}/before-")
    agent.path.write_text(text.replace("/run/quorate-", f"{unit}/"))
    program = f'#!/bin/sh\ntouch "$1"\nkill -0 $(cat {unit}/pid) && ls "$1" >{unit}/seen\nexec sleep 60\n'
    script(unit / "before-identity-api", program)
    running(agent, unit)
    stopped = agent("stop", OCF_RESOURCE_INSTANCE="identity-api", OCF_RESKEY_CRM_meta_timeout="9000")
    assert (stopped.returncode, process(unit)) == (SUCCESS, None)
    assert "requests may be cut off" in stopped.stderr
    assert (unit / "seen").read_text() == f"{unit}/leaving-identity-api\n"
    assert not (unit / "leaving-identity-api").exists()
