"""What real sites need: two API addresses with names, networks for each use, and settings for single hosts."""

import configparser
import json
import tracemalloc
from datetime import date
from pathlib import Path

import pytest
from tests.unit.services.blueprints import text

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.loading import load, read
from quorate.cluster.text.writing import write
from quorate.cluster.twins.twin import twin
from quorate.design import work_out
from quorate.design.firewall import RULES
from quorate.design.paths import FILE as PATHS
from quorate.proof import services
from quorate.proof.check import examine
from quorate.proof.evidence import designed
from quorate.proof.evidence import read as read_evidence
from quorate.services import front

FILE = (Path(__file__).parents[3] / "examples/site.yaml").read_text()
CLUSTER = load(FILE.encode(), "site.yaml")
DESIGN = work_out(CLUSTER)
CONTROLLER, GENERAL, LARGE = "ctl1.example.org", "cmp01.example.org", "cmp30.example.org"
CLOUD = """\
cluster: site
nodes: ctl[1-3]
services: {database: , messaging: , identity: , image: , placement: , compute: , network: ,
  block-storage: {store: drbd}}
"""


def changed(old, new):
    assert old in FILE
    return read(FILE.replace(old, new).encode(), "site.yaml")


def files(host, design=DESIGN):
    return {file.path: text(file) for file in design.all_hosts[host].files}


def options(host, project, design=DESIGN):
    parser = configparser.ConfigParser(interpolation=None, strict=False)
    parser.read_string(files(host, design)[f"/etc/{project}/{project}.conf"])
    return parser


def test_show_prints_the_same_site():
    assert not DESIGN.problems
    assert load(write(CLUSTER, {}).encode(), "shown.yaml") == CLUSTER


def test_only_users_get_the_public_name():
    assert DESIGN.endpoints[0].urls == {
        "public": "https://cloud.example.org:5000/v3",
        "internal": "https://internal.example.org:5000/v3",
        "admin": "https://internal.example.org:5000/v3",
    }
    lines = [line for host in (CONTROLLER, LARGE) for content in files(host).values() for line in content.splitlines()]
    assert [line.split()[0] for line in lines if "cloud.example.org" in line] == ["novncproxy_base_url"]
    assert not [line for line in lines if "RegionOne" in line]


def test_the_public_address_has_no_port_of_the_cluster():
    ports = {each.port for each in DESIGN.hosts[CONTROLLER].listeners if each.address == "192.0.2.10"}
    assert ports == {443, 5000, 6080, 8004, 8774, 8776, 8778, 9292, 9311, 9696}


def test_the_internal_address_is_on_the_network_for_ssh_in_any_order():
    networks = "networks: {users: {cidr: 192.0.2.0/24, uses: [api]}, management: {vip: 10.20.0.9}, storage: }"
    cluster = load(f"{CLOUD}compute-nodes: [c1]\n{networks}".encode(), "site.yaml")
    assert (str(cluster.front.ip), str(cluster.public_front.ip)) == ("10.20.0.9", "192.0.2.21")
    assert list(cluster.compute_nodes["c1"].links) == ["management"]


@pytest.mark.parametrize(("prefix", "links"), [(24, ["management", "users"]), (27, ["management"])])
def test_compute_nodes_are_on_the_only_network_for_the_api_if_it_has_room(prefix, links):
    networks = f"{{management: {{uses: [ssh, ring]}}, users: {{cidr: 192.0.2.0/{prefix}, uses: [api]}}, storage: }}"
    cluster = load(f"{CLOUD}compute-nodes: [c1]\nnetworks: {networks}".encode(), "site.yaml")
    assert list(cluster.compute_nodes["c1"].links) == links


def test_each_use_has_its_network():
    assert "ovn-encap-ip=10.23.1.130" in files(LARGE)["/etc/systemd/system/quorate-chassis.service"]
    libvirt = options(LARGE, "nova")["libvirt"]
    assert libvirt["live_migration_inbound_addr"] == libvirt["migration_inbound_addr"] == "10.23.1.130"
    neutron = options(CONTROLLER, "neutron")
    assert (neutron["ml2"]["path_mtu"], neutron["ml2"]["physical_network_mtus"]) == ("9000", "physnet1:1500")
    assert "10.20.1.0/24" in next(line for line in files(CONTROLLER)[RULES].splitlines() if "6642" in line)
    cluster = load(f"{CLOUD}networks: {{management: , storage: {{uses: [ring, replication, storage]}}}}".encode(), "")
    assert str(cluster.services.block_storage.vip.ip) == "10.22.0.23"


