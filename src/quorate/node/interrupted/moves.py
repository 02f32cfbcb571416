"""Finishes or undoes a resize or migration that was interrupted. Either of its two nodes does it.

Invariant: a server of a move starts only while the other node is fenced, or has shown that it doesn't run it.

- A starting nova-compute resumes no server of an unfinished move (`hold`).
- A node counts as busy with the server before it asks the other one. So at most one of them acts.
- The record is revoked before the deciding look. From then on, queued calls are refused (`patches.safety.stale_calls`).
"""

import contextlib
from collections.abc import Iterable
from datetime import datetime
from importlib import import_module
from typing import Any, NamedTuple

from quorate.node.evacuation import stages
from quorate.node.interrupted import move_steps, outcome
from quorate.node.interrupted.in_nova import errors, is_abandoned, last_change, log, now, objects, own_context
from quorate.node.patches.safety import shared_disks, stale_calls
from quorate.node.patches.safety.evacuation_records import stage_of

LOOK_TIMEOUT, STEP_TIMEOUT = 10, 300
"""Seconds for the other node's answer."""
DETAILS = ["flavor", "system_metadata", "metadata", "info_cache", "migration_context", "numa_topology"]


class Side(NamedTuple):
    """What a node knows."""

    domain: str
    started: datetime
    """The start of its nova-compute. Older work is abandoned; on a fenced node, all is."""


def records(context: Any, **filters: object) -> list[Any]:
    """Nova's records of moves, the latest first."""
    return sorted(objects().MigrationList.get_by_filters(context, filters), key=lambda each: -each.id)


def involving(context: Any, host: str) -> list[Any]:
    """The moves from or to this node that haven't ended."""
    return [*filter(is_between_nodes, records(context, host=host, status=[*outcome.OPEN, outcome.DONE]))]


def unfinished(context: Any, server: Any) -> Any:
    """The record of the server's present task, or of its confirmation. None if it has neither."""
    task = _task(server)
    latest = next(iter(records(context, instance_uuid=server.uuid)), None) if task else None
    if not latest or not is_between_nodes(latest) or (task == outcome.LIVE) != latest.is_live_migration:
        return None
    states: Iterable[str] = {
        outcome.CONFIRMING: (outcome.CONFIRMING, "confirmed", outcome.INTERRUPTED),
        outcome.STARTING: (*outcome.OPEN, "finished"),
        outcome.REVERTING: (*outcome.OPEN, "finished", "reverted"),
    }.get(task, outcome.OPEN)
    return latest if latest.status in states and server.host in (latest.source_compute, latest.dest_compute) else None


def hold(manager: Any, context: Any, server: Any) -> bool:
    """At the start of nova-compute: whether the server must wait for `settle`, because its move is unfinished."""
    if not (server.task_state and (record := unfinished(context, server)) and record.dest_compute):
        return False
    if move_steps.domain(manager, server) != outcome.RUNNING:  # queued calls would expect it to run
        revoke(record)
    elif server.task_state == outcome.LIVE:
        with contextlib.suppress(Exception):  # libvirt may have no job. One without Nova might never converge
            manager.driver.live_migration_abort(server)
    return True


def revoke(record: Any) -> None:
    """From now on, only `settle` continues the move."""
    record.status = outcome.INTERRUPTED
    record.save()


def settle(manager: Any, context: Any, record: Any) -> None:
    """Does nothing while the move is under way, or its outcome is unknown."""
    if not stale_calls.is_busy(manager, record.instance_uuid):
        with stale_calls.busy(manager, record.instance_uuid):
            if record.status in (outcome.INTERRUPTED, outcome.DONE) or _revoke_if_abandoned(manager, context, record):
                _end(manager, context, record)


def quorate_look(manager: Any, context: Any, uuid: str) -> list[str]:
    """A call of the other node. The answer is a `Side`."""
    is_busy = stale_calls.is_busy(manager, uuid)
    domain = outcome.UNKNOWN if is_busy else move_steps.domain(manager, _server(context, uuid))
    return [domain, manager.quorate_started.isoformat()]


def quorate_step(manager: Any, _context: Any, instance: Any, record: Any) -> None:
    """A call of the other node: this one's part."""
    context = own_context()
    server, (record,) = _server(context, instance.uuid), records(context, uuid=record.uuid)
    if (server.host, server.task_state, record.status) != (instance.host, instance.task_state, outcome.INTERRUPTED):
        raise errors().InstanceNotReady(instance_id=server.uuid)
    _step(manager, context, server, record)


def _revoke_if_abandoned(manager: Any, context: Any, record: Any) -> bool:
    server = _server(context, record.instance_uuid)
    changed, sides = last_change(record, server), _look(manager, context, server, record)
    starts = (each.started for each in sides)
    if not (is_abandoned(changed, *starts) and _host(manager, context, server, record, sides)):
        return False
    (again,) = records(context, uuid=record.uuid)
    if (again.status, last_change(again)) != (record.status, last_change(record)):
        return False
    revoke(record)
    return True


