"""Real networks for the agent that monitors links: namespaces with bridges. The agent runs there as by Pacemaker.

Only Pacemaker's tools are stubs. `attrd_updater` records its arguments and has all attributes of `ATTRIBUTES`.
`cibadmin` prints the state of the node from the file `state`.
"""

import os
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from tests.node_package import write_modules
from tests.programs import need

from quorate.node import source

from .. import agents

NETWORKS = "management:ctl1=10.20.0.11,ctl2=10.20.0.12,ctl3=10.20.0.13 public:ctl1=10.30.0.11,ctl2=10.30.0.12"
NODES = {"ctl1": 11, "ctl2": 12, "ctl3": 13}

ATTRIBUTES = ("#feature-set", "master-database-drbd")
ATTRD_UPDATER = """#!/bin/sh
case "$*" in
    "--query --name=#feature-set" | "--query --name=master-database-drbd")
        echo "name=\\"${2#--name=}\\" host=\\"ctl1\\" value=\\"10000\\"" ;;
    --query*)
        echo "Could not query value of ${2#--name=}: attribute does not exist" >&2
        exit 105 ;;
    *)
        echo "$*" >>FOLDER/calls
        exit $(cat FOLDER/broken 2>/dev/null || echo 0) ;;
esac
"""

REACHED = """
import errno, socket
connection = socket.socket()
connection.settimeout(5)
assert connection.connect_ex(("10.30.0.12", 9)) == errno.ECONNREFUSED
"""
"""Fails unless the host answers: it refuses the connection, as nothing listens on the port."""

Agent = Callable[..., subprocess.CompletedProcess[str]]


class Site:
    """Each node is a namespace with an interface for each of its networks. Another one, the hub, has the bridges."""

    def __init__(self) -> None:
        need("ip")
        self.prefix = f"q{os.getpid() % 100000}"
        self.hub = f"{self.prefix}-hub"
        ip("netns", "add", self.hub)
        for network in ("management", "public"):
            ip("-n", self.hub, "link", "add", network, "type", "bridge", "forward_delay", "0")
            ip("-n", self.hub, "link", "set", network, "up")
        for node, number in NODES.items():
            ip("netns", "add", f"{self.prefix}-{node}")
            ip("-n", f"{self.prefix}-{node}", "link", "set", "lo", "up")
            self._plug(node, "management", f"10.20.0.{number}/24")
            if node != "ctl3":
                self._plug(node, "public", f"10.30.0.{number}/24")

    def _plug(self, node: str, network: str, address: str) -> None:
        inside, port = f"{self.prefix}-{node}", f"{node}-{network[:3]}"
        ip("-n", self.hub, "link", "add", port, "type", "veth", "peer", "name", network, "netns", inside)
        ip("-n", self.hub, "link", "set", port, "master", network, "up")
        ip("-n", inside, "addr", "add", address, "dev", network)
        ip("-n", inside, "link", "set", network, "up")

    def cut(self, node: str, network: str) -> None:
        """Cuts a link at the bridge, so the node's interface stays up."""
        ip("-n", self.hub, "link", "set", f"{node}-{network[:3]}", "nomaster")

    def heal(self, node: str, network: str) -> None:
        """Connects the link again."""
        ip("-n", self.hub, "link", "set", f"{node}-{network[:3]}", "master", network)
        # The kernel retries an unreachable neighbour only once a second, but an unknown one at once.
        self.inside(node, "ip", "neighbour", "flush", "dev", network)

    def inside(self, node: str, *command: str) -> None:
        """Runs a command on a node."""
        subprocess.run(["ip", "netns", "exec", f"{self.prefix}-{node}", *command], check=True, timeout=30)

    def remove(self) -> None:
        """Removes all namespaces."""
        for name in (*NODES, "hub"):
            subprocess.run(["ip", "netns", "del", f"{self.prefix}-{name}"], capture_output=True, check=False)


def ip(*words: str) -> None:
    subprocess.run(["ip", *words], check=True, capture_output=True, timeout=30)


