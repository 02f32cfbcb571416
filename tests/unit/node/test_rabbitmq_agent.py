"""The RabbitMQ agent, run as by Pacemaker. `systemctl` and the broker are stubs."""

import os
import signal
import socket
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.ports import free_port

from . import agents
from .agents import (
    DEGRADED,
    ERR_CONFIGURED,
    ERR_GENERIC,
    ERR_INSTALLED,
    NOT_RUNNING,
    SUCCESS,
    Agent,
    installed,
    process,
    script,
)

BROKER = """#!{python}
# Answers like RabbitMQ: AMQP's first frame to a client, and a closed connection on the port for other brokers.
# With a file `waiting` it waits for other brokers, and with a file `paused` it is paused.
import pathlib, selectors, socket

selector = selectors.DefaultSelector()
START = bytes([1, 0, 0, 0, 0, 0, 14, 0, 10, 0, 10, 0, 9, 0, 0, 0, 0, 0, 0, 0, 0, 206])
answers = {{}}

def listen(port, answer):
    server = socket.create_server(("127.0.0.1", port))
    answers[server] = answer
    selector.register(server, selectors.EVENT_READ)
    return server

listen({peers_port}, b"")
broker = None
while True:
    wanted = not any(map(pathlib.Path.exists, map(pathlib.Path, ("waiting", "paused"))))
    if wanted and not broker:
        broker = listen({port}, START)
        pathlib.Path("ready").touch()
    elif broker and not wanted:
        selector.unregister(broker)
        broker.close()
        broker = None
    for key, _ in selector.select(0.02):
        connection, _ = key.fileobj.accept()
        with connection:
            connection.recv(100)
            connection.sendall(answers[key.fileobj])
"""


@pytest.fixture
def unit(tmp_path: Path) -> Iterator[Path]:
    """The folder of a stopped broker with its `systemctl`."""
    (tmp_path / "data").mkdir()
    with agents.systemd(tmp_path, "rabbitmq-server.service", "[ -e ready ]") as folder:
        yield folder


@pytest.fixture
def agent(unit: Path) -> Agent:
    port, peers_port = free_port(), free_port()
    script(unit / "server", BROKER.format(python=sys.executable, port=port, peers_port=peers_port))
    return installed(
        unit,
        "rabbitmq",
        OCF_RESKEY_port=str(port),
        OCF_RESKEY_peers_port=str(peers_port),
        OCF_RESKEY_answer_timeout="1",
        OCF_RESKEY_patience="10",
        OCF_RESKEY_cluster="lab",
        OCF_RESKEY_data=f"{unit}/data",
    )


def signalled(unit: Path, number: signal.Signals) -> None:
    pid = process(unit)
    assert pid
    os.kill(pid, number)
    if number is signal.SIGKILL:
        while process(unit):
            time.sleep(0.01)


def monitored(agent: Agent, status: int) -> str:
    """Waits until the monitor returns this status. Returns its message."""
    deadline = time.monotonic() + 10
    while (result := agent("monitor")).returncode != status:
        assert time.monotonic() < deadline, result
    return result.stderr


def test_from_stopped_to_running_and_back(agent: Agent, unit: Path) -> None:
    agents.from_stopped_to_running_and_back(agent, unit)


def test_it_passes_ocf_tester(agent: Agent) -> None:
    agent.passes_ocf_tester()


def test_a_broker_that_hangs_fails_its_monitor_and_can_be_stopped(agent: Agent, unit: Path) -> None:
    assert agent("start").returncode == SUCCESS
    signalled(unit, signal.SIGSTOP)
    result = agent("monitor")
    assert result.returncode == ERR_GENERIC
    assert result.stderr == "ocf-exit-reason:the unit is active, but the broker sends no greeting within 1 s\n"
    started = time.monotonic()
    assert agent("stop").returncode == SUCCESS
    assert time.monotonic() - started < 20, "it waits for the orderly end of a broker that hangs"
    assert process(unit) is None
    assert agent("start").returncode == SUCCESS


def test_slow_nodes_get_more_time(agent: Agent, unit: Path) -> None:
    agents.a_longer_timeout_excuses_a_slow_server_but_no_suspended_one(agent, unit, usual=40)


def test_a_probe_of_a_stopped_broker_doesn_t_wait_for_systemd(agent: Agent, unit: Path) -> None:
    script(unit / "bin/systemctl", "#!/bin/sh\nexec sleep 60\n")
    started = time.monotonic()
    assert agent("monitor", OCF_RESKEY_CRM_meta_interval="0").returncode == NOT_RUNNING
    assert time.monotonic() - started < 10


