"""300 compute nodes. All are one SSH server on 127.0.0.1, which counts connections and fails every command."""

import asyncio
import contextlib
from unittest.mock import AsyncMock

import asyncssh
import pytest
from tests.unit.converge.api_services import secret
from tests.unit.converge.test_compute_nodes import FILE

from quorate.cluster.loading import load
from quorate.converge import ComputeNodes
from quorate.design import work_out
from quorate.hosts import CommandFailed, Endpoint, Hosts
from quorate.hosts.turns import AT_ONCE, in_turns
from quorate.live import ovn
from quorate.progress import Silent
from quorate.reconcile import reality

from .test_ssh import runs

NAMES = [f"cmp{number}" for number in range(300)]


@pytest.fixture(scope="module")
def cloud():
    text = FILE.replace("cmp1, cmp2", ", ".join(NAMES)) + "networks: {management: {cidr: 10.20.0.0/22}, storage: }"
    cluster = load(text.encode(), "cloud.yaml")
    return cluster, work_out(cluster)


@contextlib.asynccontextmanager
async def counted(folder, config=""):
    """The hosts, and the number of open connections at each login."""
    counts, connected = [], set()

    class Server(asyncssh.SSHServer):
        def begin_auth(self, username):
            connected.add(self)
            counts.append(len(connected))
            return False

        def connection_lost(self, exc):
            connected.discard(self)

    async def fail(process):
        await process.stdin.read()
        process.exit(1)

    key = asyncssh.generate_private_key("ssh-ed25519")
    (folder / "known").write_bytes(b"* " + key.export_public_key())
    (folder / "config").write_text(f"{config}UserKnownHostsFile {folder}/known\nIdentityFile none\n")
    async with (
        asyncssh.listen("127.0.0.1", 0, server_factory=Server, server_host_keys=[key], process_factory=fail) as server,
        Hosts([Endpoint(name, "127.0.0.1", port=server.get_port()) for name in NAMES], folder / "config") as hosts,
    ):
        yield hosts, counts


@runs
async def test_each_compute_node_gets_its_turn(tmp_path, cloud, monkeypatch):
    monkeypatch.setattr("quorate.converge.compute_nodes.inspect_hosts", AsyncMock(return_value={}))  # controllers
    async with counted(tmp_path) as (hosts, counts):
        nodes = ComputeNodes(*cloud, secret, hosts)
        for result in (await nodes.plan(), await nodes.apply(Silent())):
            assert [name for name, error in result.failures.items() if isinstance(error, CommandFailed)] == NAMES
        await reality.look(hosts, NAMES)
    assert len(counts) == 900 and 1 < max(counts) <= AT_ONCE


@runs
async def test_each_chassis_is_asked_for_its_tunnels_in_turn(tmp_path, cloud, monkeypatch):
    monkeypatch.setattr(ovn, "ANSWER_LIMIT", 60)
    async with counted(tmp_path) as (hosts, counts):
        assert await ovn.broken_tunnels(hosts, cloud[1], NAMES) == []
    assert len(counts) == 300 and max(counts) <= AT_ONCE


@runs
async def test_earlier_connections_stay_open(tmp_path):
    async with counted(tmp_path) as (hosts, _):
        few = await in_turns(hosts, NAMES[:2], hosts.host)
        await in_turns(hosts, NAMES[:40], hosts.host)
        assert await asyncio.gather(*map(hosts.host, NAMES[:2])) == few


@runs
async def test_a_jump_host_drops_no_login(tmp_path, sshd, monkeypatch):
    """The real sshd begins to drop connections when ten logins are unfinished."""
    sshd.trust()
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/id_ed25519").symlink_to(sshd.folder / "user")
    (tmp_path / ".ssh/known_hosts").symlink_to(sshd.known_hosts)
    async with counted(tmp_path, f"ProxyJump 127.0.0.1:{sshd.port}\n") as (hosts, counts):
        await in_turns(hosts, NAMES[:40], hosts.host)
    assert len(counts) == 40
