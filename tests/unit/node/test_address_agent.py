"""The agent for floating addresses, run as by Pacemaker, on a node with two networks: a namespace of its own."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from tests.programs import need
from tests.waiting import await_that

from quorate.design import membership

from .agents import (
    ERR_CONFIGURED,
    ERR_GENERIC,
    ERR_INSTALLED,
    NOT_RUNNING,
    SUCCESS,
    Agent,
    describes_itself,
    installed_script,
    needs_root,
    script,
)

SEND_ARP = "/usr/libexec/heartbeat/send_arp"
SLOW = """#!/bin/sh
echo $$ >"$6"
exec sleep 60
"""
"""A sender in place of `SEND_ARP`, which writes its pid into the given file, and doesn't end by itself."""

LISTEN = """
import socket, sys
listener = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x0806))
listener.bind(("peer", 0))
print("listening", flush=True)
while True:
    packet = listener.recv(64)
    if socket.inet_ntoa(packet[28:32]) == socket.inet_ntoa(packet[38:42]):
        print(socket.inet_ntoa(packet[28:32]), flush=True)
"""
"""Prints the address of each gratuitous ARP packet."""


class Node:
    """A namespace with the interfaces `management` and `public`, and the other end of the first one, `peer`."""

    def __init__(self) -> None:
        need("ip")
        self.name = f"q{os.getpid() % 100000}-address"
        subprocess.run(["ip", "netns", "add", self.name], check=True)
        self.ip("link", "add", "management", "type", "veth", "peer", "name", "peer")
        self.ip("link", "add", "public", "type", "veth", "peer", "name", "other")
        for interface in ("lo", "peer", "other", "management", "public"):
            self.ip("link", "set", interface, "up")
        self.ip("address", "add", "10.30.0.11/24", "dev", "public")
        self.ip("address", "add", "10.20.0.11/24", "dev", "management")

    def ip(self, *words: str) -> str:
        """Runs ip(8) on the node."""
        return subprocess.run(
            ["ip", "-n", self.name, *words], check=True, capture_output=True, text=True, timeout=30
        ).stdout

    def addresses(self, interface: str) -> list[str]:
        """The IPv4 addresses of an interface."""
        words = self.ip("-4", "-oneline", "address", "show", "dev", interface).split()
        return [words[place + 1] for place, word in enumerate(words) if word == "inet"]


@pytest.fixture
def node() -> Iterator[Node]:
    made = Node()
    try:
        yield made
    finally:
        subprocess.run(["ip", "netns", "delete", made.name], check=False)


@pytest.fixture
def agent(node: Node, tmp_path: Path) -> Agent:
    """The agent on the node."""
    need(SEND_ARP)
    own = {"/usr/lib/quorate/before-stop/": f"{tmp_path}/before-stop", "/run/quorate-leaving-": f"{tmp_path}/leaving"}
    agent = installed_script(tmp_path, "address", own, OCF_RESKEY_ip="10.20.0.100", OCF_RESKEY_cidr_netmask="24")
    return replace(agent, interpreter=("ip", "netns", "exec", node.name, "/bin/sh"))


@needs_root
def test_from_stopped_to_running_and_back(node: Node, agent: Agent) -> None:
    assert agent("validate-all").returncode == SUCCESS
    assert agent("monitor").returncode == NOT_RUNNING
    assert agent("stop").returncode == SUCCESS
    for action in ("start", "start", "monitor"):
        assert agent(action).returncode == SUCCESS
        assert node.addresses("management") == ["10.20.0.11/24", "10.20.0.100/24"]
    assert "brd 10.20.0.255" in node.ip("address", "show", "to", "10.20.0.100")
    for _ in range(2):
        assert agent("stop").returncode == SUCCESS
        assert node.addresses("management") == ["10.20.0.11/24"]
    assert agent("monitor").returncode == NOT_RUNNING


@needs_root
def test_a_stop_runs_the_resources_program_and_reverts_it_without_the_address(node: Node, agent: Agent) -> None:
    folder = agent.path.parent
    seen = f'echo "${{2:-drain}}" $(ip -oneline address show to 10.20.0.100 | wc -l) >>{folder}/seen'
    script(folder / "before-stop", f'#!/bin/sh\n{seen}\nif [ "$2" ]; then rm "$1"; else touch "$1"; fi\nexit 1\n')
    (folder / "leaving").touch()  # of an interrupted stop
    for action in ("start", "stop", "stop"):
        assert agent(action).returncode == SUCCESS
    assert (folder / "seen").read_text().splitlines() == ["undo 0", "drain 1", "undo 0"]
    assert node.addresses("management") == ["10.20.0.11/24"]


@needs_root
def test_an_address_that_the_former_agent_has_added_is_found_and_removed(node: Node, agent: Agent) -> None:
    """`quorate apply` replaces the agents of running resources."""
    former = "/usr/lib/ocf/resource.d/heartbeat/IPaddr2"
    variables = {**agent.variables, "OCF_ROOT": "/usr/lib/ocf", "OCF_RESOURCE_INSTANCE": "database-address"}
    assert Agent(Path(former), variables, agent.interpreter)("start").returncode == SUCCESS
    assert agent("monitor").returncode == SUCCESS
    assert agent("stop").returncode == SUCCESS
    assert node.addresses("management") == ["10.20.0.11/24"]


