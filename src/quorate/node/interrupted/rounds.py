"""Lets nova-compute look for interrupted work: at its start, and then in rounds."""

import contextlib
import itertools
import time
from collections.abc import Iterator
from importlib import import_module
from typing import Any

from quorate.node.interrupted import attachments, move_steps, moves, outcome, tasks
from quorate.node.interrupted.in_nova import is_abandoned, last_change, log, now, objects, own_context
from quorate.node.patches.safety import stale_calls
from quorate.node.patches.targets import adds, requires, wraps

INTERVAL = 20
"""Seconds between two rounds. Each has two queries, which usually find nothing."""
THOROUGH_EVERY = 15
"""So many rounds apart, one reads all servers of the node, and asks Cinder."""
ANSWERS = adds(
    "nova.compute.manager", "ComputeManager", quorate_look=moves.quorate_look, quorate_step=moves.quorate_step
)
CALLED = requires(
    "nova.compute.manager",
    "ComputeManager._delete_allocation_after_move(self, context, instance, migration)",
    "ComputeManager._detach_volume(self, context, bdm, instance, ...)",
    "ComputeManager._get_instance_block_device_info(self, context, instance, ...)",
    "ComputeManager._get_power_state(self, instance)",
    "ComputeManager._post_live_migration(self, ctxt, instance, ...)",
    "ComputeManager._revert_allocation(self, context, instance, migration)",
    "ComputeManager._set_instance_info(instance, flavor)",
    "ComputeManager._set_instance_obj_error_state(self, instance, clean_task_state)",
    "ComputeManager._update_bdm_for_swap_to_finish_resize(self, context, instance, confirm)",
)
"""The internal methods that this package calls."""


@wraps("nova.compute.manager", "ComputeManager.__init__(self, ...)")
def _init(create: Any, self: Any, *arguments: Any, **options: Any) -> None:
    create(self, *arguments, **options)
    self.quorate_started = now()


@wraps("nova.compute.manager", "ComputeManager._init_instance(self, context, instance)")
def _init_instance(initialise: Any, self: Any, context: Any, server: Any) -> None:
    if not moves.hold(self, context, server):
        if server.task_state in tasks.SNAPSHOTS:
            tasks.drop_snapshot(self.image_api, own_context(), server)
        elif _is_idle(server):
            with _logged():
                attachments.before_resume(self, own_context(), server)
        initialise(self, context, server)


@wraps("nova.compute.manager", "ComputeManager.post_start_hook(self)")
def _post_start_hook(start: Any, self: Any) -> None:
    start(self)
    if import_module("nova.conf").CONF.periodic_enable:
        import_module("nova.utils").spawn(_repeat, self)


@wraps("nova.compute.manager", "ComputeManager._do_live_migration(self, context, dest, instance, ...)")
def _do_live_migration(migrate: Any, self: Any, context: Any, target: str, server: Any, *arguments: Any) -> None:
    with stale_calls.busy(self, server.uuid):
        migrate(self, context, target, server, *arguments)


@wraps("nova.compute.manager", "ComputeManager.snapshot_instance(self, context, image_id, instance)", only="2026.1")
def _snapshot_instance(begin: Any, *arguments: Any, **options: Any) -> None:
    """Nova continues in the background. Only during its call does a snapshot count as work, and delay a stop."""
    if work := begin(*arguments, **options):
        work.result()


@wraps("nova.compute.manager", "ComputeManager._post_live_migration_update_host(self, ctxt, instance, ...)")
def _end_live_migration(_original: Any, self: Any, context: Any, server: Any, *arguments: Any, **options: Any) -> None:
    """After the handover, Nova would answer any error with the state ERROR, and leave the rest undone."""
    try:
        self._post_live_migration(context, server, *arguments, **options)
    except Exception:
        log().exception("The end of a live migration was interrupted", instance=server)
        with _logged():  # without this, the move counts as interrupted only after a while
            for record in moves.records(own_context(), instance_uuid=server.uuid, status=[*outcome.TRANSFERRING]):
                moves.revoke(record)


def look(manager: Any, context: Any, *, is_thorough: bool) -> None:
    """One round."""
    wanted = {"host": manager.host, "deleted": False}
    if not is_thorough:
        wanted["task_state"] = [*tasks.BRIEF, *outcome.TASKS]
    servers = objects().InstanceList.get_by_filters(context, wanted, expected_attrs=[])
    own = {each.uuid: moves.unfinished(context, each) for each in servers}
    found = (*moves.involving(context, manager.host), *filter(None, own.values()))
    for record in {each.uuid: each for each in found}.values():
        with _logged():
            moves.settle(manager, context, record)
    for each in servers:
        if each.task_state in tasks.BRIEF and not own[each.uuid] and is_abandoned(last_change(each)):
            with _logged(), _unchanged(manager, context, each) as server:
                if server:
                    tasks.end(manager, context, server, move_steps.domain(manager, server))
    idle = [*filter(_is_idle, servers)]
    for each, volume in attachments.unfinished(manager, context, idle):
        with _logged(), _unchanged(manager, context, each) as server:
            if server:
                settle = import_module("nova.utils").synchronized(server.uuid)(attachments.settle)
                settle(manager, context, server, volume)


def _is_idle(server: Any) -> bool:
    return server.vm_state in ("active", "paused", "stopped") and not server.task_state


def _repeat(manager: Any) -> None:
    """Not a periodic task of Nova: those wait for each other. The first round lets the queued calls go first."""
    context = own_context()
    for number in itertools.count():
        time.sleep(INTERVAL if number else INTERVAL / 4)
        with _logged():
            look(manager, context, is_thorough=not number % THOROUGH_EVERY)


@contextlib.contextmanager
def _unchanged(manager: Any, context: Any, seen: Any) -> Iterator[Any]:
    """The server with its details; None if it has changed, or this node works on it."""
    with stale_calls.busy(manager, seen.uuid):
        server = objects().Instance.get_by_uuid(context, seen.uuid, expected_attrs=moves.DETAILS)
        is_same = all(server[key] == seen[key] for key in ("host", "task_state", "updated_at"))
        yield server if is_same and not stale_calls.is_busy(manager, seen.uuid, own=1) else None


@contextlib.contextmanager
def _logged() -> Iterator[None]:
    try:
        yield
    except Exception:  # the next round tries again
        log().exception("Interrupted work can't be ended yet")
