"""SBD: fencing by each node's own watchdog, with or without a shared disk."""

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.lint import external
from quorate.proof.lint.fence_devices import (
    devices,
    uses_shared_disk,
    watchdog_fencing_active,
    watchdog_fencing_configured,
)
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, on_pacemaker, property_spot
from quorate.proof.lint.sbd_settings import disabling, has_disk, late_quorum


@on_pacemaker("watchdog-two-nodes", ERROR)
def two_nodes_need_more_than_watchdogs(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """A cluster of two nodes has more than watchdogs for fencing.

    With watchdogs alone, a node resets itself when it loses quorum. With `two_node` neither node ever loses it. An
    isolated node continues to run, while the other one counts it as fenced.

    Fix: Add a shared disk for SBD, a BMC or a quorum device.
    """
    if not watchdog_fencing_active(pacemaker) or has_disk(pacemaker) or len(evidence.nodes) != 2:
        return
    if evidence.corosync is None:
        yield Missing("corosync.conf")
    elif not evidence.corosync.has_device:
        yield Hit(property_spot(pacemaker, "stonith-watchdog-timeout"), "the two nodes rely on their watchdogs alone")


@on_pacemaker("watchdog-missing", ERROR)
def sbd_runs_where_watchdogs_fence(pacemaker: Pacemaker, _: Evidence) -> Found:
    """If the cluster relies on watchdogs, SBD runs on the nodes.

    The cluster sets `have-watchdog` itself, and false means that SBD isn't running. If `stonith-watchdog-timeout` is
    above 0 all the same, Pacemaker 2.0 and later shuts down. It never counts a node as fenced that no watchdog has
    reset.

    Fix: Start `sbd.service` on every node, or set `stonith-watchdog-timeout=0`.
    """
    if watchdog_fencing_configured(pacemaker) and not watchdog_fencing_active(pacemaker):
        yield Hit(
            property_spot(pacemaker, "stonith-watchdog-timeout"),
            "the cluster relies on watchdogs, but `have-watchdog` is false",
        )


@on_pacemaker("sbd-two-disks", WARNING)
def disks_are_one_or_three(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """SBD has one disk or three.

    With two disks SBD needs both to fence, because it can't distinguish a lost disk from divided storage (sbd(8)). If
    one disk fails, no node can be fenced, and the cluster waits for the next node that fails.

    Fix: Add a third disk, on separate storage.
    """
    for device in devices(pacemaker):
        if uses_shared_disk(device) and len(external.disks_of(device, evidence)) == 2:
            yield Hit(device.spot, f"{device.id} has two disks")


@on_pacemaker("sbd-resets-nothing", ERROR)
def sbd_can_reset_its_node(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """SBD has a watchdog, and monitors the fence device's disks or Pacemaker.

    With this setting a lost node continues to run, while the others count it as fenced.

    Fix: Correct SBD's settings on all nodes, then restart the cluster software on one node at a time.
    """
    if watchdog_fencing_active(pacemaker) or has_disk(pacemaker):
        yield from disabling(pacemaker, evidence)


@on_pacemaker("watchdog-before-quorum", ERROR)
def watchdogs_outlast_the_quorum_device(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """With SBD and no disk, the watchdog's time-out is longer than the quorum device's `sync_timeout`.

    An isolated node may detect its loss of quorum only after `sync_timeout`. The other nodes have then started its
    resources already. Current releases of SBD treat such a cluster as one without quorum.

    Fix: Set `SBD_WATCHDOG_TIMEOUT` above `sync_timeout`, and `stonith-watchdog-timeout` to twice that.
    """
    if watchdog_fencing_active(pacemaker):
        yield from late_quorum(pacemaker, evidence)
