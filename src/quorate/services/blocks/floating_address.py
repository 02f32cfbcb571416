"""An IP address that moves with a service, so clients don't need to know the active node."""

from collections.abc import Iterable
from ipaddress import IPv4Interface

from quorate.cluster.model import Cluster
from quorate.services.blocks.agents import shell_agent
from quorate.services.blocks.only_on import only_on
from quorate.services.blocks.slow_nodes import interval, stretched
from quorate.services.parts import Part, Primitive, Resource, operations

AGENT = "ocf:quorate:address"
DRAIN_LIMIT = 30
"""Seconds, as in the agent."""


def floating_address(
    resource: str,
    address: IPv4Interface,
    hosts: Iterable[str],
    cluster: Cluster,
    *,
    drains: bool = False,
    fenced: bool = True,
) -> Part:
    """The address as a cluster resource. The caller adds the constraints that tie it to a service.

    The agent finds the interface by the address's network, and announces the address by gratuitous ARP: after a start,
    and with each monitor (`quorate/node/agents/address.sh`). With `drains`, a stop has time for `before_stop`.
    Without `fenced`, it moves before its lost node is fenced (`quorate.node.membership`).
    """
    hosts, short = tuple(hosts), stretched(20, cluster)
    stop = short + (DRAIN_LIMIT if drains else 0)
    return Part(
        files=dict.fromkeys(hosts, (shell_agent("address"),)),
        resources=(
            Primitive(
                resource,
                AGENT,
                parameters={"ip": str(address.ip), "cidr_netmask": str(address.network.prefixlen)},
                operations=operations(start=short, stop=stop, monitor=60, every=interval(10, cluster)),
                meta={} if fenced else {"requires": "quorum"},
            ),
        ),
        constraints=only_on(resource, hosts, cluster),
    )


def unfenced(resources: Iterable[Resource]) -> dict[str, str]:
    """By resource: the addresses that move without fencing, with their prefixes."""
    found = (each for each in resources if each.meta.get("requires") == "quorum")
    return {each.id: "{ip}/{cidr_netmask}".format_map(each.primitive.parameters) for each in found}
