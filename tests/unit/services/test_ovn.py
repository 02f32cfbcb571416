"""OVN's databases with real servers on loopback addresses, started with the commands of their units."""

import re
import shlex
import subprocess
import sys
from datetime import UTC, datetime
from ipaddress import IPv4Interface
from pathlib import Path

import pytest
from tests.waiting import await_that

from quorate.cluster.loading import load
from quorate.credentials.authority import Authority, certificates_of
from quorate.errors import Refused
from quorate.live.ovn import MEMBER
from quorate.node.health import model
from quorate.node.health import ovn as tested
from quorate.node.health.checks import Check
from quorate.node.units import ovn_database
from quorate.operations import ovn_recovery
from quorate.services.network import ovn
from quorate.services.parts import Reach

ADDRESSES = {"ctl1": "127.0.0.11", "ctl2": "127.0.0.12", "ctl3": "127.0.0.13"}
SERVICES = "{database: , messaging: , identity: , network: }"
CLUSTER = load(f"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {SERVICES}\n".encode(), "lab.yaml")
DATABASE = ovn.NORTHBOUND


class Server:
    """A server of the northbound database on one host, in folders of the test."""

    def __init__(self, host: str, folder: Path) -> None:
        self.data, self.control = folder / host / "lib", folder / host / "run/ovnnb_db.ctl"
        for part in ("lib", "run"):
            (folder / host / part).mkdir(parents=True)
        files = {file.path: file for file in ovn.blueprint(CLUSTER.services.network, CLUSTER).files[host]}
        unit = "".join(map(str, files[f"/etc/systemd/system/{DATABASE.unit}.d/quorate.conf"].content))
        for name, address in ADDRESSES.items():
            unit = unit.replace(str(CLUSTER.internal_address(name)), address)
        for path, here in {"/var/lib/ovn": self.data, "/run/ovn": folder / host / "run"}.items():
            unit = unit.replace(path, str(here))
        unit = unit.replace(ovn.CERTIFICATE, f"{folder}/tls/ovn_databases.pem").replace(ovn.CA, f"{folder}/tls/ca.pem")
        unit = unit.replace(ovn.CREATE, f"{sys.executable} {ovn_database.__file__}").replace("\\\n", " ")
        self.commands = {
            name: shlex.split(command) for name, command in re.findall(r"^(ExecStart\w*)=(.+)$", unit, re.MULTILINE)
        }
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        subprocess.run(self.commands["ExecStartPre"], check=True)
        self.process = subprocess.Popen(self.commands["ExecStart"], stderr=subprocess.DEVNULL)

    def join(self) -> None:
        subprocess.run(self.commands["ExecStartPost"], check=True, timeout=60)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def status(self) -> str:
        asked = ("ovs-appctl", "-t", str(self.control), "cluster/status", DATABASE.name)
        return subprocess.run(asked, capture_output=True, text=True).stdout


@pytest.fixture
def servers(tmp_path: Path):
    address = {
        name: {key: link.model_copy(update={"address": IPv4Interface(f"{ADDRESSES[name]}/8")}) for key, link in links}
        for name, links in ((node.name, node.links.items()) for node in CLUSTER.nodes.values())
    }
    nodes = {name: node.model_copy(update={"links": address[name]}) for name, node in CLUSTER.nodes.items()}
    Authority(
        tmp_path / "tls", certificates_of(CLUSTER.model_copy(update={"nodes": nodes})), datetime.now(UTC)
    ).settle()
    found = {name: Server(name, tmp_path) for name in ADDRESSES}
    yield found
    for server in found.values():
        server.kill()


def nbctl(folder: Path, *command: str) -> subprocess.CompletedProcess[str]:
    """Runs `ovn-nbctl` as a client on the network."""
    where = ",".join(f"ssl:{address}:{DATABASE.port}" for address in ADDRESSES.values())
    tls = (f"--private-key={folder}/ovn_databases.pem", f"--certificate={folder}/ovn_databases.pem")
    argv = ["ovn-nbctl", "--timeout=30", f"--db={where}", *tls, f"--ca-cert={folder}/ca.pem", *command]
    return subprocess.run(argv, capture_output=True, text=True)


@pytest.mark.needs("ovn-northd")
def test_the_database_survives_the_loss_of_a_server_and_of_its_disk(servers: dict[str, Server], tmp_path: Path) -> None:
    (servers["ctl3"].data / "ovnnb_db.db.begins").touch()
    for server in servers.values():
        server.start()
    for server in servers.values():
        server.join()
    tls = tmp_path / "tls"
    await_that(lambda: nbctl(tls, "--may-exist", "ls-add", "one").returncode == 0)
    leader = next(name for name, server in servers.items() if "\nRole: leader\n" in server.status())

    servers[leader].kill()
    await_that(lambda: nbctl(tls, "--may-exist", "ls-add", "two").returncode == 0)  # an election may interrupt a write

    for file in servers[leader].data.iterdir():
        file.unlink()
    servers[leader].start()
    servers[leader].join()
    assert sorted(nbctl(tls, "--bare", "--columns=name", "find", "Logical_Switch").stdout.split()) == ["one", "two"]
    members = re.findall(r"^    \w+ \(\w+ at (\S+)\)", servers[leader].status(), re.MULTILINE)
    assert sorted(members) == [f"ssl:{address}:{DATABASE.raft_port}" for address in ADDRESSES.values()]


