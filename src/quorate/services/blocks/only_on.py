"""Restricts a resource to some nodes."""

from collections.abc import Collection, Iterable

from quorate.cluster.model import Cluster
from quorate.services.parts import Clone, Location, Part, Primitive


def only_on(resource: str, hosts: Iterable[str], cluster: Cluster) -> tuple[Location, ...]:
    """Keeps a resource off all other nodes. Its software isn't installed there, so Pacemaker doesn't probe for it."""
    hosts = set(hosts)
    return tuple(
        Location(f"{resource}-not-on-{node}", resource, node, "-INFINITY", probed=False)
        for node in cluster.nodes
        if node not in hosts
    )


def one_on_each(clone: str, server: Primitive, hosts: Collection[str], cluster: Cluster) -> Part:
    """A clone with a server on each of these hosts. All start at once."""
    meta = {"interleave": "true", "ordered": "false", "clone-max": str(len(hosts)), "clone-node-max": "1"}
    return Part(resources=(Clone(clone, server, meta=meta),), constraints=only_on(clone, hosts, cluster))
