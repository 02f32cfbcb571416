"""Which links are monitored, and which resources move off a node with a dead one."""

import ast

import pytest
from lxml import etree

from quorate import node
from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.design import cib, work_out
from quorate.services.blocks import links
from quorate.services.parts import AttributeRule, Clone

WHOLE = b"""
cluster: lab
nodes: [ctl1, ctl2, ctl3]
networks:
  management: {cidr: 10.20.0.0/24, uses: [ssh, ring]}
  storage: {cidr: 10.22.0.0/24, uses: [ring, replication]}
  public: {cidr: 203.0.113.0/24, uses: [api], vip: 203.0.113.10}
services:
  database:
  messaging: {replicated_by: drbd}
  identity:
  image: {store: drbd}
"""


@pytest.fixture
def whole() -> Cluster:
    return load(WHOLE, "lab.yaml")


def rules(cluster: Cluster) -> dict[tuple[str, str], AttributeRule]:
    found = work_out(cluster).constraints
    return {(each.resource, each.attribute): each for each in found if isinstance(each, AttributeRule)}


def test_rules_exist_for_resources_that_are_active_on_one_node(whole: Cluster) -> None:
    found = {(resource, attribute) for resource, attribute in rules(whole) if attribute.startswith(links.PREFIX)}
    assert found == {
        ("database-volume", "link-management"),
        ("messaging-volume", "link-management"),
        ("image-volume", "link-management"),
        ("front-address", "link-public"),
        ("front-address", "link-management"),
    }


def test_no_rule_gives_a_promotion_score(whole: Cluster) -> None:
    """A positive score in the role Promoted would promote a replica without a score from DRBD."""
    for (resource, _), rule in rules(whole).items():
        if resource == "front-address":
            assert (rule.role, rule.operation, int(rule.score)) == (None, "ne", links.LINK_SCORE)
        else:
            assert (rule.role, int(rule.score)) == ("Promoted", -links.LINK_SCORE)
            assert rule.operation in ("eq", "gte"), "doesn't match a missing attribute"


def test_the_agent_pings_all_nodes_on_networks_with_rules(whole: Cluster) -> None:
    design = work_out(whole)
    (watcher,) = [each for each in design.resources if isinstance(each, Clone) and each.id == links.WATCHERS]
    assert set(watcher.primitive.parameters["networks"].split()) == {
        "management:ctl1=10.20.0.11,ctl2=10.20.0.12,ctl3=10.20.0.13",
        "public:ctl1=203.0.113.11,ctl2=203.0.113.12,ctl3=203.0.113.13",
    }
    for host in design.hosts.values():
        assert {"/usr/lib/ocf/resource.d/quorate/links", "/usr/lib/ocf/resource.d/quorate/links.py"} <= {
            file.path for file in host.files
        }


def test_dampening_is_longer_than_a_monitor() -> None:
    """All nodes notice a dead network within an interval and the duration of a monitor."""
    assert links.DAMPENING > links.INTERVAL + 2


def test_two_nodes_do_not_watch_each_other(cluster: Cluster) -> None:
    nodes = {name: node for name, node in cluster.nodes.items() if name != "ctl3"}
    design = work_out(cluster.model_copy(update={"nodes": nodes}))
    assert not [each for each in design.constraints if isinstance(each, AttributeRule)]
    assert not [each for each in design.resources if each.id == links.WATCHERS]


def test_only_rules_with_ne_match_missing_attributes(whole: Cluster) -> None:
    configuration = cib.configuration(work_out(whole))
    operations = {
        str(location.get("rsc")): [str(each.get("operation")) for each in location.iter("expression")]
        for location in configuration.iter("rsc_location")
        if isinstance(location, etree._Element) and location.find("rule") is not None
    }
    assert operations["front-address"] == ["ne", "not_defined"]
    assert operations["database-volume"] == ["eq"]


def test_the_agent_waits_as_long_as_the_time_budget_assumes() -> None:
    """The agent can't import this module on a node, so it has its own constants."""
    found = {
        target.id: ast.literal_eval(each.value)
        for each in ast.parse(node.source("agents/links")).body
        if isinstance(each, ast.Assign) and isinstance(each.value, ast.Constant)
        for target in each.targets
        if isinstance(target, ast.Name)
    }
    assert found["WAIT"] * found["ROUNDS"] == links.SILENCE
    assert found["INTERVAL"] == links.INTERVAL
