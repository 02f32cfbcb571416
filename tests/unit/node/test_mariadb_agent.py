"""The MariaDB agent, run as by Pacemaker, with a real server. Only `systemctl` is a stub."""

import os
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from . import agents
from .agents import DEGRADED, ERR_CONFIGURED, ERR_GENERIC, NOT_RUNNING, SUCCESS, Agent, installed, process, script


@pytest.fixture
def unit(tmp_path: Path, empty_database: Path) -> Iterator[Path]:
    """The folder of a stopped server with its `systemctl`."""
    shutil.copytree(empty_database, tmp_path / "data")
    user = "--user=root" if os.geteuid() == 0 else ""
    script(
        tmp_path / "server",
        f"#!/bin/sh\nexec /usr/sbin/mariadbd --no-defaults {user} --datadir={tmp_path}/data --skip-networking"
        f" --socket={tmp_path}/socket --innodb-log-file-size=4M --innodb-buffer-pool-size=8M\n",
    )
    with agents.systemd(tmp_path, "mariadb.service", '[ -S socket ] && grep -q "ready for connections" log') as folder:
        yield folder


@pytest.fixture
def agent(unit: Path) -> Agent:
    return installed(unit, "mariadb", OCF_RESKEY_socket=f"{unit}/socket", OCF_RESKEY_answer_timeout="1")


def test_from_stopped_to_running_and_back(agent: Agent, unit: Path) -> None:
    agents.from_stopped_to_running_and_back(agent, unit)


def test_it_passes_ocf_tester(agent: Agent) -> None:
    agent.passes_ocf_tester()


def test_a_server_that_hangs_fails_its_monitor_and_can_be_stopped(agent: Agent, unit: Path) -> None:
    assert agent("start").returncode == SUCCESS
    pid = process(unit)
    assert pid
    os.kill(pid, signal.SIGSTOP)
    monitored = agent("monitor")
    assert monitored.returncode == ERR_GENERIC
    assert monitored.stderr == "ocf-exit-reason:the unit is active, but MariaDB sends no greeting within 1 s\n"
    started = time.monotonic()
    assert agent("stop").returncode == SUCCESS
    assert time.monotonic() - started < 5
    assert process(unit) is None
    assert agent("start").returncode == SUCCESS, "InnoDB recovers"


def test_slow_nodes_get_more_time(agent: Agent, unit: Path) -> None:
    agents.a_longer_timeout_excuses_a_slow_server_but_no_suspended_one(agent, unit, usual=15)


def test_a_long_recovery_is_not_interrupted(agent: Agent, unit: Path) -> None:
    agents.a_long_start_continues_after_the_action(agent, unit, monitored=DEGRADED)


def test_a_killed_server_is_not_running(agent: Agent, unit: Path) -> None:
    assert agent("start").returncode == SUCCESS
    pid = process(unit)
    assert pid
    os.kill(pid, signal.SIGKILL)
    while process(unit):
        time.sleep(0.01)
    assert agent("monitor").returncode == NOT_RUNNING


def test_a_server_that_systemd_has_restarted_too_often_can_be_started(agent: Agent, unit: Path) -> None:
    (unit / "limited").touch()
    assert agent("start").returncode == SUCCESS
    assert process(unit)


def test_another_server_on_the_socket_causes_no_delay(agent: Agent, unit: Path) -> None:
    """It accepts connections and sends nothing, while the unit itself is stopped."""
    with socket.socket(socket.AF_UNIX) as other:
        other.bind(f"{unit}/socket")
        other.listen()
        started = time.monotonic()
        assert agent("stop", OCF_RESKEY_answer_timeout="20").returncode == SUCCESS
        (unit / "broken").touch()
        assert agent("start", OCF_RESKEY_answer_timeout="20").returncode == ERR_GENERIC
        assert time.monotonic() - started < 10
    assert "kill" not in (unit / "calls").read_text()


def test_a_server_with_too_many_connections_has_not_failed(agent: Agent, unit: Path) -> None:
    assert agent("start").returncode == SUCCESS
    ask = ["mariadb", "--no-defaults", f"--socket={unit}/socket", "--user=root", "--batch"]
    limit = subprocess.run([*ask, "-e", "SET GLOBAL max_connections = 10"], capture_output=True, text=True)
    assert limit.returncode == 0, limit.stderr
    clients: list[subprocess.Popen[bytes]] = []
    try:
        refused = ""
        while "Too many connections" not in refused:
            clients.append(subprocess.Popen([*ask, "-e", "SELECT SLEEP(60)"], stdout=subprocess.DEVNULL))
            refused = subprocess.run([*ask, "-e", "SELECT 1"], capture_output=True, text=True).stderr
        assert agent("monitor").returncode == SUCCESS
    finally:
        for client in clients:
            client.kill()
            client.wait()


def test_a_failed_start_has_a_reason(agent: Agent, unit: Path) -> None:
    agents.a_failed_start_has_a_reason(agent, unit)


def test_a_stopped_server_needs_no_systemctl(agent: Agent, unit: Path) -> None:
    agents.a_unit_without_processes_needs_no_systemctl(agent, unit)


def test_on_a_host_without_the_unit(agent: Agent, unit: Path) -> None:
    agents.without_its_unit(agent, unit)


def test_bad_parameters(tmp_path: Path) -> None:
    agent = installed(tmp_path, "mariadb")
    assert agent("validate-all", OCF_RESKEY_answer_timeout="soon").returncode == ERR_CONFIGURED
    assert agent("validate-all", OCF_RESKEY_socket="here").returncode == ERR_CONFIGURED


def test_metadata(tmp_path: Path) -> None:
    agents.describes_itself(installed(tmp_path, "mariadb"), "mariadb", {"unit", "socket", "answer_timeout"})