@pytest.fixture
def site() -> Iterator[Site]:
    made = Site()
    try:
        yield made
    finally:
        made.remove()


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Path]:
    """The agent in a folder with its modules, as on a node. The file `log` there is the system log's socket."""
    write_modules(tmp_path, "agents/links")
    install(tmp_path, seconds=3600)
    agents.script(tmp_path / "links", source("agents/links.sh").replace("-IS", "-ESs"))
    (tmp_path / "bin").mkdir()
    (tmp_path / "calls").touch()
    (tmp_path / "calls.seen").touch()
    (tmp_path / "state").write_text(state(*ATTRIBUTES))
    stubs = {"attrd_updater": ATTRD_UPDATER, "cibadmin": "#!/bin/sh\ncat FOLDER/state\n"}
    for name, text in stubs.items():
        (tmp_path / "bin" / name).write_text(text.replace("FOLDER", str(tmp_path)))
        (tmp_path / "bin" / name).chmod(0o755)
    yield tmp_path
    for pid in watchers(tmp_path):
        os.kill(pid, signal.SIGKILL)


def install(folder: Path, seconds: float) -> None:
    """Installs the program with another time between two checks of the watcher."""
    text = source("agents/links")
    for old, new in (("\nINTERVAL = 2\n", f"\nINTERVAL = {seconds}\n"), ('"/dev/log"', repr(f"{folder}/log"))):
        assert old in text
        text = text.replace(old, new)
    agents.script(folder / "links.py", f"#!/usr/bin/python3 -ESs\n{text}")


def watchers(folder: Path) -> list[int]:
    """The watchers of all nodes."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if (process / "comm").read_text() == "quorate-links\n" and str(folder) in (process / "environ").read_text():
                found.append(int(process.name))
        except (FileNotFoundError, ProcessLookupError):
            pass  # it has ended
    return found


@pytest.fixture
def agent(folder: Path, site: Site) -> Agent:
    """Runs an action on a node."""

    def run(
        action: str, node: str = "ctl1", program: str = "links.py", **more: str | None
    ) -> subprocess.CompletedProcess[str]:
        return act(folder, action, node, ("ip", "netns", "exec", f"{site.prefix}-{node}"), program, **more)

    return run


def act(
    folder: Path,
    action: str,
    node: str = "ctl1",
    within: tuple[str, ...] = (),
    program: str = "links.py",
    **more: str | None,
) -> subprocess.CompletedProcess[str]:
    argv = [*within, str(folder / program), action]
    environment = {name: value for name, value in {**variables(folder, node), **more}.items() if value is not None}
    return subprocess.run(argv, env=environment, capture_output=True, text=True, timeout=30, check=False)


def variables(folder: Path, node: str = "ctl1") -> dict[str, str]:
    """The agent's environment on a node."""
    return {
        "PATH": f"{folder}/bin:{os.environ['PATH']}",
        "HA_RSCTMP": str(folder / "run" / node),
        "OCF_RESOURCE_INSTANCE": "links",
        "OCF_RESKEY_CRM_meta_interval": "2000",
        "OCF_RESKEY_CRM_meta_on_node": node,
        "OCF_RESKEY_networks": NETWORKS,
    }


def calls(folder: Path) -> list[str]:
    """The arguments of attrd_updater since the last call of this function, without the delay.

    The record is never deleted, because a watcher may add to it at any time.
    """
    seen = folder / "calls.seen"
    before = seen.read_text()
    seen.write_text(recorded := (folder / "calls").read_text())
    return [re.sub(r" --delay=\S+", "", line) for line in recorded.removeprefix(before).splitlines()]


def status(done: subprocess.CompletedProcess[str]) -> int:
    return done.returncode


def state(*attributes: str) -> str:
    """A node's state in the CIB, with these attributes and the history of two volumes. One of them has no score."""
    pairs = "".join(f'<nvpair id="status-1-{name}" name="{name}" value="10000"/>' for name in attributes)
    resources = "".join(
        f'<lrm_resource id="{id_}" type="{kind}" class="ocf"/>'
        for id_, kind in {"database-drbd": "drbd", "image-drbd": "drbd", "database-server": "mariadb"}.items()
    )
    return (
        f'<node_state id="1" uname="ctl1"><lrm>{resources}</lrm><transient_attributes>'
        f"{pairs}</transient_attributes></node_state>"
    )
