"""Moves services off a node that lost a network, although it is still a member of the cluster over another ring.

Pacemaker doesn't notice such a failure. So an agent on every node, `ocf:quorate:links`, sets the node attribute
`link-NETWORK`: 0 for a dead link. Rules on this attribute give scores to whatever clients reach over the network. The
scores are finite:

    200      stickiness of each resource that moves: lower, so the resources move
    2000     a dead link
    10000    DRBD's promotion score of a current replica: higher, so a link never promotes an outdated replica

A dead link lowers the promotion score; a live one never raises it. A positive score for the role Promoted would count
as a promotion score, and only DRBD may give one. Resources without promotion get a positive score for nodes without a
dead link instead: a negative score would stop them everywhere if all links are dead.

If the whole network is dead, all nodes have the same score and nothing moves. A missing attribute counts as a live
link.
"""

from collections.abc import Iterable
from ipaddress import IPv4Interface

from quorate.cluster.model import Cluster, Network
from quorate.services.blocks.agents import python_agent, shell_agent
from quorate.services.blocks.slow_nodes import interval, stretched
from quorate.services.parts import AttributeRule, Clone, Constraint, Part, Primitive, operations

WATCHER = "links"
WATCHERS = f"{WATCHER}-clone"
PREFIX = "link-"
"""The prefix of the node attributes; the network's name follows."""
DEAD = "0"
LINK_SCORE = 2000
"""The score of a dead link, negative or positive."""

INTERVAL = 2
"""Seconds between two checks of the links, as in `quorate.node.agents.links`."""
SILENCE = 1
"""Seconds without an answer after which a check reports a dead link, as in `quorate.node.agents.links`."""
DAMPENING = 5
"""Seconds that Pacemaker waits for further changes of an attribute before it reacts.

All nodes notice a dead network within this time, so the scheduler gets their attributes together. Otherwise everything
would move to the node that notices last; likewise when the network returns.
"""


def network_of(address: IPv4Interface, cluster: Cluster) -> Network:
    """The network of a floating address."""
    return next(network for network in cluster.networks.values() if address.ip in network.cidr)


def avoid_dead_link(
    resource: str, network: Network, cluster: Cluster, role: str | None = None
) -> tuple[Constraint, ...]:
    """Prefers nodes with a live link to a network for a resource, or for its instance in a role.

    The nodes ping each other, because the cluster file has no other address that must answer. Two nodes that can't
    reach each other don't know whose link is dead. So a network with fewer than three nodes gets no rule.
    """
    if len(_addresses(network.name, cluster)) < 3:
        return ()
    id_ = f"{resource}-where-{network.name}-is-linked"
    operation, score = ("eq", -LINK_SCORE) if role else ("ne", LINK_SCORE)
    return (AttributeRule(id_, resource, PREFIX + network.name, operation, DEAD, str(score), role),)


def watched(constraints: Iterable[Constraint]) -> dict[str, set[str]]:
    """By network: the resources that move off a node with a dead link to it."""
    found: dict[str, set[str]] = {}
    for each in constraints:
        if isinstance(each, AttributeRule) and each.attribute.startswith(PREFIX):
            found.setdefault(each.attribute.removeprefix(PREFIX), set()).add(each.resource)
    return found


def blueprint(cluster: Cluster, constraints: Iterable[Constraint]) -> Part:
    """The agent on all nodes, for the networks with such rules. Without rules the part is empty."""
    networks = list(watched(constraints))
    if not networks:
        return Part()
    short = stretched(20, cluster)
    watcher = Primitive(
        WATCHER,
        "ocf:quorate:links",
        parameters={
            "networks": " ".join(f"{network}:{','.join(_addresses(network, cluster))}" for network in networks),
            "dampening": str(DAMPENING),
        },
        operations=operations(start=short, stop=short, monitor=short, every=interval(10, cluster)),
    )
    return Part(
        files=dict.fromkeys(cluster.nodes, (python_agent("links.py"), shell_agent("links"))),
        resources=(Clone(WATCHERS, watcher, meta={"interleave": "true"}),),
    )


def _addresses(network: str, cluster: Cluster) -> list[str]:
    return [f"{each.name}={each.address_on(network)}" for each in cluster.nodes.values() if network in each.links]