@pytest.mark.needs("ovn-northd")
def test_two_servers_without_data_don_t_outvote_the_third(servers: dict[str, Server], tmp_path: Path) -> None:
    def reason(name: str) -> str:
        (check := Check(lambda: tested.server(DATABASE.name, str(servers[name].control), ""), interval=0)).round()
        return model._of_server("it", name, check.result()["value"]).partition(",")[0]

    def reasons() -> list[str]:
        return [*map(reason, servers)]

    (servers["ctl3"].data / "ovnnb_db.db.begins").touch()
    for step in (Server.start, Server.join):
        for server in servers.values():
            step(server)
    await_that(lambda: reasons() == [""] * 3)
    for server in (servers["ctl2"], servers["ctl3"]):
        server.kill()
        (server.data / "ovnnb_db.db").unlink()
    for name in ("ctl2", "ctl3"):
        servers[name].start()
    await_that(lambda: reasons() == ["it on ctl1 has no leader", "it on ctl2 has no data", "it on ctl3 has no data"])


@pytest.mark.needs("ovn-northd")
@pytest.mark.parametrize(("lost", "kept"), [(("ctl2", "ctl3"), ["one"]), (tuple(ADDRESSES), [])])
def test_the_last_copy_begins_a_cluster_that_clients_accept(
    servers: dict[str, Server], tmp_path: Path, lost: tuple[str, ...], kept: list[str]
) -> None:
    def copies() -> ovn_recovery.Copies:
        return ovn_recovery.copies({DATABASE: {name: server.status() for name, server in servers.items()}})

    def index() -> int:
        return int(re.findall(r"Log: \[\d+, (\d+)", servers["ctl1"].status())[0])

    (servers["ctl3"].data / "ovnnb_db.db.begins").touch()
    for step in (Server.start, Server.join):
        for server in servers.values():
            step(server)
    await_that(lambda: nbctl(tmp_path / "tls", "--may-exist", "ls-add", "one").returncode == 0)
    with pytest.raises(Refused, match="nothing to decide"):
        copies().choices()
    await_that(lambda: b'"one"' in (servers["ctl1"].data / "ovnnb_db.db").read_bytes())
    seen = index()
    for name in lost:
        servers[name].kill()
        (servers[name].data / "ovnnb_db.db").unlink()
    with pytest.raises(Refused, match="may have newer data"):
        copies()
    for name in lost:
        servers[name].start()
    await_that(lambda: all(server.status() for server in servers.values()))
    # An operator takes longer than this: empty servers have learned each other's IDs.
    await_that(lambda: kept or not any("->0000" in servers[name].status() for name in lost))
    assert copies().choices() == [name for name in ADDRESSES if name not in lost or not kept]

    (servers["ctl1"].data / "ovnnb_db.db.recovers").touch()
    servers["ctl1"].kill()
    servers["ctl1"].start()

    def have_joined() -> bool:
        statuses = {name: server.status() for name, server in servers.items()}
        strangers = [servers[name] for name in ovn_recovery.of_old_cluster(statuses, "ctl1")]
        for step in (Server.kill, Server.start):
            for server in strangers:
                step(server)
        return all(MEMBER in status for status in statuses.values())

    await_that(have_joined)
    for name in lost:
        servers[name].join()
    assert not copies().lost
    assert index() > seen + 10**9
    assert nbctl(tmp_path / "tls", "--bare", "--columns=name", "find", "Logical_Switch").stdout.split() == kept


def test_a_server_keeps_its_copy_after_a_failed_election() -> None:
    """The status is that of Debian 13."""
    statuses = dict.fromkeys(ADDRESSES, "\nStatus: joining cluster\n")
    statuses["ctl2"] = "\nStatus: disconnected from the cluster (election timeout)\n"
    assert ovn_recovery.copies({DATABASE: statuses}).choices() == ["ctl2"]


def test_only_the_southbound_database_is_open_to_hypervisors() -> None:
    listeners = ovn.blueprint(CLUSTER.services.network, CLUSTER).listeners["ctl1"]
    assert {each.port: each.reach for each in listeners} == {
        6641: Reach.CLUSTER,
        6643: Reach.CLUSTER,
        6642: Reach.NETWORK,
        6644: Reach.CLUSTER,
    }


def test_a_host_without_neutron_may_have_a_server() -> None:
    """Two servers wouldn't survive the loss of one."""
    services = SERVICES.replace("network: ", "network: {on: [ctl1, ctl3]}")
    cluster = load(f"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {services}\n".encode(), "lab.yaml")
    assert ovn.hosts(cluster.services.network, cluster) == ("ctl1", "ctl3", "ctl2")
    files = ovn.blueprint(cluster.services.network, cluster).files
    owners = {host: file.group for host, own in files.items() for file in own if file.path == ovn.CERTIFICATE}
    assert owners == {"ctl1": "neutron", "ctl3": "neutron", "ctl2": "root"}
