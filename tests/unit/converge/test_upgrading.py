"""The upgrade of a compute node with servers that can't move. Its marks are real files, and a server is a process."""

import asyncio
import contextlib
import re
import subprocess
import uuid
from types import SimpleNamespace
from unittest import mock

import pytest

from quorate.errors import Refused
from quorate.hosts import guests
from quorate.operations import draining, upgrading
from quorate.operations.draining import ServersStay, Terms
from quorate.operations.routine import Work
from quorate.steps import marks

SERVER = str(uuid.uuid4())


class Node:
    name = "cmp1"

    def __init__(self, monkeypatch, folder):
        self.events, self.folder, self.qemu, self.refusal, self.boots = [], folder, None, None, 0
        monkeypatch.setattr(marks, "FOLDER", str(folder))
        monkeypatch.setattr(upgrading, "REQUIRED", str(folder / "none"))
        monkeypatch.setattr(upgrading, "_install", self.install)
        monkeypatch.setattr(upgrading, "_reboot", self.reboot)
        monkeypatch.setattr(upgrading, "_boot", mock.AsyncMock(side_effect=lambda _: str(self.boots)))
        monkeypatch.setattr(upgrading.routine, "wait_for_services", mock.AsyncMock())
        monkeypatch.setattr(draining, "maintain", mock.AsyncMock(return_value=Work("", [], self.drain)))
        monkeypatch.setattr(draining, "end_maintenance", mock.AsyncMock(return_value=Work("", [], self.give_back)))
        monkeypatch.setattr(guests, "SHUTDOWN_TIMEOUT", 0.01)
        monkeypatch.setattr(guests, "QEMU", re.compile(f"^qemu-system .* -uuid ({SERVER})", re.MULTILINE))

    async def give_back(self, _say):
        self.events.append("return")

    async def reboot(self, *_):
        self.boots += 1

    async def drain(self, _say):
        if self.refusal:
            raise ServersStay(self.name, self.refusal, "", "")

    async def install(self, *_):
        """A user starts a server meanwhile."""
        await marks.make(self, upgrading.REBOOT + await upgrading._boot(self))
        argv = ["qemu-system", "-c", "read line", "-uuid", SERVER]
        self.qemu = await asyncio.to_thread(subprocess.Popen, argv, executable="sh", stdin=subprocess.PIPE)

    async def host(self, _name):
        return self

    async def put(self, path, content, mode):
        (self.folder / path).touch()

    async def run(self, program, *words, **_):
        if program in ("systemctl", "virsh"):
            self.events.append(words[program == "virsh"])
            return "destroy" in words and self.qemu.communicate()
        done = await asyncio.to_thread(subprocess.run, [program, *words], capture_output=True, text=True, check=False)
        return SimpleNamespace(stdout=done.stdout, status=done.returncode)

    def upgrade(self, terms=draining.USUAL):
        cluster = SimpleNamespace(nodes=(), compute_nodes=[self.name])
        site = SimpleNamespace(cluster=cluster, design=SimpleNamespace(all_hosts={self.name: mock.Mock(units=())}))
        return asyncio.run(upgrading.upgrade(site, self, self.name, self.events.append, terms))


@pytest.fixture
def node(monkeypatch, tmp_path):
    yield (node := Node(monkeypatch, tmp_path))
    with contextlib.suppress(AttributeError, ValueError):
        node.qemu.communicate()


def test_a_server_that_starts_late_postpones_the_reboot(node):
    assert node.upgrade() == {SERVER: "was started before the host's reboot"}
    assert (node.events[1:], node.qemu.poll()) == (["restart", "return"], None)
    assert asyncio.run(upgrading._awaits_reboot(node))


def test_a_permitted_server_is_stopped_and_missed(node):
    assert not node.upgrade(Terms(may_stop=frozenset([SERVER])))
    assert [each for each in node.events if " " not in each] == ["stop", "shutdown", "destroy", "rebooting", "return"]
    assert f"{SERVER} hasn't started again" in node.events[-1]
    assert not [*node.folder.iterdir()]


def test_after_a_failed_migration_the_host_returns_unchanged_unless_its_installation_has_begun(node):
    node.refusal = {SERVER: "has failed to migrate"}
    assert (node.upgrade(), node.events, [*node.folder.iterdir()]) == (node.refusal, ["return"], [])
    (node.folder / upgrading.FREE).touch()
    with pytest.raises(Refused, match="has failed to migrate"):
        node.upgrade()
    assert node.events == ["return"]
