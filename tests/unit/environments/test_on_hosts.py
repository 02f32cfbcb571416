"""Installation, update and return, through a real sshd into a temporary folder."""

import asyncio
import os
from pathlib import Path

import pytest
from tests.unit.hosts.conftest import sshd  # noqa: F401

from quorate.cluster.loading import load
from quorate.environments import collecting, projects, resolving
from quorate.environments.contents import Environment
from quorate.errors import HostError, Refused
from quorate.hosts import Endpoint, Hosts
from quorate.hosts.inspection import PROGRAM, host_state
from quorate.operations import environment_updates
from quorate.steps.host import environment

from .test_locks import SITE


class Node:
    def __init__(self, config, release, unit):
        self.config, self.release, self.unit = config, release, unit
        self.link, self.library = Path(release.environment), Path(release.library)

    def run(self, work):
        async def connected():
            async with Hosts([Endpoint("node", "127.0.0.1")], self.config) as hosts:
                return await work(hosts, await hosts.host("node"))

        return asyncio.run(connected())

    def apply(self, locked, *more):
        """Returns the reason of the step."""
        uses = frozenset({(str(self.unit), self.release.environment)})
        step = environment.InstallEnvironment("node", self.release, Environment(locked, ("keystone", *more)), uses)

        async def work(hosts, host):
            view = {"node": host_state("node", await host.python(PROGRAM, step.requests()["node"].as_json()))}
            if why := step.differs(view):
                await step.do(hosts, view, print)
            return why

        return self.run(work)

    def upgrade(self, locked, revert=False):
        cluster = load(SITE.replace("ctl1", "node").encode(), "")
        cluster = cluster.model_copy(update={"package_locks": {self.release.name: locked.text}})

        async def work(_, host):
            if update := await environment_updates.available(cluster, host, revert=revert):
                before = self.link.readlink()
                await update.prepare(host, print)
                assert self.link.readlink() == before
                await update.switch(host, print)
            return update and update.lines

        return self.run(work)

    @property
    def version(self):
        return (self.library / "library/__init__.py").read_text().split("'")[1]


@pytest.fixture
def node(request, shipped, tmp_path, monkeypatch):
    monkeypatch.setattr(projects, "MACHINE", os.uname().machine)
    (server := request.getfixturevalue("sshd")).trust()
    return Node(server.configure(), shipped.release, tmp_path / "unit")


@pytest.fixture
def pinned(index, shipped):
    def pin(version, name="library", **options):
        index.add(name, version, **options)
        return resolving.pin(shipped, [f"{name}=={version}"])

    return pin


def test_a_host_gets_only_its_services_compiled_and_without_tests(node, shipped):
    assert (node.apply(shipped), node.apply(shipped)) == ("missing: keystone", None)
    assert sorted(each.name for each in (node.library / "login").iterdir()) == ["__init__.py", "__pycache__"]
    assert (node.link / "bin/login-manage").read_text().startswith(f"#!{node.link}/bin/python3\n")
    assert os.access(node.link / "bin/login-manage", os.X_OK)
    assert sorted(each.name for each in (node.link / "etc").iterdir()) == ["library", "login"]
    node.unit.write_text(node.release.python)
    before = (node.library / "login/__init__.py").stat().st_ino
    assert node.apply(shipped, "placement") == "missing: placement"
    assert (node.library / "ledger").is_dir()
    assert (node.library / "login/__init__.py").stat().st_ino == before


def test_apply_replaces_packages_only_until_a_service_uses_them(node, shipped, pinned):
    node.apply(shipped)
    assert node.apply(pinned("1.0.1")) == "the lock has changed"
    node.unit.write_text(node.release.python)
    assert not node.apply(shipped)
    with pytest.raises(Refused, match="other versions than the lock: library"):
        node.apply(shipped, "placement")
    assert node.version == "1.0.1"


def test_an_update_can_be_reverted_once_and_older_environments_go(node, shipped, pinned):
    node.apply(shipped)
    assert not node.upgrade(shipped, revert=True)
    assert node.upgrade(pinned("1.0.1")) == ["library 1.0.0 -> 1.0.1 (OpenStack 2026.1)"]
    newest = pinned("1.0.2")
    assert not node.upgrade(newest, revert=True)  # that lock hasn't reached this host
    node.upgrade(newest)
    assert not node.upgrade(newest)
    assert len([*node.link.parent.glob("2026.1-*")]) == len([*node.link.parent.glob("*.packages/library-*")]) == 2
    assert node.upgrade(newest, revert=True)
    assert (node.upgrade(newest, revert=True), node.version) == (None, "1.0.1")
    node.upgrade(newest)
    assert node.version == "1.0.2"


def test_a_package_of_another_host_causes_no_update(node, shipped, pinned):
    node.apply(shipped)
    assert not node.upgrade(pinned("15.0.1", "ledger"))


def test_a_failed_update_leaves_the_environment_in_use(node, shipped, pinned, monkeypatch):
    node.apply(shipped)
    with pytest.raises(Refused, match="needs keystone"):
        node.upgrade(pinned("1.0.1", files={"keystone/__init__.py": ""}))
    locked = pinned("1.0.2")
    with monkeypatch.context() as changed, pytest.raises(Refused, match="MiB are free"):
        changed.setattr(environment, "RESERVE", 1 << 60)
        node.upgrade(locked)
    (archive,) = collecting.collect(locked, [locked.packages["library"]], print)
    archive.write_bytes(archive.read_bytes()[:-8] + bytes(8))
    with pytest.raises(HostError, match="can't be unpacked"):
        node.upgrade(locked)
    assert node.version == "1.0.0"
    archive.unlink()
    Path(f"{node.link}.new/environment/bin").mkdir(parents=True)  # as after a power cut
    node.upgrade(locked)
    assert node.version == "1.0.2"
