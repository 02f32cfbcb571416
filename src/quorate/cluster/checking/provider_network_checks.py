"""Checks of provider networks: their hosts and interfaces, their VLANs, and the gateways."""

import re
from collections.abc import Iterable, Iterator
from itertools import combinations, pairwise, product

from quorate.cluster.filling.provider_networks import GATEWAYS, PROVIDER_NETWORKS
from quorate.cluster.findings import Path, Problem, Severity, quoted, suggestion, unused_key
from quorate.cluster.keys.schema import WrittenCluster
from quorate.cluster.model import Cluster, NetworkService, ProviderNetwork

_NAME = re.compile(r"[A-Za-z0-9][\w.-]{0,62}", re.ASCII)


def problems(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    """All problems of provider networks."""
    service, as_written = cluster.services.network, written.services.network
    if service is None or as_written is None:
        return
    yield from _gateways(as_written.gateways or (), cluster)
    for network in service.provider_networks.values():
        yield from _name(network, cluster)
        yield from _hosts(network, cluster)
        yield from _own_interfaces(network, cluster)
        yield from _vlans(network)
        yield from _one_gateway(network, service)
    for one, other in combinations(service.provider_networks.values(), 2):
        yield from _shared_interface(one, other)


def _name(network: ProviderNetwork, cluster: Cluster) -> Iterator[Problem]:
    path = (*PROVIDER_NETWORKS, network.name)
    if not _NAME.fullmatch(network.name):
        what = f"{quoted(network.name)} is not a valid name for a provider network"
        todo = "Use letters, digits, `-`, `.` and `_`: at most 63, with a letter or digit first."
        yield Problem("bad-name", path, what, todo=todo, at_key=True)
    elif network.name in cluster.networks:
        what = f"{quoted(network.name)} is already the name of a network between the nodes"
        yield Problem("same-name", path, what, todo="Choose another name, for example `physnet1`.", at_key=True)


def _hosts(network: ProviderNetwork, cluster: Cluster) -> Iterator[Problem]:
    path = (*PROVIDER_NETWORKS, network.name)
    for index, host in enumerate(network.on):
        if host not in cluster.all_hosts:
            yield _undeclared((*path, "on", index), host, cluster, f"{network.name} is connected to {quoted(host)}")
    for key, host in (*product(["nics"], network.nics), *product(["switches"], network.switches)):
        if host not in cluster.all_hosts:
            what = f"{network.name} has an interface on {quoted(host)}"
            yield _undeclared((*path, key, host), host, cluster, what, at_key=True)
        elif host not in network.on:
            what = f"this interface has no effect, because {network.name} isn't connected to {host}"
            yield unused_key((*path, key, host), what, f"Remove it, or add {host} to `on`.", (*path, "on"))


def _undeclared(path: Path, host: str, cluster: Cluster, what: str, *, at_key: bool = False) -> Problem:
    what = f"{what}, which is declared neither under `compute-nodes` nor under `nodes`"
    also: tuple[Path, ...] = (("nodes", host), ("compute-nodes", host), ("services", "network", "on"))
    return Problem("undeclared-node", path, what, todo=suggestion(host, cluster.all_hosts), also=also, at_key=at_key)


def _own_interfaces(network: ProviderNetwork, cluster: Cluster) -> Iterator[Problem]:
    """Interfaces with an address of their host. `apply` also finds those that aren't in the cluster file."""
    for host in (cluster.all_hosts[name] for name in network.on if name in cluster.all_hosts):
        nic = network.interface(host.name)
        for link in host.links.values():
            if nic in (each.partition(":")[0] for each in link.nics):
                yield Problem(
                    "nic-in-use",
                    _interface_path(network, host.name),
                    f"`{nic}` connects {host.name} to {link.network}, so it can't be its interface for {network.name}",
                    "Open vSwitch would take the interface, and the host would lose its address there.",
                    "Write another interface, or that of a VLAN on this one.",
                    also=((*cluster.place_of(host.name), "links", link.network, "nic"),),
                )


def _interface_path(network: ProviderNetwork, host: str) -> Path:
    own = ("nics", host) if host in network.nics else ("nic",)
    return (*PROVIDER_NETWORKS, network.name, *own)


def _shared_interface(one: ProviderNetwork, other: ProviderNetwork) -> Iterator[Problem]:
    for host in one.on:
        if host in other.on and one.interface(host) == other.interface(host):
            first, second = _interface_path(one, host), _interface_path(other, host)
            yield Problem(
                "nic-in-use",
                second,
                f"`{one.interface(host)}` already connects {host} to {one.name}",
                "An interface leads to one physical network. This can have many VLANs.",
                f"Write another interface, or add the VLANs of {other.name} to {one.name}.",
                also=(first,),
            )
            return  # the other hosts have the same names


def _vlans(network: ProviderNetwork) -> Iterator[Problem]:
    ranges = sorted((*vlans, index) for index, vlans in enumerate(network.vlans))
    for (first, last, one), (next_, end, other) in pairwise(ranges):
        if next_ <= last:
            shared = f"VLAN {next_}" if next_ == min(last, end) else f"VLANs {next_} to {min(last, end)}"
            yield Problem(
                "vlans-overlap",
                (*PROVIDER_NETWORKS, network.name, "vlans", max(one, other)),
                f"two ranges of {network.name} have {shared}: {first}-{last} and {next_}-{end}",
                todo="Write each ID once.",
            )


def _one_gateway(network: ProviderNetwork, service: NetworkService) -> Iterator[Problem]:
    gateways = [host for host in network.on if host in service.gateways]
    if len(gateways) < 2:
        only = f"{gateways[0]} is the only gateway" if gateways else "there is no gateway"
        yield Problem(
            "one-gateway",
            (*PROVIDER_NETWORKS, network.name),
            f"{only} to {network.name}",
            f"{'While it is down' if gateways else 'So'}, floating IPs and routers don't work there.",
            "Connect two or more hosts (`on`) that are `gateways`.",
            also=(GATEWAYS, (*PROVIDER_NETWORKS, network.name, "on")),
            whole=True,
            at_key=True,
            severity=Severity.WARNING,
        )


def _gateways(gateways: Iterable[str], cluster: Cluster) -> Iterator[Problem]:
    networks = cluster.services.network.provider_networks.values() if cluster.services.network else ()
    is_misspelt = any(host not in cluster.all_hosts for network in networks for host in network.on)
    for index, host in enumerate(gateways):
        path = (*GATEWAYS, index)
        if host not in cluster.all_hosts:
            yield _undeclared(path, host, cluster, f"{quoted(host)} is a gateway")
        elif not cluster.provider_interfaces(host) and not is_misspelt:
            yield Problem(
                "idle-gateway",
                path,
                f"{host} is a gateway, but has no provider network",
                todo="Add it to `on` of a provider network, or remove it here.",
                also=(PROVIDER_NETWORKS,),
                whole=True,
            )