def _end(manager: Any, context: Any, record: Any) -> None:
    sides = _look(manager, context, _server(context, record.instance_uuid), record)
    server, (record,) = _server(context, record.instance_uuid), records(context, uuid=record.uuid)
    is_revoked = record.status in (outcome.INTERRUPTED, outcome.DONE)
    if not (host := is_revoked and _host(manager, context, server, record, sides)):
        return
    task, names = _task(server), (record.source_compute, record.dest_compute)
    reachable = [name for name, each in zip(names, sides, strict=True) if name and each.domain != outcome.FENCED]
    log().warning("An interrupted move ends on %s. Its domains: %s, %s", host, *(each.domain for each in sides))
    revoke(record)
    if host in names and records(context, instance_uuid=server.uuid)[0].uuid == record.uuid:
        move_steps.assign(manager, context, server, record, host)
    else:  # it has moved again
        manager._delete_allocation_after_move(context, server, record)
    for name in sorted((each for each in reachable if task or each != host), key=lambda name: name == host):
        if name == manager.host:
            _step(manager, context, server, record)
        else:
            _call(manager, context, name, STEP_TIMEOUT, "quorate_step", instance=server, record=record)
    if task and host not in reachable:
        if stage_of(context, host) not in stages.STOPPED:  # it is back, and must start the server itself
            return
        move_steps.arrive(manager, context, server, record)
    if task not in (outcome.ARRIVING, outcome.STARTING) or host == record.source_compute:
        is_clean = all(each.domain != outcome.FENCED for each in sides)
        record.status = _result(record, task, host) if is_clean else outcome.DONE
        record.save()


def _host(manager: Any, context: Any, server: Any, record: Any, sides: tuple[Side, Side]) -> str | None:
    """The node on which the move ends; None if it must wait."""
    (source, _), (target, _) = sides
    if task := _task(server):
        if getattr(unfinished(context, server), "uuid", None) != record.uuid:
            return None
        is_at_target = server.host == record.dest_compute
        is_local = target == outcome.FENCED and bool(shared_disks.unshared(manager.driver, context, server))
        place = outcome.place(task, source, target, is_at_target=is_at_target, has_local_disk=is_local)
        return {outcome.SOURCE: record.source_compute, outcome.TARGET: record.dest_compute}.get(place or "")
    # Only the record and a copy are left.
    domains = {record.source_compute: source, record.dest_compute: target}
    own = domains.pop(server.host, outcome.OFF)
    is_clear = own in (outcome.OFF, outcome.PAUSED, outcome.RUNNING) and not server.task_state
    return server.host if is_clear and {*domains.values()} <= {outcome.ABSENT, outcome.OFF} else None


def _look(manager: Any, context: Any, server: Any, record: Any) -> tuple[Side, Side]:
    """The source and the target."""

    def side(name: str | None) -> Side:
        if not name:  # the scheduler hasn't chosen one
            return Side(outcome.ABSENT, datetime.min)
        if name == manager.host:
            is_busy = stale_calls.is_busy(manager, server.uuid, own=1)
            return Side(outcome.UNKNOWN if is_busy else move_steps.domain(manager, server), manager.quorate_started)
        try:
            if stage_of(context, name) in stages.STOPPED:
                return Side(outcome.FENCED, datetime.max)
            domain, started = _call(manager, context, name, LOOK_TIMEOUT, "quorate_look", uuid=server.uuid)
        except (import_module("oslo_messaging").MessagingException, errors().NotFound):  # the second: it was removed
            return Side(outcome.UNKNOWN, now())
        return Side(domain, datetime.fromisoformat(started))

    return side(record.source_compute), side(record.dest_compute)


def _step(manager: Any, context: Any, server: Any, record: Any) -> None:
    (move_steps.arrive if server.host == manager.host else move_steps.leave)(manager, context, server, record)


def _result(record: Any, task: str, host: str) -> str:
    if host == record.dest_compute:
        return "completed" if record.is_live_migration else "confirmed"
    return "reverted" if task == outcome.REVERTING else "error"


def _task(server: Any) -> str:
    if server.task_state in outcome.TASKS:
        return str(server.task_state)
    return outcome.CONFIRMING if (server.vm_state, server.task_state) == ("resized", None) else ""


def is_between_nodes(record: Any) -> bool:
    """Nova alone handles a resize on one node."""
    return record.migration_type != "evacuation" and record.source_compute not in (None, record.dest_compute)


def _server(context: Any, uuid: str) -> Any:
    return objects().Instance.get_by_uuid(context, uuid, expected_attrs=DETAILS)


def _call(manager: Any, context: Any, host: str, seconds: int, method: str, /, **arguments: object) -> Any:
    client = manager.compute_rpcapi.router.client(context)
    return client.prepare(server=host, timeout=seconds).call(context, method, **arguments)