def test_a_probe_finds_a_broker_that_runs_or_hangs(agent: Agent, unit: Path) -> None:
    assert agent("start").returncode == SUCCESS
    assert agent("monitor", OCF_RESKEY_CRM_meta_interval="0").returncode == SUCCESS
    signalled(unit, signal.SIGSTOP)
    assert agent("monitor", OCF_RESKEY_CRM_meta_interval="0").returncode == ERR_GENERIC


def test_a_probe_finds_a_broker_that_waits_for_others(agent: Agent, unit: Path) -> None:
    groups = [line.rpartition("/")[2] for line in Path("/proc/self/cgroup").read_text().splitlines()]
    group = next(filter(None, groups), "")
    if not group:
        pytest.skip("NOT RUN: this process is in the root cgroup")
    (unit / "waiting").touch()
    assert agent("start", OCF_RESKEY_patience="1").returncode == SUCCESS
    probe = agent("monitor", OCF_RESKEY_CRM_meta_interval="0", OCF_RESKEY_unit=group)
    assert probe.returncode == DEGRADED, "the agent's process stands for the broker's"


def test_a_broker_that_fails_once_is_started_again(agent: Agent, unit: Path) -> None:
    """Like RabbitMQ 4.0.5 after a power failure, with an exclusive queue in Khepri."""
    server = (unit / "server").read_text()
    (unit / "leftover").touch()
    fails = 'if (file := pathlib.Path("leftover")).exists():\n    file.unlink()\n    raise SystemExit("badarg")\n'
    script(unit / "server", server.replace("selector = ", f"{fails}selector = ", 1))
    started = agent("start")
    assert started.returncode == SUCCESS, started
    assert "starting it again" in started.stderr
    assert agent("monitor").returncode == SUCCESS


def test_a_killed_broker_is_not_running(agent: Agent, unit: Path) -> None:
    assert agent("start").returncode == SUCCESS
    signalled(unit, signal.SIGKILL)
    assert agent("monitor").returncode == NOT_RUNNING


def test_a_broker_that_waits_for_others_has_not_failed(agent: Agent, unit: Path) -> None:
    (unit / "waiting").touch()
    started = agent("start", OCF_RESKEY_patience="1")
    assert started.returncode == SUCCESS
    assert "is still starting, or waits for other brokers" in started.stderr
    assert "waits for a majority of the brokers" in monitored(agent, DEGRADED)
    (unit / "waiting").unlink()
    monitored(agent, SUCCESS)


def test_a_broker_that_waits_is_stopped_at_once(agent: Agent, unit: Path) -> None:
    (unit / "waiting").touch()
    assert agent("start", OCF_RESKEY_patience="1").returncode == SUCCESS
    assert agent("stop").returncode == SUCCESS
    assert process(unit) is None


def test_a_paused_broker_is_degraded_and_one_that_hangs_while_paused_has_failed(agent: Agent, unit: Path) -> None:
    assert agent("start").returncode == SUCCESS
    (unit / "paused").touch()
    assert "paused" in monitored(agent, DEGRADED)
    signalled(unit, signal.SIGSTOP)
    result = agent("monitor")
    assert result.returncode == ERR_GENERIC
    assert "its Erlang virtual machine doesn't answer" in result.stderr
    assert agent("stop").returncode == SUCCESS
    assert process(unit) is None


def test_the_clusters_name_is_written_to_the_data_before_the_first_start(agent: Agent, unit: Path) -> None:
    (unit / "data/lost+found").mkdir()
    (unit / "broken").touch()
    assert agent("start").returncode == ERR_GENERIC
    assert (unit / "data/cluster").read_text() == "lab\n"
    (unit / "broken").unlink()
    (unit / "data/rabbit@ctl1-feature_flags").touch()
    assert agent("start").returncode == SUCCESS, "data with this cluster's name is accepted"


@pytest.mark.parametrize(("name", "reason"), [("atlas\n", "the cluster 'atlas'"), (None, "Quorate didn't make")])
def test_data_of_another_cluster_is_refused_and_unchanged(
    agent: Agent, unit: Path, name: str | None, reason: str
) -> None:
    data = unit / "data/rabbit@ctl1-feature_flags"
    data.write_text("[].")
    if name:
        (unit / "data/cluster").write_text(name)
    result = agent("start")
    assert result.returncode == ERR_INSTALLED
    assert reason in result.stderr
    assert process(unit) is None
    assert data.read_text() == "[]."
    assert (unit / "data/cluster").exists() == bool(name)


