"""Messages about common mistakes name the actual mistake. Large clusters need nothing but names."""

import pytest

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.keys.schema import MOST_NODES
from quorate.cluster.loading import load

NODES = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\n"
SERVICE = "services: {database: }\n"


@pytest.mark.parametrize(
    ("text", "line", "what", "todo"),
    [
        ("cluster:\xa0lab\nnodes: [a, b, c]\n", 1, "a no-break space (U+00A0)", "ordinary space"),
        ("cluster: lab\nnodes:\n\u3000a:\n  b:\n", 3, "an ideographic space (U+3000)", "ordinary space"),
        ("cluster: lab\nnodes: [a, b, c\nservices: {database: }\n", 2, "this `[` isn't closed", "`]`"),
        (NODES + "services: {database: {port: 3307}\ntoken: 2s\n", 3, "this `{` isn't closed", "`}`"),
        (
            NODES + "services:\n database:\n  image:\n messaging:\n   vip: 10.20.0.5\n  port: 1\n",
            8,
            "doesn't fit",
            "Indent",
        ),
        (NODES + SERVICE + "networks: {management: 10.4.0.0/24}\n", 4, "be a mapping", "{cidr: 10.4.0.0/24}"),
        ("cluster: lab\nnodes: {a: 10.1.1.1}\n", 2, "be a mapping", "{address: 10.1.1.1}"),
        ("cluster:lab", 1, "a space is missing after `cluster:`", "cluster: VALUE"),
        ("cluster: lab\nnodes:[a, b, c]\nservices:\n  database:\n", 2, "a space is missing after `nodes:`", ""),
        (NODES + "services:\n  database:\n    port:3307\n", 5, "a space is missing after `port:`", ""),
        (NODES + "services: {database: {port:3307}}\n", 3, "a space is missing after `port:`", ""),
        ("cluster: lab\nnodes: a b c\n" + SERVICE, 2, "must be a list of names", "`[a, b, c]`"),
        (NODES + "services: [database]\n", 3, "must be a mapping", "`services: {database: }`"),
        (NODES + "services: {database: {on: 'ctl1,ctl3'}}\n", 3, "must be a list", "`[ctl1, ctl3]`"),
        (NODES + SERVICE + "networks: {management: {cidr: 10.4.0.0}}\n", 4, "no prefix length", "10.4.0.0/24"),
        (NODES + "services: {database: {vip: 52-54-00-aa-bb-cc}}\n", 3, "is a MAC address", "IPv4"),
        (NODES + "services: {database: {vip: '52:54:00:aa:bb:cc'}}\n", 3, "is a MAC address", "IPv4"),
    ],
)
def test_the_message_names_the_mistake(text: str, line: int, what: str, todo: str) -> None:
    with pytest.raises(ClusterFileError) as caught:
        load(text.encode(), "lab.yaml")
    found = [each for each in caught.value.findings if what in each.what]
    assert [each.where.line for each in found] == [line]
    assert todo in found[0].todo


@pytest.mark.parametrize("size", [10, 12, MOST_NODES])
@pytest.mark.parametrize(
    "services", ["database: ", "database: , messaging: {replicated_by: drbd}, identity: , image: "]
)
def test_large_clusters_need_only_names(size: int, services: str) -> None:
    names = [f"ctl{number}" for number in range(1, size + 1)]
    cluster = load(f"cluster: lab\nnodes: [{', '.join(names)}]\nservices: {{{services}}}\n".encode(), "lab.yaml")
    addresses = [link.address.ip for node in cluster.nodes.values() for link in node.links.values()]
    assert len(set(addresses)) == 2 * size


def test_a_default_address_moves_only_if_a_default_virtual_one_is_in_the_way() -> None:
    names = ", ".join(f"ctl{number}" for number in range(1, 11))
    for vip, expected in (("", "10.20.0.52"), ("vip: 10.20.0.99", "10.20.0.20")):
        text = f"cluster: lab\nnodes: [{names}]\nservices: {{database: {{{vip}}}}}\n"
        node = load(text.encode(), "lab.yaml").nodes["ctl10"]
        assert str(node.links["management"].address.ip) == expected
        assert str(node.links["storage"].address.ip) == "10.22.0.20"
