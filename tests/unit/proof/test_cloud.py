"""Compute nodes and gateways in the dependency graph, and predictions for programs without a resource."""

import pytest

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.loading import load
from quorate.cluster.text.writing import write
from quorate.design import work_out
from quorate.proof import unmanaged
from quorate.proof.dependencies.damage import machine_graph
from quorate.proof.dependencies.topology import study, what_if
from quorate.proof.dependencies.tree import FLOATING_IPS, NEW_SERVERS

FILE = """\
cluster: cloud
nodes: [ctl1, ctl2, ctl3]
compute-nodes:
  cmp1: {rack: r1, power: a, links: {management: {via: s1}}, bmc: {ipmi: 10.29.0.101}}
  cmp2: {%s}
services:
  {database: , messaging: , identity: , image: , placement: , compute: , block-storage: {store: drbd},
   network: {provider_networks: {public: {nic: ext0, on: [cmp1, cmp2, ctl3]}}}}
facility: {racks: {r1: , r2: }, feeds: {a: , b: }, switches: {s1: }, machines: {%s}}
"""


def cloud(second="rack: r2, power: b", machines=""):
    return load((FILE % (second, machines)).encode(), "cloud.yaml")


@pytest.mark.parametrize(
    ("second", "machines", "parts"),
    [
        ("rack: r2, power: [a, b]", "", set()),
        ("rack: r1, power: b", "", {"r1"}),
        ("rack: r2, power: a", "", {"a"}),
        ("links: {management: {via: s1}}", "", {"s1"}),
        ("", "cmp2: {rack: r1}", {"r1"}),
    ],
)
def test_a_part_that_all_compute_nodes_need_is_a_weakness(second, machines, parts) -> None:
    cluster = cloud(second, machines)
    found = study(cluster, work_out(cluster)).weaknesses
    seen = {(part, service) for each in found for part in each.parts for service in each.services}
    assert seen == {(part, service) for part in parts for service in (NEW_SERVERS, FLOATING_IPS)}


def test_the_loss_of_a_rack_names_its_servers_and_leaves_the_controllers_alone() -> None:
    cluster = cloud()
    design = work_out(cluster)
    found = {each.service: each for each in what_if(study(cluster, design), ["r2"])}
    assert "the servers on cmp2 are down" in found.pop(NEW_SERVERS).what
    assert "fails over if cmp2 is active" in found.pop(FLOATING_IPS).what
    assert {each.verdict for each in found.values()} == {"no impact"}
    assert machine_graph(design, cluster).damage(["r2"]).powerless == ("cmp2",)


@pytest.mark.parametrize(("on", "parts"), [("cmp1, cmp2", {"cmp1", "cmp2"}), ("ctl2, ctl3", set())])
def test_the_last_of_two_gateways_needs_another_host_to_take_over(on, parts) -> None:
    cluster = load((FILE % ("", "")).replace("cmp1, cmp2, ctl3", on).encode(), "cloud.yaml")
    found = study(cluster, work_out(cluster)).weaknesses
    assert {part for each in found for part in each.parts if part in cluster.all_hosts} == parts


def test_their_keys_are_written_as_they_are_read() -> None:
    assert load(write(cloud(), {}).encode(), "again.yaml") == cloud()


@pytest.mark.parametrize(
    ("second", "what"),
    [
        ("rack: r3", "`r3` isn't declared"),
        ("power: r1", "is a rack"),
        ("needs: cmp2", "in a cycle"),
        ("bmc: {user: root}", "ipmi"),
        ("bmc: {ipmi: 10.29.0.101}", "the BMC of cmp1"),
    ],
)
def test_mistakes_are_reported_at_the_compute_node(second, what) -> None:
    with pytest.raises(ClusterFileError, match=f"(?s)cloud.yaml:5.*{what}"):
        cloud(second)


def test_every_program_that_the_watchdog_restarts_has_its_own_effect() -> None:
    design = work_out(cloud())
    found = {each.failure: each for each in unmanaged.predictions(cloud(), design)}
    watched = {unit.name for host in design.all_hosts.values() for unit in host.units if unit.watched}
    assert {"a compute node", "a gateway", "the iSCSI path", "nova-conductor"} <= found.keys()
    assert all(found[name.removesuffix(".service")].effect != unmanaged.OTHERS for name in watched)
