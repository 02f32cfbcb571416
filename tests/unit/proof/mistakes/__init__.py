"""A mistake for every rule. Each module here has the name of a module of rules."""

from ..known import Change
from . import (
    addresses,
    agents,
    certificates,
    constraints,
    corosync,
    database,
    drbd,
    fencing,
    history,
    messaging,
    openstack,
    options,
    quorum,
    resources,
    roles,
    sbd,
    software,
    timeouts,
)

MODULES = (
    addresses,
    agents,
    certificates,
    constraints,
    corosync,
    database,
    drbd,
    fencing,
    history,
    messaging,
    openstack,
    options,
    quorum,
    resources,
    roles,
    sbd,
    software,
    timeouts,
)
MISTAKES: list[tuple[str, str, Change | list[Change]]] = [each for module in MODULES for each in module.MISTAKES]
"""For each mistake: the rule, the cluster and the change."""
AMONG_OTHERS: list[tuple[str, list[Change]]] = [
    each for module in MODULES for each in getattr(module, "AMONG_OTHERS", ())
]
COMPANIONS = {
    "old-transport": {"corosync-combination-refused"},  # udpu has one link and no encryption
    "corosync-combination-refused": {"node-without-name"},
    "node-without-name": {"corosync-combination-refused"},
    "node-without-fencing": {"fenced-by-itself"},  # the device now belongs to another node, and may run there
    "fence-level-unknown-device": {"node-without-fencing"},
    "members-differ": {"node-without-fencing"},
    "start-failure-loops": {"endless-restarts", "failure-timeout-short"},
    "order-not-after-promotion": {"colocation-without-order"},
    "unknown-role": {"colocation-without-order", "order-without-colocation"},
    "order-without-colocation": {"dependency-missing"},
    "drbd-clone": {"dependency-missing", "order-without-colocation"},  # the server may run beside the other primary
    "mirrored-queues": {"agent-missing"},
}
"""Further findings that a mistake leads to."""
