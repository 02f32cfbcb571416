"""The fence agent, called as by Pacemaker, with the real ipmitool and a BMC on this machine's loopback.

A program that records its options is in place of fence_ipmilan.
"""

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.ports import free_port
from tests.programs import need
from tests.waiting import await_that

from quorate.node import source

OPTIONS = """\
ip=127.0.0.1
username=ad min
cipher=3
nodename=ctl2
action={}
power_timeout=20
power_wait=0
ipmitool_path={}
"""

BMC = """
import pathlib, sys, time
from pyghmi.ipmi.bmc import Bmc

folder = pathlib.Path(sys.argv[1])

class Server(Bmc):
    off_at = None

    def get_power_state(self):
        with (folder / "requests").open("a") as log:
            log.write("status\\n")
        return "off" if (folder / "dead").exists() or self.off_at and time.monotonic() > self.off_at else "on"

    def power_off(self):
        with (folder / "requests").open("a") as log:
            log.write("off\\n")
        while (folder / "slow").exists():
            time.sleep(0.01)
        if not (folder / "broken").exists():
            self.off_at = time.monotonic() + 0.5

bmc = Server({"ad min": "pa ss"}, port=int(sys.argv[2]), address="127.0.0.1")
(folder / "listens").touch()
bmc.listen()
"""
"""The node is off half a second after the request."""


class Agent:
    """The agent, the BMC, and the program in place of fence_ipmilan."""

    def __init__(self, folder: Path, port: int) -> None:
        self.calls = folder / "calls"
        ipmilan = folder / "fence_ipmilan"
        ipmilan.write_text(f"""#!/bin/sh
options=$(cat)
echo "$* $options" | tr '\\n' ' ' >> {self.calls}
echo >> {self.calls}
echo says so
case $options in
    *action=on*)
        [ -e {folder}/reachable ] || exit 1
        until [ -e {folder}/is-on ]; do sleep 0.05; done
        touch {folder}/switched-on;;
    *action=off*) exit $(cat {folder}/status);;
esac
""")
        ipmilan.chmod(0o755)
        self.is_on = folder / "is-on"
        self.status = folder / "status"
        self.status.write_text("0")
        self.script = folder / "fence_quorate"
        self.switched_on = folder / "switched-on"
        self.reachable = folder / "reachable"
        self.reachable.touch()
        self.broken = folder / "broken"
        self.slow = folder / "slow"
        self.dead = folder / "dead"
        self.requests = folder / "requests"
        self.password = folder / "password"
        self.password.write_text("pa ss")
        self.ipmitool = folder / "ipmitool"
        self.ipmitool.write_text(f'#!/bin/sh\nexec ipmitool -p {port} -f {self.password} "$@"\n')
        self.ipmitool.chmod(0o755)
        script = source("agents/fence_quorate.sh").replace("/usr/sbin/fence_ipmilan", str(ipmilan))
        self.script.write_text(script.replace("sleep 5", "sleep 0.05").replace("/run/", f"{folder}/"))

    def __call__(self, action: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["sh", self.script, *arguments], input=OPTIONS.format(action, self.ipmitool), capture_output=True, text=True
        )

    def actions(self) -> list[str]:
        """The actions of fence_ipmilan so far, each with the other options unchanged."""
        calls = self.calls.read_text().splitlines() if self.calls.exists() else []
        found = [call.partition("action=")[2].partition(" ")[0] for call in calls]
        assert calls == [f" {OPTIONS.format(action, self.ipmitool)}".replace("\n", " ") for action in found]
        return found


@pytest.fixture
def agent(tmp_path: Path) -> Iterator[Agent]:
    need("ipmitool")
    port = free_port()
    with subprocess.Popen([sys.executable, "-c", BMC, tmp_path, str(port)]) as bmc:
        try:
            await_that((tmp_path / "listens").exists)
            yield Agent(tmp_path, port)
        finally:
            bmc.kill()


def test_a_reboot_is_complete_as_soon_as_the_node_is_off(agent: Agent) -> None:
    called = agent("reboot")
    assert (called.returncode, called.stdout) == (0, "")
    first, second, *questions = agent.requests.read_text().split()
    assert (first, second, {*questions}) == ("status", "off", {"status"})
    await_that(lambda: agent.actions() == ["on"])
    assert not agent.switched_on.exists()
    agent.is_on.touch()
    await_that(agent.switched_on.exists)


def test_a_node_that_was_off_before_needs_no_time_to_switch(agent: Agent) -> None:
    agent.dead.touch()
    agent.is_on.touch()
    agent.slow.touch()
    assert agent("reboot").returncode == 0
    await_that(lambda: agent.requests.read_text().split() == ["status", "off"])
    assert not agent.actions(), '"on" must not overtake "off"'
    agent.slow.unlink()
    await_that(agent.switched_on.exists)
    assert agent.actions() == ["on"]


def test_without_an_answer_it_is_up_to_fence_ipmilan(agent: Agent) -> None:
    agent.password.write_text("wrong")
    agent.is_on.touch()
    assert agent("reboot").returncode == 0
    await_that(agent.switched_on.exists)
    assert agent.actions() == ["off", "on"]


@pytest.mark.parametrize("action", ["reboot", "off"])
def test_a_node_that_stays_on_is_not_fenced(agent: Agent, action: str) -> None:
    agent.broken.touch()
    agent.status.write_text("6")
    agent.script.write_text(agent.script.read_text().replace('"$power_timeout"', "3"))
    assert agent(action).returncode == 6
    assert agent.actions() == ["off"]
    assert agent.requests.read_text().split().count("status") > 1


def test_a_node_is_switched_on_once_its_bmc_can_be_reached_again(agent: Agent) -> None:
    agent.reachable.unlink()
    agent.is_on.touch()
    assert agent("reboot").returncode == 0
    await_that(lambda: len(agent.actions()) >= 3)
    assert not agent.switched_on.exists()
    agent.reachable.touch()
    await_that(agent.switched_on.exists)
    assert {*agent.actions()} == {"on"}


def test_an_earlier_reboot_does_not_undo_off(agent: Agent) -> None:
    agent.reachable.unlink()
    agent.is_on.touch()
    assert agent("reboot").returncode == 0
    await_that(lambda: len(agent.actions()) >= 2)
    assert agent("off").returncode == 0
    agent.reachable.touch()
    await_that(lambda: subprocess.run(["pgrep", "--full", agent.script], capture_output=True).returncode)
    assert not agent.switched_on.exists()


def test_off_needs_one_session(agent: Agent) -> None:
    assert agent("off").returncode == 0
    assert "off" in agent.requests.read_text()
    assert agent.actions() == []


@pytest.mark.parametrize("action", ["monitor", "status", "metadata"])
def test_other_actions_are_those_of_fence_ipmilan(agent: Agent, action: str) -> None:
    assert agent(action).returncode == 0
    assert agent.actions() == [action]
    assert not agent.requests.exists()


def test_arguments_are_those_of_fence_ipmilan(agent: Agent) -> None:
    assert agent("reboot", "--action=metadata").stdout == "says so\n"
    assert agent.calls.read_text().startswith("--action=metadata ")
