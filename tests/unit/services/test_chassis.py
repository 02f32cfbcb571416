"""Open vSwitch's settings on compute nodes and gateways, written into a real database."""

import json
import os
import re
import shlex
import subprocess
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from tests.waiting import await_that

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.design.model import HostDesign
from quorate.services.network import chassis
from quorate.services.parts import Reach

from .blueprints import text

SCHEMA = "/usr/share/openvswitch/vswitch.ovsschema"
FILE = """\
cluster: cloud
nodes: [ctl1, ctl2, ctl3]
compute-nodes: [cmp1, cmp2]
services:
  {database: , messaging: , identity: , image: , placement: , compute: , network: {%s}}
"""
PROVIDER = "provider_networks: {public: {nic: eno2}, tenant: {nic: enp129s0f0np0, mtu: 9000, %s}}, gateways: [cmp1]"


def host(name: str, settings: str = "") -> HostDesign:
    design = work_out(load((FILE % settings).encode(), "cloud.yaml"))
    return {**design.hosts, **design.compute_hosts}[name]


def files(name: str, settings: str = "") -> dict[str, str]:
    return {file.path: text(file) for file in host(name, settings).files}


def commands(name: str, settings: str = "") -> list[list[str]]:
    """The commands of the unit with the settings."""
    unit = files(name, settings)[f"/etc/systemd/system/{chassis.SETTINGS}"].replace("\\\n", " ")
    return [shlex.split(found) for found in re.findall(r"^ExecStart=(.*)$", unit, re.MULTILINE)]


@pytest.fixture
def vsctl(tmp_path: Path) -> Iterator[Callable[..., str]]:
    """Runs ovs-vsctl on a new database of Open vSwitch."""
    database, socket = tmp_path / "conf.db", tmp_path / "socket"
    subprocess.run(["ovsdb-tool", "create", database, SCHEMA], check=True)
    server = subprocess.Popen(
        ["ovsdb-server", f"--remote=punix:{socket}", "--unixctl=none", database], stderr=subprocess.DEVNULL
    )

    def run(*arguments: str) -> str:
        argv = ["ovs-vsctl", f"--db=unix:{socket}", "--no-wait", *arguments]
        return subprocess.run(argv, check=True, capture_output=True, text=True).stdout

    try:
        await_that(socket.exists)
        run("init")
        yield run
    finally:
        server.kill()
        server.wait()


def ids(vsctl: Callable[..., str]) -> dict[str, str]:
    answer = json.loads(vsctl("--format=json", "--columns=external_ids", "list", "Open_vSwitch"))
    return dict(answer["data"][0][0][1])


def test_a_chassis_has_the_same_id_after_a_new_installation() -> None:
    """Neutron's metadata agent accepts only a UUID."""
    path = "/etc/openvswitch/system-id.conf"
    found = [uuid.UUID(files(name)[path].strip()) for name in ("cmp1", "cmp1", "cmp2")]
    assert found[0] == found[1] != found[2]
    assert f"external_ids:system-id={found[0]}" in commands("cmp1")[0]


@pytest.mark.needs("ovs-vsctl")
def test_open_vswitch_accepts_its_settings(vsctl: Callable[..., str]) -> None:
    for _ in range(2):  # the unit runs again after each change
        [[_, *settings]] = commands("cmp1")
        vsctl(*settings)
    found = ids(vsctl)
    assert found["ovn-remote"] == "ssl:10.20.0.11:16642,ssl:10.20.0.12:16642,ssl:10.20.0.13:16642"
    assert (found["hostname"], found["ovn-encap-type"], found["ovn-encap-ip"]) == ("cmp1", "geneve", "10.20.0.101")
    assert "ovn-bridge-mappings" not in found
    assert "ovn-cms-options" not in found
    assert vsctl("list-br") == ""


