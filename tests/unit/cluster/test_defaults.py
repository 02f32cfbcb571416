"""Defaults, and the recorded origin of every value."""

from datetime import timedelta
from ipaddress import IPv4Address, IPv4Interface
from pathlib import Path

import pytest

from quorate.cluster.keys.schema import SHAPE
from quorate.cluster.loading import load, read
from quorate.cluster.model import Use
from quorate.cluster.text import writing
from quorate.design import work_out
from quorate.services.parts import Primitive

ROOT = Path(__file__).parents[3]
LAB = (ROOT / "examples/lab.yaml").read_bytes()
CLOUD = b"""\
cluster: cloud
nodes: [ctl1, ctl2, ctl3]
compute-nodes: {cmp1: , cmp2: {links: {storage: {nic: eno2}}}}
services: {database: , messaging: , identity: , image: , placement: , compute: , network: }
"""


def test_a_minimal_file_gets_all_defaults() -> None:
    cluster = load(LAB, "lab.yaml")
    database = cluster.services.database
    assert database is not None
    assert list(cluster.nodes) == ["ctl1", "ctl2", "ctl3"]
    assert [network.name for network in cluster.networks_for(Use.RING)] == ["management", "storage"]
    assert [network.name for network in cluster.networks_for(Use.REPLICATION)] == ["storage"]
    assert cluster.nodes["ctl3"].address_on("storage") == IPv4Address("10.22.0.13")
    assert cluster.nodes["ctl2"].bmc.ipmi == IPv4Address("10.29.0.12")
    assert cluster.ssh_address("ctl1") == IPv4Address("10.20.0.11")
    assert (database.on, database.size, database.port) == (("ctl1", "ctl2"), 1 << 30, 3306)
    assert database.vip == IPv4Interface("10.20.0.20/24")
    assert cluster.objectives["database"].downtime == timedelta(seconds=30)


def test_the_explicit_example_is_the_same_cluster_without_defaults() -> None:
    explicit = read((ROOT / "examples/explicit.yaml").read_bytes(), "explicit.yaml")
    assert explicit.cluster == load(LAB, "lab.yaml")
    assert [path for path, origin in explicit.origins.items() if not origin.startswith("line ")] == []


def test_services_need_no_more_than_their_names() -> None:
    names = ["database", "messaging", "identity", "image", "placement", "compute", "network", "block-storage"]
    text = "cluster: lab\nnodes: [a, b, c, d]\nservices: {" + ": , ".join([*names, "dashboard"]) + ": }\n"
    cluster = load(text.encode(), "c.yaml")
    declared = cluster.services.declared()
    assert list(declared) == list(cluster.objectives) == [*names, "dashboard"]
    assert [len(body.on) for body in declared.values()] == [2, 3, 4, 2, 4, 4, 4, 4, 4]
    assert cluster.front == IPv4Interface("10.20.0.21/24")
    assert cluster.networks["storage"].vip is None


@pytest.mark.parametrize(
    ("keys", "limit"),
    [
        ("", 8),
        ("objectives: {default: {downtime: 5s}}", 8),
        ("objectives: {default: {downtime: 5min}, database: {downtime: 1min}}", 38),
        ("objectives: {default: {downtime: 5min}}", 60),
        ("disk_timeout: 90s", 90),
    ],
)
def test_a_disk_may_stall_as_long_as_the_objectives_permit(keys: str, limit: int) -> None:
    cluster = load(f"cluster: lab\nnodes: [a, b, c]\nservices: {{database: }}\n{keys}\n".encode(), "c.yaml")
    assert cluster.disk_timeout == timedelta(seconds=limit)
    (agent,) = (each for each in work_out(cluster).resources if each.id == "database-backing-disk")
    assert isinstance(agent, Primitive)
    assert agent.parameters["patience"] == str(limit)


