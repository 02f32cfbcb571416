"""The connections between the nodes of a cluster, as network faults need them. Pure."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from quorate.cluster.model import Cluster, Use
from quorate.design.model import Design
from quorate.services.blocks import links
from quorate.services.network import chassis, ovn


@dataclass(frozen=True)
class Wiring:
    """Nodes, networks, and the traffic on each network."""

    nodes: tuple[str, ...] = ()
    addresses: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """By network, then by node."""
    rings: tuple[str, ...] = ()
    """The networks of Corosync's links, in the order of the links' numbers."""
    clients: tuple[str, ...] = ()
    """The networks that clients use."""
    replication: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    """By network: the ports of the volumes that are replicated over it."""
    replicas: Mapping[str, frozenset[int]] = field(default_factory=dict)
    """By node: the ports of the volumes that have a replica there."""
    iscsi: str = ""
    """The network on which compute nodes reach Cinder's replicated volumes."""
    gateways: Mapping[str, str] = field(default_factory=dict)
    """By gateway: its ID in OVN."""
    ovn: str = ""
    """A node with OVN's databases."""

    def pairs(self, network: str, some: tuple[str, ...], others: tuple[str, ...]) -> Iterator[tuple[str, str]]:
        """Each node of `some` with each of `others`, if both are on the network."""
        on = self.addresses[network]
        return ((one, other) for one in some if one in on for other in others if other in on and other != one)

    def rest(self, nodes: tuple[str, ...]) -> tuple[str, ...]:
        """All nodes except these."""
        return tuple(node for node in self.nodes if node not in nodes)


NO_WIRING = Wiring()


def wiring(cluster: Cluster, design: Design) -> Wiring:
    """The wiring of a cluster."""
    replication = [network.name for network in cluster.networks_for(Use.REPLICATION)]
    neutron, cinder = cluster.services.network, cluster.services.block_storage
    return Wiring(
        nodes=tuple(design.hosts),
        addresses={
            network: {
                node.name: str(node.address_on(network)) for node in cluster.all_hosts.values() if network in node.links
            }
            for network in cluster.networks
        },
        rings=tuple(network.name for network in cluster.networks_for(Use.RING)),
        clients=tuple(network.name for network in cluster.networks_for(Use.API)),
        replication={network: tuple(volume.port for volume in design.volumes) for network in replication[:1]},
        replicas={
            node: frozenset(volume.port for volume in design.volumes if node in volume.hosts) for node in design.hosts
        },
        iscsi=links.network_of(cinder.vip, cluster).name if cinder and cinder.vip else "",
        gateways={host: chassis.chassis_id(host, cluster.name) for host in neutron.gateways} if neutron else {},
        ovn=ovn.hosts(neutron, cluster)[0] if neutron else "",
    )