@pytest.mark.needs("ovs-vsctl")
def test_provider_networks_have_bridges(vsctl: Callable[..., str]) -> None:
    [[_, *settings], *others] = commands("cmp1", PROVIDER % "")
    vsctl(*settings)
    found = ids(vsctl)
    assert found["ovn-cms-options"] == "enable-chassis-as-gw"
    assert found["ovn-bridge-mappings"] == "public:br-eno2,tenant:br-np129s0f0np0"
    assert vsctl("list-ports", "br-eno2") == "eno2\n"
    assert vsctl("list-ports", "br-np129s0f0np0") == "enp129s0f0np0\n"
    assert [" ".join(command[1:]) for command in others] == [
        "link set dev eno2 up",
        "link set dev enp129s0f0np0 mtu 9000 up",
    ]
    [[_, *settings]] = commands("cmp1")
    vsctl(*settings)
    assert ids(vsctl).keys() & {"ovn-bridge-mappings", "ovn-cms-options"} == set(), "they leave with the last network"


def test_systemd_never_gives_up_on_the_controller() -> None:
    """It crashed five times within five seconds while the southbound database was new."""
    for name, settings in (("cmp1", ""), ("ctl1", PROVIDER % "on: [ctl1, cmp1]")):
        drop_in = files(name, settings)["/etc/systemd/system/ovn-controller.service.d/quorate.conf"]
        assert "\nStartLimitIntervalSec=0\n" in drop_in


@pytest.mark.parametrize("unit", ["ovs-vswitchd.service", "ovsdb-server.service"])
def test_the_switch_and_its_database_restart_without_each_other(unit: str) -> None:
    assert "\nRestartMode=direct\n" in files("cmp1", "")[f"/etc/systemd/system/{unit}.d/quorate.conf"]


@pytest.mark.needs("ovs-vsctl")
def test_a_gateway_that_boots_gets_no_router_before_its_controller_runs(
    vsctl: Callable[..., str], tmp_path: Path
) -> None:
    """The router's floating IPs were silent for 12 s."""
    unit = files("cmp1")["/etc/systemd/system/ovs-vswitchd.service.d/quorate.conf"].replace("\\\n", " ")
    (command,) = map(shlex.split, re.findall(r"^ExecStartPre=-(.*)$", unit, re.MULTILINE))
    (tmp_path / "db.sock").symlink_to("socket")
    environment = {"PATH": os.environ["PATH"], "OVS_RUNDIR": str(tmp_path)}
    subprocess.run(command, env=environment, check=True)  # at the first start there is no tunnel
    kinds = {"ovn-1": "geneve", "ovn-2": "geneve", "own": "vxlan"}
    vsctl("add-br", "br-int")
    for name, kind in kinds.items():
        vsctl("add-port", "br-int", name, "--", "set", "Interface", name, f"type={kind}", "bfd:enable=true")
    subprocess.run(command, env=environment, check=True)
    assert [vsctl("get", "Interface", name, "bfd").strip() for name in kinds] == ["{}", "{}", '{enable="true"}']


def test_only_gateways_connect_routers() -> None:
    settings = " ".join(commands("cmp2", PROVIDER % "")[0])
    assert "ovn-bridge-mappings=public:" in settings
    assert "enable-chassis-as-gw" not in settings


def test_a_controller_with_a_provider_network_is_a_chassis() -> None:
    settings = PROVIDER.replace("gateways: [cmp1]", "gateways: [ctl1, cmp1]") % "on: [ctl1, cmp1]"
    gateway, other = host("ctl1", settings), host("ctl2", settings)
    assert set(chassis.PACKAGES) <= set(gateway.packages)
    assert set(chassis.UNITS) <= set(gateway.units)
    [tunnels] = [each for each in gateway.listeners if each.port == chassis.TUNNELS]
    assert (tunnels.protocol, tunnels.reach) == ("udp", Reach.NETWORK)
    assert "set-manager" not in commands("ctl1", settings)[0], "only nova-compute needs it"
    assert not {*chassis.PACKAGES, *chassis.UNITS} & {*other.packages, *other.units}


def test_neutron_knows_the_physical_networks() -> None:
    conf = files("ctl1", PROVIDER % "vlans: [100-199, 300]")["/etc/neutron/neutron.conf"]
    for line in (
        "flat_networks = public,tenant",
        "network_vlan_ranges = public,tenant:100:199,tenant:300:300",
        "physical_network_mtus = public:1500,tenant:9000",
    ):
        assert f"\n{line}\n" in conf
    assert "physical_network" not in files("ctl1")["/etc/neutron/neutron.conf"]