def test_a_controller_needs_tunnels_only_as_a_gateway():
    nodes = changed("        nic: eno2\n", f"        nic: eno3\n        on: [{CONTROLLER}, {LARGE}]\n").cluster.nodes
    assert ["overlay" in each.links for each in nodes.values()] == [True, False, False]


def test_controllers_test_the_mtu_to_all_hosts_and_compute_nodes_to_a_few():
    def peers(host):
        return {each["name"]: len(each["peers"]) for each in json.loads(files(host)[PATHS])["networks"]}

    assert (peers(CONTROLLER), peers(LARGE)) == ({"storage": 32}, {"storage": 5, "overlay": 2})


def test_groups_have_their_own_settings():
    one, other = options(GENERAL, "nova"), options(LARGE, "nova")
    assert (one["DEFAULT"]["cpu_allocation_ratio"], other["DEFAULT"]["cpu_allocation_ratio"]) == ("8", "4")
    assert (other["DEFAULT"]["reserved_host_memory_mb"], other["libvirt"]["cpu_models"]) == ("32768", "EPYC-Milan")
    assert other["oslo_messaging_notifications"]["driver"] == "log"
    assert "cpu_allocation_ratio" not in options(CONTROLLER, "nova")["DEFAULT"]


def test_keys_outlive_longer_tokens():
    assert DESIGN.keys[0].lifetime == 28800 + 172800


@pytest.mark.parametrize(
    ("old", "new", "codes"),
    [
        ("driver: log", "driver: messagingv2", {"protected-setting"}),
        ("driver: log", "driver: messagingv2, transport_url: {secret: bus}", set()),
        ("expiration: 28800", "expiration: 8h", {"bad-setting"}),
        ("expiration: 28800", "provider: jws", {"protected-setting"}),
        ("cpu_allocation_ratio: 4", "my_ip: 10.0.0.1", {"protected-setting"}),
    ],
)
def test_only_harmful_settings_are_refused(old, new, codes):
    assert {each.code for each in work_out(changed(old, new).cluster).problems} == codes


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("fqdn: cloud.example.org", "fqdn: 'https://cloud.example.org'", "bad-name"),
        ("internal.example.org", "Cloud.Example.Org.", "same-name"),
        ("vip: 192.0.2.10, ", "", "missing"),
        ("[10.22.1.0/24]", "[10.22.1.0/24, 10.20.0.0/25]", "networks-overlap"),
        ("subnets: [10.22.1.0/24], ", "", "address-outside"),
        ("10.20.0.[11-13]", "10.20.1.[11-13]", "address-outside"),
        ("uses: [tunnel, migration]", "uses: [api], vip: 10.23.0.9", "vip-unused"),
        ("ssh_user: deploy", "ssh_user: -oProxy", "bad-name"),
    ],
)
def test_mistakes(old, new, code):
    with pytest.raises(ClusterFileError) as raised:
        changed(old, new)
    assert [each.code for each in raised.value.findings] == [code]


@pytest.mark.needs("crm_simulate")
def test_check_knows_the_public_address():
    evidence = read_evidence(designed.documents(DESIGN, CLUSTER))
    found = services.of_design(DESIGN, evidence.pacemaker)
    assert {each.name for each in found if front.PUBLIC_ADDRESS not in each.primitives} == {"database", "messaging"}
    assert examine(evidence, found, today=date(2027, 1, 1)).errors == 0


def test_the_twin_has_a_compute_node_of_each_group():
    made = twin(FILE.encode("utf-16"), "site.yaml")
    nodes = load(made.text.encode(), "twin.yaml").compute_nodes
    assert {name: each.availability_zone for name, each in nodes.items()} == {
        GENERAL: "north",
        "cmp25.example.org": "south",
    }
    assert all(each.links == CLUSTER.host(name).links and not each.cpu_model for name, each in nodes.items())
    assert not twin(made.text.encode(), "twin.yaml").changes


def test_the_design_grows_linearly():
    def peak(count):
        more = f"compute-nodes: c[1-{count}]\nnetworks: {{management: {{cidr: 10.20.0.0/22, mtu: 9000}}, storage: }}"
        cluster = load((CLOUD + more).encode(), "site.yaml")
        tracemalloc.start()
        try:
            work_out(cluster)
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    peak(1)  # fills the caches
    assert peak(300) < 10 * peak(30)


def test_all_controllers_or_none_have_a_domain():
    with pytest.raises(ClusterFileError, match="has a domain, and `a` has none"):
        load(CLOUD.replace("ctl[1-3]", "[a, b, c.example.org]").encode(), "site.yaml")
