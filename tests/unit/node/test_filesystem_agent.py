"""The agent for file systems, run as by Pacemaker, on a loop device and in a mount namespace of its own."""

import subprocess
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from tests.programs import need
from tests.waiting import await_that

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


class Node:
    """A namespace with mounts and processes of its own."""

    def __init__(self) -> None:
        argv = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        self._process = subprocess.Popen([*argv, "sh", "-c", "echo; exec sleep infinity"], stdout=subprocess.PIPE)
        assert self._process.stdout
        assert self._process.stdout.readline() == b"\n"
        pid = self._process.pid
        first = Path(f"/proc/{pid}/task/{pid}/children").read_text().strip()
        self.enter = ("nsenter", f"--target={first}", "--mount", "--pid")

    def __call__(self, *argv: str) -> str:
        """Runs a program on the node, and returns its output."""
        return subprocess.run([*self.enter, *argv], check=True, capture_output=True, text=True, timeout=30).stdout

    def mounts(self, device: str) -> list[str]:
        """The mount points of a device, with their options."""
        mounts = [line.split() for line in self("cat", "/proc/self/mounts").splitlines()]
        return [f"{where} {options}" for source, where, _, options, *_ in mounts if source == device]

    def end(self) -> None:
        """Ends the namespace, and all mounts in it."""
        self._process.kill()
        self._process.wait()


@pytest.fixture
def node() -> Iterator[Node]:
    made = Node()
    try:
        yield made
    finally:
        made.end()


@pytest.fixture
def device(tmp_path: Path) -> Iterator[str]:
    """A loop device with an ext4 file system."""
    need("losetup", "mkfs.ext4")
    image = tmp_path / "image"
    with image.open("wb") as file:
        file.truncate(16 * 1024**2)
    subprocess.run(["mkfs.ext4", "-q", image], check=True)
    found = subprocess.run(["losetup", "--find", "--show", image], check=True, capture_output=True, text=True)
    yield found.stdout.strip()
    subprocess.run(["losetup", "--detach", found.stdout.strip()], check=True)


@pytest.fixture
def agent(device: str, node: Node, tmp_path: Path) -> Agent:
    """The agent on the node."""
    agent = installed_script(
        tmp_path,
        "filesystem",
        {"/usr/lib/quorate/before-stop/": f"{tmp_path}/before-stop", "/run/quorate-leaving-": f"{tmp_path}/leaving"},
        OCF_RESKEY_device=device,
        OCF_RESKEY_directory=str(tmp_path / "new/data"),
        OCF_RESKEY_fstype="ext4",
        OCF_RESKEY_options="noatime",
    )
    return replace(agent, interpreter=(*node.enter, "/bin/sh"))


@needs_root
def test_from_stopped_to_running_and_back(agent: Agent, device: str, node: Node, tmp_path: Path) -> None:
    assert agent("validate-all").returncode == SUCCESS
    assert agent("monitor").returncode == NOT_RUNNING
    assert agent("stop").returncode == SUCCESS
    for action in ("start", "start", "monitor"):
        assert agent(action).returncode == SUCCESS
        assert node.mounts(device) == [f"{tmp_path}/new/data rw,noatime"]
    for _ in range(2):
        assert agent("stop").returncode == SUCCESS
        assert node.mounts(device) == []
    assert agent("monitor").returncode == NOT_RUNNING


@needs_root
def test_a_stop_runs_the_resources_program_first_and_ignores_its_failure(
    agent: Agent, device: str, node: Node, tmp_path: Path
) -> None:
    script(tmp_path / "before-stop", f'#!/bin/sh\ntouch "$1"\nfindmnt -no FSTYPE {device} >>{tmp_path}/seen\nexit 1\n')
    agent("start")
    for _ in range(2):
        assert agent("stop").returncode == SUCCESS
    assert (tmp_path / "seen").read_text() == "ext4\n"
    assert not (tmp_path / "leaving").exists()
    assert node.mounts(device) == []


@needs_root
def test_another_file_system_in_its_place_does_not_count(agent: Agent, node: Node, tmp_path: Path) -> None:
    (tmp_path / "new/data").mkdir(parents=True)
    node("mount", "-t", "tmpfs", "none", f"{tmp_path}/new/data")
    assert agent("monitor").returncode == NOT_RUNNING


@needs_root
def test_a_stop_unmounts_the_device_everywhere(agent: Agent, device: str, node: Node, tmp_path: Path) -> None:
    agent("start")
    for name in ("new/data/inner", "copy"):
        (tmp_path / name).mkdir(exist_ok=True)
    node("mkdir", f"{tmp_path}/new/data/inner")
    node("mount", "-t", "tmpfs", "none", f"{tmp_path}/new/data/inner")
    node("mount", "--bind", f"{tmp_path}/new/data", f"{tmp_path}/copy")
    assert len(node.mounts(device)) == 2
    assert agent("stop").returncode == SUCCESS
    assert node.mounts(device) == []


@needs_root
@pytest.mark.parametrize("trap", ["", "trap '' TERM;"], ids=["orderly", "ignores SIGTERM"])
def test_a_stop_ends_the_processes_that_use_the_mount(
    agent: Agent, device: str, node: Node, tmp_path: Path, trap: str
) -> None:
    need("fuser")
    agent("start")
    command = f"{trap} cd {tmp_path}/new/data && echo there && read -r line"
    argv = [*node.enter, "sh", "-c", command]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as user:
        assert user.stdout
        assert user.stdout.readline() == b"there\n"
        stopped = agent("stop")
        assert stopped.returncode == SUCCESS
        assert "target is busy" in stopped.stderr
        await_that(lambda: user.poll() is not None)
    assert node.mounts(device) == []


@needs_root
def test_a_failed_mount_has_a_reason(agent: Agent) -> None:
    failed = agent("start", OCF_RESKEY_fstype="xfs")
    assert failed.returncode == ERR_GENERIC
    assert "ocf-exit-reason:mount: " in failed.stderr


@needs_root
def test_a_file_system_that_the_former_agent_has_mounted_is_found(agent: Agent, device: str, node: Node) -> None:
    """`quorate apply` replaces the agents of running resources."""
    former = Path("/usr/lib/ocf/resource.d/heartbeat/Filesystem")
    need("ocf-tester")
    variables = {**agent.variables, "OCF_ROOT": "/usr/lib/ocf", "OCF_RESOURCE_INSTANCE": "database-filesystem"}
    assert Agent(former, variables, agent.interpreter)("start").returncode == SUCCESS
    assert agent("monitor").returncode == SUCCESS
    assert agent("stop").returncode == SUCCESS
    assert node.mounts(device) == []


def test_invalid_parameters_and_missing_programs_are_refused(tmp_path: Path) -> None:
    agent = installed_script(tmp_path, "filesystem", {}, OCF_RESKEY_device="/dev/drbd0", OCF_RESKEY_fstype="ext4")
    assert agent("start").returncode == ERR_CONFIGURED
    assert agent("start", OCF_RESKEY_directory="/data", PATH="/nowhere").returncode == ERR_INSTALLED


def test_it_describes_itself(tmp_path: Path) -> None:
    agent = installed_script(tmp_path, "filesystem", {})
    describes_itself(agent, "filesystem", {"device", "directory", "fstype", "options"})
