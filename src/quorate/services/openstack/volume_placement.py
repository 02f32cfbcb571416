"""Where the replicated volume of an OpenStack service becomes active."""

from collections.abc import Iterator

from quorate.cluster.model import Cluster, Network
from quorate.services.blocks.links import LINK_SCORE, avoid_dead_link
from quorate.services.blocks.replicated_filesystem import PROMOTED, clone_id
from quorate.services.blocks.slow_nodes import interval
from quorate.services.openstack.programs import INTERVAL
from quorate.services.parts import MIGRATION_THRESHOLD, AttributeRule, Constraint

NO_PROGRAM_SCORE = -LINK_SCORE
"""The score of the volume's primary on a node where the service can't run: that of a dead link, for the same reasons
(`quorate.services.blocks.links`). A colocation with the service would be simpler. But it counts as a promotion score,
and Pacemaker would try to promote a replica that may be outdated."""


def placement(volume: str, network: Network, program: str, cluster: Cluster) -> tuple[Constraint, ...]:
    """The rules for the volume's primary.

    It avoids nodes without a link to `network`, and those where the resource `program` can't run.
    """
    return (
        *avoid_dead_link(clone_id(volume), network, cluster, role=PROMOTED),
        *_avoid_failed(volume, program, cluster),
    )


def _avoid_failed(volume: str, program: str, cluster: Cluster) -> Iterator[Constraint]:
    """Moves the volume's primary off a node where the program can't start, or has failed too often.

    Pacemaker counts failures in node attributes, by operation and interval in ms. It doesn't retry a failed start.
    """
    given_up = {
        "starts": ("start_0", "eq", "INFINITY"),
        "stays": (f"monitor_{interval(INTERVAL, cluster)}000", "gte", str(MIGRATION_THRESHOLD)),
    }
    for what, (operation, comparison, value) in given_up.items():
        id_ = f"{clone_id(volume)}-where-{program.rpartition('-')[2]}-{what}"
        attribute = f"fail-count-{program}#{operation}"
        yield AttributeRule(id_, clone_id(volume), attribute, comparison, value, str(NO_PROGRAM_SCORE), PROMOTED)