def test_writes_are_synchronous_during_the_first_start(agent: Agent, unit: Path) -> None:
    script(unit / "bin/chattr", '#!/bin/sh\necho "$*" >>"$UNIT_FOLDER/attributes"\n')
    attributes, data = unit / "attributes", unit / "data"
    (data / ".begins").touch()
    (unit / "broken").touch()
    assert agent("start").returncode == ERR_GENERIC
    (unit / "broken").unlink()
    (unit / "waiting").touch()
    assert agent("start", OCF_RESKEY_patience="1").returncode == SUCCESS, "it waits for other brokers"
    assert attributes.read_text() == f"+S {data}\n" * 2
    assert (data / ".begins").exists(), "the cluster isn't created yet"
    (unit / "waiting").unlink()
    monitored(agent, SUCCESS)
    assert attributes.read_text() == f"+S {data}\n" * 2 + f"-Rf -S {data}\n"
    assert [each.name for each in data.iterdir()] == ["cluster"]
    assert agent("stop").returncode == agent("start").returncode == agent("monitor").returncode == SUCCESS
    assert len(attributes.read_text().splitlines()) == 3, "only the first start is synchronous"


@pytest.mark.parametrize("before", [None, ""])
def test_an_empty_or_missing_list_of_feature_flags_is_written_before_the_start(
    agent: Agent, unit: Path, before: str | None
) -> None:
    (unit / "seed").mkdir()
    (unit / "seed/rabbit@ctl1-feature_flags").write_text("[khepri_db].")
    (unit / "data/cluster").write_text("lab\n")
    flags = unit / "data/rabbit@ctl1-feature_flags"
    if before is not None:
        flags.write_text(before)
    (unit / "broken").touch()
    assert agent("start", OCF_RESKEY_seed=f"{unit}/seed").returncode == ERR_GENERIC
    assert flags.read_text() == "[khepri_db]."
    assert {each.name for each in (unit / "data").iterdir()} == {"cluster", flags.name}, "no temporary file is left"
    flags.write_text("[khepri_db, quorum_queue].")
    (unit / "broken").unlink()
    assert agent("start", OCF_RESKEY_seed=f"{unit}/seed").returncode == SUCCESS
    assert flags.read_text() == "[khepri_db, quorum_queue].", "the broker's own list stays"


def test_links_that_the_broker_s_account_has_made_are_not_followed(agent: Agent, unit: Path) -> None:
    """Root writes into the broker's folder. The account may have put anything there."""
    (unit / "victim").write_text("precious")
    for name in (".cluster.new", ".first-start"):
        (unit / "data" / name).symlink_to(unit / "victim")
    started = agent("start")
    assert started.returncode == SUCCESS, started.stderr
    assert (unit / "victim").read_text() == "precious"
    assert (unit / "data/cluster").read_text() == "lab\n"


def test_a_data_folder_behind_an_account_s_link_is_refused(agent: Agent, unit: Path) -> None:
    (unit / "theirs").mkdir()
    (unit / "theirs").chmod(0o777)
    (unit / "victim").mkdir()
    (unit / "theirs/data").symlink_to(unit / "victim")
    result = agent("start", OCF_RESKEY_data=f"{unit}/theirs/data")
    assert result.returncode == ERR_GENERIC
    assert f"ocf-exit-reason:{unit}/theirs/data: is a link" in result.stderr
    assert not list((unit / "victim").iterdir())


def test_a_failed_start_has_a_reason(agent: Agent, unit: Path) -> None:
    agents.a_failed_start_has_a_reason(agent, unit)


def test_another_protocol_on_the_port_is_a_failure(agent: Agent, unit: Path) -> None:
    assert agent("start").returncode == SUCCESS
    with socket.create_server(("127.0.0.1", 0)) as other:
        other.listen()
        pid = os.fork()
        if not pid:
            connection, _ = other.accept()
            connection.sendall(b"HTTP/1.1 400")
            os._exit(0)
        result = agent("monitor", OCF_RESKEY_port=str(other.getsockname()[1]))
        os.waitpid(pid, 0)
    assert result.returncode == ERR_GENERIC
    assert "unexpected greeting: b'HTTP" in result.stderr


def test_on_a_host_without_the_unit(agent: Agent, unit: Path) -> None:
    agents.without_its_unit(agent, unit)


def test_bad_parameters(tmp_path: Path) -> None:
    agent = installed(tmp_path, "rabbitmq")
    assert agent("validate-all", OCF_RESKEY_answer_timeout="soon").returncode == ERR_CONFIGURED
    assert agent("validate-all", OCF_RESKEY_port="0").returncode == ERR_CONFIGURED
    assert agent("validate-all", OCF_RESKEY_data="here").returncode == ERR_CONFIGURED


def test_metadata(tmp_path: Path) -> None:
    parameters = {"unit", "cluster", "data", "seed", "port", "peers_port", "answer_timeout", "patience"}
    agents.describes_itself(installed(tmp_path, "rabbitmq"), "rabbitmq", parameters)