def test_written_values_replace_defaults_and_have_their_line() -> None:
    text = """\
cluster: lab
nodes:
  a: {links: {cold: {address: 10.1.0.9, nic: eno1}}}
  b:
  c: {bmc: {user: root}}
networks:
  cold: {cidr: 10.1.0.0/16, uses: [ssh, ring]}
  warm: {cidr: 10.2.0.0/16, uses: [ring, replication]}
services:
  database:
    on: [c, a]
    vip: 10.2.9.9
objectives:
  default: {downtime: 5min, lost_writes: 2}
  database:
    downtime: 1500ms
"""
    loaded = read(text.encode(), "c.yaml")
    cluster, origins = loaded.cluster, loaded.origins
    database = cluster.services.database
    assert database is not None
    assert (database.on, database.vip) == (("c", "a"), IPv4Interface("10.2.9.9/16"))
    assert cluster.nodes["a"].links["cold"].nic == "eno1"
    assert cluster.nodes["b"].address_on("warm") == IPv4Address("10.2.0.12")
    assert cluster.objectives["database"].downtime == timedelta(milliseconds=1500)
    assert cluster.objectives["database"].lost_writes == 2
    assert origins["nodes", "a", "links", "cold", "nic"] == "line 3"
    assert origins["nodes", "c", "bmc", "user"] == "line 5"
    assert origins["nodes", "c", "bmc", "ipmi"].startswith("default: host number 13")
    assert origins["networks", "warm", "cidr"] == "line 8"
    assert origins["services", "database", "vip"] == "line 12"
    assert origins["services", "database", "port"] == "default: MySQL's own port"
    assert origins["objectives", "database", "downtime"] == "line 16"
    assert origins["objectives", "database", "lost_writes"] == "line 14"


def test_compute_nodes_keep_their_addresses_when_a_controller_is_added() -> None:
    before, after = (load(CLOUD.replace(b"ctl3", names), "cloud.yaml") for names in (b"ctl3", b"ctl3, ctl4"))
    assert before.compute_nodes == after.compute_nodes
    assert {name: list(node.links) for name, node in before.compute_nodes.items()} == {
        "cmp1": ["management"],
        "cmp2": ["management", "storage"],
    }
    assert [str(before.ssh_address(name)) for name in ("ctl1", "cmp1", "cmp2")] == [
        "10.20.0.11",
        "10.20.0.101",
        "10.20.0.102",
    ]


def test_compute_nodes_can_be_a_list() -> None:
    written = CLOUD[CLOUD.index(b"{cmp1") : CLOUD.index(b"\nservices")]
    cluster = load(CLOUD.replace(written, b"[cmp1, cmp2]"), "cloud.yaml")
    assert list(cluster.compute_nodes) == ["cmp1", "cmp2"]
    assert list(cluster.all_hosts) == ["ctl1", "ctl2", "ctl3", "cmp1", "cmp2"]


@pytest.mark.parametrize("text", [LAB, CLOUD])
def test_every_value_is_shown_with_its_origin(text: bytes) -> None:
    loaded = read(text, "lab.yaml")
    assert load(writing.write(loaded.cluster, loaded.origins).encode(), "shown.yaml") == loaded.cluster
    for line in writing.write(loaded.cluster, loaded.origins).splitlines():
        key, _, value = line.partition("#")[0].partition(":")
        assert bool(value.strip()) <= ("# line " in line or "# default: " in line), key


def test_the_reference_has_every_key_in_its_section_and_no_other() -> None:
    sections = (ROOT / "docs/cluster-file.md").read_text().split("\n#")[1:]
    documented = {}
    for section in sections:
        title, *lines = section.lstrip("#").splitlines()
        if keys := {line.split("`")[1] for line in lines if line.startswith("| `")}:
            documented[title.strip()] = keys
    models = {".".join(path) or "Top-level keys": set(model.keys()) for path, model in SHAPE.items()}
    assert models.pop("compute-nodes.NODE.bmc") == models["nodes.NODE.bmc"], "its section refers to that one"
    assert models.pop("compute-nodes.NODE.bmc.outlets.OUTLET") == models["nodes.NODE.bmc.outlets.OUTLET"]
    assert documented == models
