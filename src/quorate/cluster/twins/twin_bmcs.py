"""Adapts the BMCs and outlets of a site's cluster file to the lab. Pure.

The lab has IPMI and Redfish at addresses of one network, and no resolver. Its outlets speak Redfish. Time-outs, and the
dependencies on the facility, stay as they are.
"""

from collections.abc import Iterator
from ipaddress import IPv4Address, IPv4Network
from typing import Any

from quorate.cluster.filling.bmc import BMC_NETWORK, default_address
from quorate.cluster.filling.host_defaults import FIRST_NODE
from quorate.cluster.model import Cluster

MOST_BMCS = 128
"""The upper half of the BMC network, a /24, has the addresses of the nodes."""
LAB = "lab"
"""The name of the CA of the lab's BMCs, and of the secret of its outlets."""
_NO_AGENT = dict.fromkeys(("agent", "package", "options"))


def adapt(document: Any, cluster: Cluster) -> Iterator[str]:
    """Changes the hosts of the file. Yields a sentence for each difference."""
    network, taken = _network(cluster), {node.bmc.address for node in cluster.nodes.values()}
    taken |= {default_address(FIRST_NODE + index) for index in range(len(cluster.nodes))}
    free = (each for each in (network or BMC_NETWORK).hosts() if each not in taken)
    nodes = document["nodes"]
    has_redfish = any(node.bmc.redfish for node in cluster.nodes.values())
    for number, (name, node) in enumerate(cluster.nodes.items(), FIRST_NODE):
        written = (isinstance(nodes, dict) and (nodes.get(name) or {}).get("bmc")) or {}
        if node.bmc.agent and _set(written, _NO_AGENT):
            yield f"the BMC of {name} speaks IPMI, because the lab has no device for {node.bmc.agent}"
        address = str(default_address(number)) if has_redfish else None
        if not network and _set(written, {"redfish" if node.bmc.redfish else "ipmi": address}):
            yield f"the BMC of {name} has another address, because all BMCs of the lab are on one network"
        if _set(written, {"cipher": None}):
            yield f"the BMC of {name} reports its supported ciphers, so none is set"
        if node.bmc.redfish and _set(written, {"options": None, "ca": LAB if node.bmc.verify else None}):
            yield f"the BMC of {name} has the certificate and the options of the lab"
        for outlet, ip in zip(node.bmc.outlets, free, strict=False):
            if _set(written["outlets"][outlet], _NO_AGENT | lab_outlet(ip)):
                yield f"outlet {outlet} of {name} is one of the lab"
    compute_nodes = document.get("compute-nodes") if cluster.evacuation else None
    for name, body in list(compute_nodes.items()) if isinstance(compute_nodes, dict) else ():
        if name in cluster.nodes:
            continue
        written = (body or {}).get("bmc") or {}
        own = {key: written[key] for key in ("via", "power", "timeout", "wait") if key in written}
        outlets = {
            key: {**{each: outlet[each] for each in outlet if each not in _NO_AGENT}, **lab_outlet(next(free))}
            for key, outlet in written.get("outlets", {}).items()
        }
        bmc = {**own, "ipmi": str(next(free)), **({"outlets": outlets} if outlets else {})}
        document["compute-nodes"][name] = {**(body or {}), "bmc": bmc}
        yield f"{name} has the fence devices of the lab"


def lab_outlet(address: IPv4Address) -> dict[str, Any]:
    """The keys of an outlet of the lab."""
    options = {"ip": str(address), "username": "admin", "password": {"secret": LAB}, "ssl_insecure": True}
    return {"agent": "fence_redfish", "options": options}


def _network(cluster: Cluster) -> IPv4Network | None:
    """The /24 in whose lower half each BMC has its own address, if it overlaps no network of the cluster."""
    bmcs = [node.bmc for node in cluster.nodes.values()]
    addresses = {bmc.address for bmc in bmcs if isinstance(bmc.address, IPv4Address) and not bmc.agent}
    if len(addresses) < len(bmcs):
        return None
    network = IPv4Network((min(addresses), 24), strict=False)
    apart = not any(network.overlaps(other.cidr) for other in cluster.networks.values())
    return network if apart and all(each in network and int(each) % 256 < MOST_BMCS for each in addresses) else None


def _set(written: dict[str, Any], values: dict[str, Any]) -> bool:
    """Sets values, and removes those that are None. Returns whether that changed any."""
    changes = {key: value for key, value in values.items() if written.get(key) != value}
    for key, value in changes.items():
        if value is None:
            del written[key]
        else:
            written[key] = value
    return bool(changes)
