"""What `evacuate` can do for servers. `site_findings` runs the rules."""

from collections.abc import Iterator

from quorate.cluster.evacuation import PATH, SERVERS, racks
from quorate.cluster.findings import Path
from quorate.cluster.model import Cluster
from quorate.node.evacuation.stages import OVERDUE
from quorate.proof.budget import FENCING
from quorate.proof.dependencies.hardware import Hardware

MEMBERSHIP = 2.2
"""Token time-outs until Corosync has a new membership."""
HANG = 42.0
"""Seconds until a node that answers pings counts as hung (`quorate.node.evacuation.impaired`)."""
RESTART = 46.0
"""Seconds from the request until the lab's small server answers."""


def downtime(cluster: Cluster, *, hangs: bool = False) -> float:
    """The expected seconds for the first servers of a dead or hung node."""
    assert cluster.evacuation
    waits: list[float] = [cluster.evacuation.after.seconds, HANG if hangs else OVERDUE]
    if cluster.nodes.keys() & cluster.compute_nodes:  # Nova's API fails over first
        waits.append(MEMBERSHIP * cluster.token.total_seconds() + FENCING + OVERDUE)
    return round(max(waits) + FENCING + RESTART)


def unprotected(cluster: Cluster, survey: str) -> Iterator[tuple[Path, str]]:
    """With `evacuate`, servers survive their compute node and their rack.

    A server waits for its node if it has a local disk, if no other node has room, or if too many nodes fail together.
    The state folder has the affected servers from the last `quorate status`.

    Fix: Keep disks in Ceph or on volumes. Add nodes, spread them over more racks, or raise `evacuate_at_most`. Then
    run `quorate status`.
    """
    if not cluster.evacuation:
        return
    path, most = (*PATH, "evacuate"), min(cluster.evacuation.at_most, len(cluster.compute_nodes) - 1)
    if survey:
        yield path, survey
    if most < 1:
        yield path, "servers have no second compute node to move to"
        return
    if "servers" not in cluster.ceph_uses:
        yield path, "only servers that boot from a volume survive their node: all others have local disks"
    for rack, names in racks(cluster).items():
        if len(names) > most:
            yield path, f"rack {rack} has {len(names)} compute nodes, but at most {most} can be evacuated together"


def stranded(cluster: Cluster, _recorded: str) -> Iterator[tuple[Path, str]]:
    """With `evacuate`, servers also leave a compute node that answers, but has lost its storage or a network, or hangs.

    Such a node isn't dead, so it isn't evacuated. `quorate status` names the fault, but the servers are down until the
    repair.

    Fix: Write `evacuate_impaired: true` under `compute`, and run `quorate apply`. Such a node may then be fenced.
    """
    if cluster.evacuation and not cluster.evacuation.impaired:
        yield (*PATH, "evacuate"), "servers stay on a compute node that has lost its storage or a network, or hangs"


def weak_pools(cluster: Cluster, pools: str) -> Iterator[tuple[Path, str]]:
    """The cloud's pools in Ceph survive the loss of one of its hosts.

    A pool stops when fewer copies than `min_size` are left, and all servers on it hang. The state folder has the pools
    from the last `quorate status`.

    Fix: In Ceph, give the pool a `size` above its `min_size`, and a CRUSH rule with the failure domain `host` or
    higher. Then run `quorate status`.
    """
    if pools:
        yield ("ceph", "pools") if cluster.ceph else ("services", "block-storage"), pools


def unfenced(cluster: Cluster, _recorded: str) -> Iterator[tuple[Path, str]]:
    """With `evacuate`, no single part takes down a compute node together with its fencing.

    Its servers start elsewhere only when it is confirmed off. Without a fence device, an operator must confirm that.

    Fix: Give the node a second power supply. A destroyed rack or room always needs an operator: waive that.
    """
    if not cluster.evacuation:
        return
    graph = Hardware(cluster)
    gates = {name: [graph.alive(name), *graph.fencing_levels(name)] for name in cluster.compute_nodes}
    tree = graph.tree()
    parts = []
    for part in cluster.facility.parts:
        if part in tree.parts and any(map(tree.failing([part]).issuperset, gates.values())):
            parts.append(part)
    if parts:
        yield (
            (*PATH, "evacuate"),
            f"compute nodes are down and can't be fenced after the loss of any of: {', '.join(parts)}",
        )


def too_slow(cluster: Cluster, _recorded: str) -> Iterator[tuple[Path, str]]:
    """The expected outage of an evacuated server is within the objective for `servers`.

    It consists of detection, fencing, and the start of a small server in the lab. Larger systems boot longer.

    Fix: Lower `evacuate_after`, or raise the objective.
    """
    if cluster.evacuation and downtime(cluster) > (allowed := cluster.objectives[SERVERS].downtime.total_seconds()):
        what = f"servers are down for about {downtime(cluster):g} s with their node, but the objective is {allowed:g} s"
        yield ("objectives", SERVERS, "downtime"), what
