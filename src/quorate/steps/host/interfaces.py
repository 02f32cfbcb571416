"""The hosts' interfaces to provider networks, before Open vSwitch takes them."""

from collections.abc import Iterator

from quorate.cluster.model import Cluster
from quorate.hosts.facts import HostState, Request
from quorate.steps.obstacle import Obstacle


def request(cluster: Cluster, host: str) -> Request:
    """The facts about a host's interfaces."""
    return Request(interfaces=frozenset(cluster.provider_interfaces(host).values()))


def obstacles(cluster: Cluster, state: HostState) -> Iterator[Obstacle]:
    """Interfaces that are missing, or have an address. Pure."""
    for network, interface in cluster.provider_interfaces(state.host).items():
        address = state.interfaces.get(interface, "")
        if address is None:
            yield Obstacle(
                state.host,
                f"it has no interface `{interface}`, which should connect it to the provider network {network}",
                f"Write this host's interface into the cluster file: `nics: {{{state.host}: NAME}}` under {network}. "
                "If it has none, leave the host out of `on`.",
            )
        elif address:
            yield Obstacle(
                state.host,
                f"its interface `{interface}` has the address {address}, which would be lost in the provider network "
                f"{network}",
                "Write another interface into the cluster file. If the host doesn't need this address, remove it.",
            )
