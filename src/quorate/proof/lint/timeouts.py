"""Time-outs that must be longer than others. `proof.budget` calculates the length of an outage."""

import re

from quorate.proof.evidence import Drbd, Evidence, Pacemaker
from quorate.proof.evidence.kinds import DRBD, FILESYSTEMS, daemon_of
from quorate.proof.lint.fence_devices import (
    agent_delays,
    devices,
    time_limit,
    uses_shared_disk,
    watchdog_fencing_active,
)
from quorate.proof.lint.queries import service_resources
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, drbd_primitives, on_drbd, on_pacemaker
from quorate.proof.lint.sbd_settings import MSGWAIT, watchdog_wait, watchdogs

HANDLER = 90.0
"""Default time-out of drbd-utils' crm-fence-peer scripts, in seconds."""
_SLOW = (*DRBD, *FILESYSTEMS, "ocf:heartbeat:VirtualDomain", "ocf:heartbeat:db2")
_SLOW_DAEMONS = ("mysql", "postgresql", "rabbitmq")


@on_pacemaker("default-timeout", WARNING)
def slow_resources_have_own_timeouts(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Slow resources have their own time-outs for start and stop.

    Pacemaker's default is 20 s. A database that takes longer to recover after a crash then counts as failed. If it
    takes longer to stop, its node is fenced.

    Fix: Set `op start timeout=120s` and `op stop timeout=120s`, or the times that the service needs.
    """
    for primitive in service_resources(pacemaker):
        is_slow = primitive.agent in _SLOW or daemon_of(primitive.agent) in _SLOW_DAEMONS
        for name in ("start", "stop") if is_slow else ():
            operation = pacemaker.operation(primitive.id, name)
            if operation.timeout is None and "timeout" not in operation.defaults:
                yield Hit(primitive.spot, f"{primitive.id} ({primitive.agent}) has no time-out for its {name}")
                break


@on_pacemaker("fence-timeout-short", ERROR)
def fencing_outlasts_its_delays(pacemaker: Pacemaker, _: Evidence) -> Found:
    """The time-out for fencing is longer than the delays configured for it.

    When the time-out ends, the fencing counts as failed, even if the node is off. The failover then waits for another
    attempt. Fencing by SBD's disk takes as long as the disk's `msgwait`, and its time-out must be 20 % longer.

    Fix: Raise `stonith-timeout` or `pcmk_reboot_timeout`, or lower `power_wait` and `delay`.
    """
    for device in devices(pacemaker):
        limit, waits = time_limit(pacemaker, device), agent_delays(device)
        if waits >= limit:
            yield Hit(device.spot, f"{device.id} has delays of {waits:g} s, but its time-out is {limit:g} s")
        if uses_shared_disk(device):
            yield Missing("the time-outs on SBD's disks (`sbd dump`)")
            if limit < 1.2 * MSGWAIT:
                what = (
                    f"{device.id} has a time-out of {limit:g} s, but SBD's default `msgwait` needs {1.2 * MSGWAIT:g} s"
                )
                yield Hit(device.spot, what)


@on_pacemaker("watchdog-timeout-short", ERROR)
def the_cluster_waits_for_watchdogs(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """The cluster waits at least twice as long as a watchdog needs to reset its node.

    If `stonith-watchdog-timeout` is shorter, other nodes start the resources of a node that may still be on.

    Fix: Set `stonith-watchdog-timeout` to at least twice `SBD_WATCHDOG_TIMEOUT`.
    """
    if not watchdog_fencing_active(pacemaker):
        return
    waits = watchdog_wait(pacemaker, evidence)
    found = watchdogs(evidence)
    for where, fires in found:
        if waits < 2 * fires:
            yield Hit(
                where,
                f"the watchdog needs {fires:g} s, so the cluster must wait {2 * fires:g} s, not {waits:g} s",
                f"Set `stonith-watchdog-timeout={2 * fires:g}s`.",
            )
    if not found:
        yield Missing("SBD's settings on the nodes")


@on_drbd("promote-shorter-than-handler", ERROR)
def promotions_outlast_the_handler(drbd: Drbd, evidence: Evidence) -> Found:
    """The time-out for a promotion isn't shorter than that of DRBD's fence-peer handler.

    The handler runs during the promotion. If Pacemaker's time-out ends first, the promotion fails, and the handler's
    error message is lost.

    Fix: Raise the time-out of `promote` above the handler's `--timeout`, or lower the handler's.
    """
    pacemaker = evidence.pacemaker
    if pacemaker is None:
        yield Missing("Pacemaker's configuration (CIB)")
        return
    for id_, name in drbd_primitives(pacemaker).items():
        resource = drbd.resources.get(name)
        handler = resource.value("fence-peer") if resource else None
        if not handler:
            continue
        match = re.search(r"--timeout[ =](\d+)|fence-peer fence (\d+)", handler)
        if not match and "crm-fence-peer" not in handler:
            continue
        waits = float(match[1] or match[2]) if match else HANDLER
        promote = pacemaker.operation(id_, "promote")
        limit = pacemaker.timeout(promote)
        # With the defaults of the agent and the handler both are 90 s, which works.
        if limit < waits or (match and limit == waits):
            what = f"{id_} has a time-out of {limit:g} s for its promotion"
            yield Hit(promote.spot, f"{what}, but its fence-peer handler may take {waits:g} s")
