"""Fills in the values of controllers and compute nodes.

The default data device is a partition with the label `quorate-data`. By setting this label, an operator permits Quorate
to use the partition. Even then, Quorate overwrites it only if it is blank.
"""

from collections.abc import Container, Iterable
from ipaddress import IPv4Address, IPv4Interface, IPv4Network
from typing import Any

from quorate.cluster.facility import Need
from quorate.cluster.filling.bmc import LAST_BMC, work_out_bmc
from quorate.cluster.filling.worked import Worked
from quorate.cluster.findings import Path, Problem
from quorate.cluster.keys.schema import (
    MOST_NODES,
    WrittenComputeNode,
    WrittenHost,
    WrittenLink,
    WrittenNode,
)
from quorate.cluster.keys.schema_facility import WrittenNeed
from quorate.cluster.model import (
    ComputeNode,
    Link,
    Network,
    Node,
    Services,
    Use,
    fronts,
)

FIRST_NODE = 11
"""The host number of the first node on every network; the others follow."""
FIRST_COMPUTE_NODE = 101
"""The same for compute nodes. It is above all numbers of controllers, so a new controller doesn't change theirs."""


def host_number(network: IPv4Network, number: int) -> IPv4Address:
    """The n-th address of a network. If the network is too small, the address is outside, and the checks report it."""
    return IPv4Address(min(int(network.network_address) + number, 2**32 - 1))


def networks_of_controller(
    name: str, written: WrittenHost, networks: dict[str, Network], services: Services
) -> dict[str, Network]:
    """The networks of a controller: all but those between compute nodes. With a provider network it needs tunnels."""
    providers = services.network.provider_networks.values() if services.network else ()
    needless = {Use.MIGRATION} if any(name in each.on for each in providers) else {Use.MIGRATION, Use.TUNNEL}
    floating = [vip.ip for each in services.declared().values() if (vip := getattr(each, "vip", None))]
    return {
        key: each
        for key, each in networks.items()
        if key in written.links or not each.uses or each.uses - needless or any(ip in each.cidr for ip in floating)
    }


def _has_compute_nodes(network: Network, networks: Iterable[Network]) -> bool:
    """Whether compute nodes have a link by default. They need none to the network of users, which may be small."""
    if network.uses & {Use.SSH, Use.TUNNEL, Use.MIGRATION, Use.STORAGE}:
        return True
    has_room = host_number(network.cidr, FIRST_COMPUTE_NODE) in network.cidr
    return Use.API in network.uses and has_room and network not in fronts(networks)[1:]


def work_out_node(
    worked: Worked,
    index: int,
    name: str,
    written: WrittenNode,
    networks: dict[str, Network],
    taken: Container[IPv4Address],
) -> Node:
    """A complete node. `taken` has the default virtual IP addresses, which the node's defaults avoid."""
    path = ("nodes", name)
    number = FIRST_NODE + index
    links = {}
    for network in networks.values():
        free = number + MOST_NODES if host_number(network.cidr, number) in taken else number
        links[network.name] = _link(worked, path, network, written.links.get(network.name), free)
    why = "the partition that the operator has labelled so"
    data = worked.choose((*path, "data"), written.data, "/dev/disk/by-partlabel/quorate-data", why)
    bmc = work_out_bmc(worked, path, number, written.bmc)
    return Node(name=name, links=links, bmc=bmc, data=data, **_in_facility(worked, path, written))


def _in_facility(worked: Worked, path: Path, written: WrittenHost) -> dict[str, Any]:
    """The written fields of a host for the dependency graph. They have no defaults."""
    found = worked.given(path, written, "rack", "mtbf", "mttr", "cards")
    return found | {key: work_out_need(worked, (*path, key), getattr(written, key)) for key in ("power", "needs")}


def work_out_compute_node(
    worked: Worked, number: int, name: str, written: WrittenComputeNode, networks: dict[str, Network], *, lab_bmcs: bool
) -> ComputeNode:
    """A complete compute node. With `lab_bmcs`, its BMC has a default address, as those of the controllers have."""
    path, bmc = ("compute-nodes", name), None
    if lab_bmcs and (last := LAST_BMC - (number - FIRST_COMPUTE_NODE)) > FIRST_NODE + MOST_NODES:
        bmc = work_out_bmc(worked, path, last, written.bmc)
    elif written.bmc.model_fields_set:
        kind = written.bmc.kind
        worked.need((*path, "bmc", kind or "ipmi"), kind, "", "Write the BMC's address, or remove `bmc`.")
        bmc = work_out_bmc(worked, path, number, written.bmc)
    links = {
        network.name: _link(worked, path, network, written.links.get(network.name), number)
        for network in networks.values()
        if network.name in written.links or _has_compute_nodes(network, networks.values())
    }
    own = _of_hypervisor(worked, path, written) | _in_facility(worked, path, written)
    return ComputeNode(name=name, links=links, bmc=bmc, **own)


def with_servers(worked: Worked, node: Node, written: WrittenComputeNode) -> ComputeNode:
    """A controller as a compute node."""
    path = ("compute-nodes", node.name)
    for key in sorted(written.model_fields_set & WrittenHost.model_fields.keys()):
        what = f"{node.name} is a controller, so `{key}` belongs under `nodes`"
        todo = "Move this key there. If this is another host, give it another name."
        worked.problems.append(Problem("duplicate-node", (*path, key), what, todo=todo, at_key=True))
    hardware = {key: getattr(node, key) for key in WrittenHost.model_fields}
    return ComputeNode(name=node.name, **hardware, **_of_hypervisor(worked, path, written))


def _of_hypervisor(worked: Worked, path: Path, written: WrittenComputeNode) -> dict[str, Any]:
    own = worked.given(path, written, "availability_zone", "cpu_model", "reserved_memory")
    return own | {"settings": work_out_settings(worked, (*path, "settings"), written.settings)}


def _link(worked: Worked, host: Path, network: Network, written: WrittenLink | None, number: int) -> Link:
    """A complete link. `number` is the host number of the default address."""
    path, body = (*host, "links", network.name), written or WrittenLink()
    why = f"host number {number} on {network.name}"
    address = worked.choose((*path, "address"), body.address, host_number(network.cidr, number), why)
    worked.given(path, body, "nic")
    interface = IPv4Interface(f"{address}/{network.range_of(address).prefixlen}")
    via = work_out_need(worked, (*path, "via"), body.via)
    return Link(network=network.name, address=interface, nics=body.nic or (), via=via)


def work_out_need(worked: Worked, path: Path, written: WrittenNeed | None) -> Need | None:
    """A dependency as written. It has no default."""
    if written is None:
        return None
    worked.origins[path] = path
    return written.need


def work_out_settings(worked: Worked, path: Path, written: dict[str, Any] | None) -> dict[str, Any]:
    """A service's own settings. They have no defaults."""
    for key, value in (written or {}).items():
        if isinstance(value, dict):
            work_out_settings(worked, (*path, key), value)
        else:
            worked.origins[(*path, key)] = (*path, key)
    return written or {}
