"""Ranges of hosts, and groups of compute nodes."""

import contextlib

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.loading import load, read
from quorate.cluster.text.ranges import members

HEAD = """\
cluster: site
nodes: ctl[1-3]
services: {database: , messaging: , identity: , image: , placement: , compute: , network: %s}
"""


def cloud(text, network=""):
    return read((HEAD % network + text).encode(), "site.yaml")


def findings(text, network=""):
    with pytest.raises(ClusterFileError) as raised:
        cloud(text, network)
    return raised.value.findings


@pytest.mark.parametrize(
    ("text", "names"),
    [("c[08-10]", "c08 c09 c10"), ("c[9-10].a", "c9.a c10.a"), ("c[1, 3-4]", "c1 c3 c4"), ("c1", "c1")],
)
def test_members(text, names):
    assert members(text) == names.split()


def test_each_host_gets_its_value_of_a_range():
    loaded = cloud("compute-nodes:\n  first:\n  c[1,3]:\n    bmc:\n      ipmi: 10.9.0.[7,9]\n  last:\n")
    nodes = loaded.cluster.compute_nodes
    assert list(nodes) == ["first", "c1", "c3", "last"]
    assert [str(nodes[name].bmc.ipmi) for name in ("c1", "c3")] == ["10.9.0.7", "10.9.0.9"]
    assert loaded.origins["compute-nodes", "c3", "bmc", "ipmi"] == "line 8"


def test_lists_of_hosts_take_ranges():
    network = '{gateways: "c[1-2]", provider_networks: {p: {nic: a, on: ["c[1-3]", ctl1], nics: {"c[2-3]": b}}}}'
    service = cloud("compute-nodes: c[1-4]", network).cluster.services.network
    assert service.gateways == ("c1", "c2")
    provider = service.provider_networks["p"]
    assert {host: provider.interface(host) for host in provider.on} == {"c1": "a", "c2": "b", "c3": "b", "ctl1": "a"}


def test_a_host_has_priority_over_its_group():
    loaded = cloud("""\
compute-groups:
  big: {cpu_model: EPYC, availability_zone: a, links: {management: {nic: eno1}}, power: {all: [x, y]}}
compute-nodes:
  c1: {group: big, availability_zone: b, links: {management: {address: 10.20.0.7}}, power: {any: [x, y]}}
  c2: {group: big, links: {management: }}
facility: {feeds: {x: , y: }}
""")
    one, other = loaded.cluster.compute_nodes.values()
    assert (one.cpu_model, one.availability_zone, one.power.count) == ("EPYC", "b", 1)
    assert (other.availability_zone, other.power.count) == ("a", 2)
    assert one.links["management"].nic == other.links["management"].nic == "eno1"
    assert loaded.origins["compute-nodes", "c1", "cpu_model"] == "line 5"


@pytest.mark.parametrize(
    ("text", "code", "line", "words"),
    [
        ("compute-nodes: c[3-1]", "bad-range", 4, "backwards"),
        ("compute-nodes: c[01:30]", "bad-range", 4, "cmp[01-30]"),
        ("compute-nodes: c[1-999999999]", "bad-range", 4, "1,000"),
        ("compute-nodes: [c[1-3]]", "not-yaml", 4, "needs quotes"),
        ("compute-nodes:\n  c[1-3]: {bmc: {ipmi: 10.9.0.[1-3]}}", "not-yaml", 5, "needs quotes"),
        ("compute-nodes:\n  c[1-3]:\n    bmc: {ipmi: '10.9.0.[1-4]'}", "bad-range", 6, "has 4 members"),
        ("compute-nodes:\n  c[1-3]:\n    bmc: {ipmi: 10.9.0.1}", "same-address", 6, "used twice"),
        ("compute-nodes:\n  c[1-3]:\n  c2:", "duplicate-node", 5, "`c2`"),
        ("compute-nodes:\n  c[1-30]:\n    rak: a", "unknown-key", 6, "`rack`"),
        ("compute-nodes:\n  c[1-30]: {group: bgi}\ncompute-groups: {big: }", "undeclared-group", 5, "`big`"),
        ("compute-nodes:\n  c[1-30]: {group: a}\ncompute-groups: {a: {reserved_memory: 4}}", "bad-unit", 6, "size"),
        ("compute-groups: {unused: {links: {management: {nics: a}}}}", "unknown-key", 4, "`nic`"),
        ("compute-nodes:\n  c[1-999]: {needs: [" + "a, " * 99 + "]}", "too-large", 5, "ranges and groups"),
    ],
)
def test_a_mistake_is_reported_once_where_it_is_written(text, code, line, words):
    (found,) = findings(text)
    assert (found.code, found.where.line) == (code, line)
    assert words in str(found)


def test_an_item_after_a_range_keeps_its_position():
    (found,) = findings("compute-nodes: c[1-3]", '{provider_networks: {p: {nic: a, on: ["c[1-3]",\n c9]}}}')
    assert (found.code, found.where.line) == ("undeclared-node", 4)


WORDS = st.sampled_from(["'c[1-2]'", "'[2,1]'", "'ctl[1-3]'", "group", "links", "bmc", "settings", "a", "1", "null"])
VALUES = st.recursive(
    WORDS,
    lambda inner: (
        st.lists(inner, max_size=2).map(lambda items: f"[{', '.join(items)}]")
        | st.dictionaries(WORDS, inner, max_size=3).map(lambda body: f"{{{', '.join(map(': '.join, body.items()))}}}")
    ),
    max_leaves=8,
)


@settings(derandomize=True, deadline=None, max_examples=200)
@given(VALUES, VALUES, VALUES)
def test_any_shape_is_expanded_or_refused(nodes, group, on):
    text = f"compute-nodes: {{'c[1-2]': {nodes}, b: {{group: a}}}}\ncompute-groups: {{a: {group}}}"
    with contextlib.suppress(ClusterFileError):
        assert list(load((HEAD % f"{{on: {on}}}" + text).encode(), "site.yaml").compute_nodes) == ["c1", "c2", "b"]
