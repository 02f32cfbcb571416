"""What each host needs of its networks: their MTU, and the internal name of the APIs.

A file on the host has it, as the request for `quorate.node.inspection.paths`. `apply` runs that test before it writes
the file, and so only after a change.
"""

import json

from quorate.cluster.model import Cluster, Network
from quorate.services.parts import File, Part

FILE = "/etc/quorate/paths.json"


def paths(cluster: Cluster) -> Part:
    """The file for each host that has something to test."""
    names = {cluster.internal_name: str(cluster.front.ip)} if cluster.internal_name else {}
    networks = [(each, _peers(each, cluster)) for each in cluster.networks.values() if each.mtu]
    files: dict[str, tuple[File, ...]] = {}
    for host in cluster.all_hosts:
        own = [{"name": each.name, "mtu": each.mtu, "peers": peers[host]} for each, peers in networks if host in peers]
        if own or names:
            files[host] = (File(FILE, (json.dumps({"networks": own, "names": names}, indent=1), "\n")),)
    return Part(files=files)


def _peers(network: Network, cluster: Cluster) -> dict[str, dict[str, str]]:
    """By host on a network: the addresses to test. For a compute node, those of controllers and its two neighbours."""
    linked = {
        name: str(each.address_on(network.name))
        for name, each in cluster.all_hosts.items()
        if network.name in each.links
    }
    controllers = [name for name in cluster.nodes if name in linked]
    ring = [name for name in cluster.dedicated_nodes if name in linked]
    peers = dict.fromkeys(controllers, (*linked,))
    peers |= {name: (*controllers, ring[index - 1], ring[(index + 1) % len(ring)]) for index, name in enumerate(ring)}
    return {host: {name: linked[name] for name in names if name != host} for host, names in peers.items()}