@needs_root
def test_an_address_on_an_interface_that_is_down_is_missing_and_can_be_removed(node: Node, agent: Agent) -> None:
    agent("start")
    node.ip("link", "set", "management", "down")
    assert agent("monitor").returncode == NOT_RUNNING
    refused = agent("start")
    assert refused.returncode == ERR_GENERIC
    assert "ocf-exit-reason:no interface that is up has an address in the network of 10.20.0.100/24" in refused.stderr
    assert agent("stop").returncode == SUCCESS
    assert node.addresses("management") == ["10.20.0.11/24"], "it would be there again when the interface is up"


@needs_root
def test_a_stop_ends_the_announcements(agent: Agent, tmp_path: Path) -> None:
    script(tmp_path / "slow", SLOW)
    agent.path.write_text(agent.path.read_text().replace(SEND_ARP, str(tmp_path / "slow")))
    assert agent("start").returncode == SUCCESS
    pid = tmp_path / "send_arp-10.20.0.100"
    await_that(lambda: pid.exists() and pid.read_text())
    sender = Path("/proc", pid.read_text().strip(), "cmdline")
    await_that(lambda: "sleep" in sender.read_text())
    assert agent("stop").returncode == SUCCESS
    await_that(lambda: not sender.exists() or not sender.read_text())


@needs_root
def test_neighbours_hear_of_the_address_after_a_start_and_with_each_monitor(node: Node, agent: Agent) -> None:
    argv = ["ip", "netns", "exec", node.name, sys.executable, "-c", LISTEN]
    with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True) as listener:
        assert listener.stdout
        try:
            assert listener.stdout.readline() == "listening\n"
            assert agent("start").returncode == SUCCESS
            assert [listener.stdout.readline() for _ in range(10)] == ["10.20.0.100\n"] * 10
            assert agent("monitor").returncode == SUCCESS
            assert listener.stdout.readline() == "10.20.0.100\n"
        finally:
            listener.kill()


@needs_root
@pytest.mark.parametrize(
    ("change", "status"),
    [
        ({"OCF_RESKEY_ip": ""}, ERR_CONFIGURED),
        ({"OCF_RESKEY_ip": "database.example"}, ERR_CONFIGURED),
        ({"OCF_RESKEY_cidr_netmask": "255.255.255.0"}, ERR_CONFIGURED),
        ({"PATH": "/nowhere"}, ERR_INSTALLED),
    ],
)
def test_invalid_parameters_and_missing_programs_are_refused(
    tmp_path: Path, change: dict[str, str], status: int
) -> None:
    agent = installed_script(tmp_path, "address", {}, OCF_RESKEY_ip="10.20.0.100", OCF_RESKEY_cidr_netmask="24")
    for action in ("validate-all", "start"):
        refused = agent(action, **change)
        assert refused.returncode == status
        assert "ocf-exit-reason:" in refused.stderr


def test_it_describes_itself(tmp_path: Path) -> None:
    describes_itself(installed_script(tmp_path, "address", {}), "address", {"ip", "cidr_netmask"})


@needs_root
def test_an_address_is_vacant_when_no_host_answers_for_it(node: Node) -> None:
    program = "from quorate.node.membership.vacancy import *; print(await_vacancy('management', '10.20.0.100', 0, 1))"
    command = ["ip", "netns", "exec", node.name, sys.executable, "-c", program]
    assert subprocess.check_output(command) == b"True\n"
    node.ip("address", "add", "10.20.0.100/32", "dev", "peer")
    assert subprocess.check_output(command) == b"False\n"


@needs_root
@pytest.mark.parametrize(("listed", "waits"), [("10.20.0.100/24", True), ("110.20.0.100/24", False), (None, False)])
def test_only_an_address_that_moves_without_fencing_waits(node: Node, tmp_path: Path, listed, waits) -> None:
    """Pacemaker doesn't pass `requires` to the agent."""
    need(SEND_ARP)
    settings, vacancy, called = tmp_path / "membership.json", tmp_path / "await-vacancy", tmp_path / "called"
    if listed:
        settings.write_text(json.dumps({"addresses": {"api-address": listed}}))
    script(vacancy, f'#!/bin/sh\n(echo "$@"; ip address show to "$2") >{called}\n')
    own = {membership.SETTINGS: str(settings), membership.VACANCY: str(vacancy)}
    agent = installed_script(tmp_path, "address", own, OCF_RESKEY_ip="10.20.0.100", OCF_RESKEY_cidr_netmask="24")
    agent = replace(agent, interpreter=("ip", "netns", "exec", node.name, "/bin/sh"))
    assert agent("start").returncode == SUCCESS
    assert agent("stop").returncode == SUCCESS
    assert (called.exists() and called.read_text()) == (waits and "management 10.20.0.100\n")
