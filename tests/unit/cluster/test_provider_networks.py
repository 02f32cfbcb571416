"""Provider networks in the cluster file: their defaults, and the findings about mistakes."""

import pytest

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.loading import load, read
from quorate.cluster.model import Cluster, NetworkService
from quorate.cluster.text.writing import write

CLOUD = """\
cluster: cloud
nodes: [ctl1, ctl2, ctl3]
compute-nodes: {cmp1: , cmp2: {links: {management: {nic: eno1}}}, cmp3: }
services:
  {database: , messaging: , identity: , image: , placement: , compute: ,
   network: {provider_networks: {public: {%s}, tenant: {%s}}, %s}}
"""
"""The provider networks are on line 6."""


def cluster(public: str = "nic: eno2", tenant: str = "nic: eno3", more: str = "on: [ctl1, ctl2]") -> Cluster:
    return load((CLOUD % (public, tenant, more)).encode(), "c.yaml")


def network(cluster: Cluster) -> NetworkService:
    assert cluster.services.network
    return cluster.services.network


def test_compute_nodes_are_connected_and_are_the_gateways() -> None:
    service = network(cluster())
    assert service.provider_networks["public"].on == service.gateways == ("cmp1", "cmp2", "cmp3")


def test_without_compute_nodes_the_hosts_of_the_service_are_the_gateways() -> None:
    text = CLOUD.replace(CLOUD.splitlines()[2], "") % ("nic: eno2", "nic: eno3", "on: [ctl1, ctl2]")
    assert network(load(text.encode(), "c.yaml")).gateways == ("ctl1", "ctl2")


def test_without_provider_networks_there_are_no_gateways() -> None:
    loaded = read(CLOUD.replace("provider_networks: {public: {%s}, tenant: {%s}}, %s", "").encode(), "c.yaml")
    assert network(loaded.cluster).gateways == ()
    assert "gateways" not in write(loaded.cluster, loaded.origins)


def test_hosts_can_have_other_interfaces() -> None:
    made = cluster(tenant="nic: eno3, nics: {cmp2: enp5s0}, on: [cmp1, cmp2]")
    found = {host: made.provider_interfaces(host) for host in ("ctl1", "cmp1", "cmp2", "cmp3")}
    assert found == {
        "ctl1": {},
        "cmp1": {"public": "eno2", "tenant": "eno3"},
        "cmp2": {"public": "eno2", "tenant": "enp5s0"},
        "cmp3": {"public": "eno2"},
    }


def test_the_shown_file_has_the_same_provider_networks() -> None:
    text = CLOUD % ("nic: eno2, vlans: 7", "nic: eno3, nics: {cmp2: enp5s0}, vlans: [100-199, 300], mtu: 9000", "")
    loaded = read(text.encode(), "c.yaml")
    shown = write(loaded.cluster, loaded.origins)
    assert load(shown.encode(), "shown.yaml") == loaded.cluster
    assert all(
        "#" in line for line in shown.splitlines() if line.strip().startswith(("nic:", "vlans:", "mtu:", "cmp2: e"))
    )
    assert [each.vlans for each in network(loaded.cluster).provider_networks.values()] == [
        ((7, 7),),
        ((100, 199), (300, 300)),
    ]


@pytest.mark.parametrize(
    ("code", "written", "todo"),
    [
        ("missing", {"public": "vlans: 7"}, "`nic: eno2`"),
        ("bad-nic", {"public": "nic: [eno2, eno3]"}, "`bond0`"),
        ("bad-nic", {"public": "nic: --all"}, "`eno2`"),
        ("bad-nic", {"public": "nic: eno2; reboot"}, "`eno1`"),
        ("bad-vlans", {"public": "nic: eno2, vlans: 0"}, "1 to 4094"),
        ("bad-vlans", {"public": "nic: eno2, vlans: 4095"}, "1 to 4094"),
        ("bad-vlans", {"public": "nic: eno2, vlans: [200-100]"}, "1 to 4094"),
        ("bad-vlans", {"public": "nic: eno2, vlans: '100:199'"}, "`[100-199, 300]`"),
        ("vlans-overlap", {"public": "nic: eno2, vlans: [300, 100-199, 150-250]"}, "each ID once"),
        ("vlans-overlap", {"public": "nic: eno2, vlans: [300, 300]"}, "each ID once"),
        ("bad-mtu", {"public": "nic: eno2, mtu: 90000"}, "`9000`"),
        ("undeclared-node", {"public": "nic: eno2, on: [cmp1, cmp4]"}, "Did you mean"),
        ("undeclared-node", {"public": "nic: eno2, nics: {cmp4: eno4}"}, "Did you mean"),
        ("undeclared-node", {"more": "gateways: [cmp1, cmp2, cmp4]"}, "Did you mean"),
        ("idle-gateway", {"more": "gateways: [cmp1, cmp2, ctl1]"}, "`on`"),
        ("nic-in-use", {"public": "nic: eno1"}, "another interface"),
        ("nic-in-use", {"public": "nic: eno2, nics: {cmp2: eno1}"}, "another interface"),
        ("nic-in-use", {"tenant": "nic: eno2"}, "VLANs"),
        ("unknown-key", {"public": "nic: eno2, vlan: 7"}, "`vlans`"),
    ],
)
def test_mistakes(code: str, written: dict[str, str], todo: str) -> None:
    with pytest.raises(ClusterFileError) as caught:
        cluster(**written)
    [found] = caught.value.findings
    assert (found.code, found.where.line) == (code, 6)
    assert todo in found.todo


@pytest.mark.parametrize(("name", "code"), [("management", "same-name"), ("a:b", "bad-name"), ("a,b", "bad-name")])
def test_names_that_cannot_be_used(name: str, code: str) -> None:
    with pytest.raises(ClusterFileError) as caught:
        load((CLOUD % ("nic: eno2", "nic: eno3", "")).replace("{public:", f"{{'{name}':").encode(), "c.yaml")
    assert [found.code for found in caught.value.findings] == [code]


@pytest.mark.parametrize(
    ("code", "public"),
    [("one-gateway", "nic: eno2, on: [cmp1]"), ("key-unused", "nic: eno2, on: [cmp1, cmp2], nics: {cmp3: eno4}")],
)
def test_warnings(code: str, public: str) -> None:
    warnings = read((CLOUD % (public, "nic: eno3", "")).encode(), "c.yaml").warnings
    assert [(each.code, each.where.line) for each in warnings] == [(code, 6)]
