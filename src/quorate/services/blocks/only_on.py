"""Restricts a resource to some nodes."""

from collections.abc import Iterable

from quorate.cluster.model import Cluster
from quorate.services.parts import Location


def only_on(resource: str, hosts: Iterable[str], cluster: Cluster) -> tuple[Location, ...]:
    """Keeps a resource off all other nodes. Its software isn't installed there, so Pacemaker doesn't probe for it."""
    hosts = set(hosts)
    return tuple(
        Location(f"{resource}-not-on-{node}", resource, node, "-INFINITY", probed=False)
        for node in cluster.nodes
        if node not in hosts
    )
