"""Lets nova-compute refuse a call for a server that has left since the call was sent.

Calls wait in a durable queue while their node is off, and carry the server's record of that time. Nova doesn't compare
it with the database. So a returning node would start a second copy of an evacuated server, or delete its shared disk.
It would also repeat a start or a step of a move that has ended in another way (`quorate.node.interrupted`).
"""

import contextlib
import functools
import inspect
from collections import Counter
from collections.abc import Callable, Iterator
from importlib import import_module
from typing import Any

from quorate.node.interrupted import outcome
from quorate.node.patches.targets import wraps

DELETE = "terminate_instance"
ONCE = ("start_instance", "stop_instance")
"""nova-compute repeats these by itself at its start."""
ON_TARGET = {"pre_live_migration": ("preparing",), "post_live_migration_at_destination": outcome.TRANSFERRING}
"""These move ports and volumes, and don't name their migration. Each needs one in such a state."""


def why_stale(call: str, host: str, sent: Any, now: Any) -> str:
    """Why this host must not execute a call, from the server's record in the message and in the database."""
    if call == DELETE and now.host in (None, host):
        return ""
    if now.host not in (sent.host, host):
        return f"has moved to {now.host or 'no host'}"
    if sent.host != host:  # a step of a move, on its source or target
        return ""
    if now.deleted:
        return "was deleted"
    return "is being rebuilt or evacuated" if _is_rebuilding(now) and not _is_rebuilding(sent) else ""


def is_busy(manager: Any, server: str, own: int = 0) -> bool:
    """Whether this node works on a server, apart from so many blocks `busy` of the caller."""
    _, waiting = manager._waiting_live_migrations.get(server, (None, None))
    return _calls(manager)[server] > own or bool(waiting and not waiting.done())


@contextlib.contextmanager
def busy(manager: Any, server: str) -> Iterator[None]:
    """Counts as work on a server."""
    calls = _calls(manager)
    calls[server] += 1
    try:
        yield
    finally:
        calls -= Counter([server])


def _calls(manager: Any) -> Counter[str]:
    calls: Counter[str] = vars(manager).setdefault("quorate_calls", Counter())
    return calls


def _why_ended(call: str, host: str, sent: Any, now: Any, move: Any) -> str:
    """Why the work of a call is over."""
    if call in ON_TARGET:
        wanted = {"instance_uuid": now.uuid, "status": [*ON_TARGET[call]]}
        found = import_module("nova.objects").MigrationList.get_by_filters(now._context, wanted)
        if not any(each.dest_compute == host for each in found):
            return "isn't migrating to this node any more"
    elif move is not None and move.migration_type != "evacuation":
        status = move.get_by_id(now._context, move.id).status
        if status != move.status and status in (outcome.INTERRUPTED, outcome.DONE, *outcome.CLOSED):
            return f"has this move as {status}"
    elif call not in ONCE:
        return ""
    return "" if sent.task_state in (None, "deleting", now.task_state) else f"has left the task {sent.task_state}"


def _is_rebuilding(server: Any) -> bool:
    return (server.task_state or "").startswith("rebuild")


class _Checked:
    """An endpoint as the RPC server sees it. The manager's calls of its own methods aren't checked."""

    def __init__(self, endpoint: Any, host: str) -> None:
        self._endpoint, self._host = endpoint, host

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._endpoint, name)
        return functools.partial(self._call, name, found) if inspect.ismethod(found) else found

    def _call(self, name: str, method: Callable[..., Any], context: Any, /, **options: Any) -> Any:
        if (sent := options.get("instance")) is None:
            return method(context, **options)
        with busy(getattr(self._endpoint, "manager", self._endpoint), sent.uuid):
            now = sent.get_by_uuid(context.elevated(read_deleted="yes"), sent.uuid, expected_attrs=[])
            reason = why_stale(name, self._host, sent, now)
            if not reason and not now.deleted:
                reason = _why_ended(name, self._host, sent, now, options.get("migration"))
            if reason:
                errors = import_module("nova.exception")
                kind = errors.InstanceNotFound if now.deleted else errors.InstanceNotReady
                raise kind(f"Refusing the stale call {name}: server {sent.uuid} {reason}.")
            return method(context, **options)


@wraps("nova.rpc", "get_server(target, endpoints, serializer)")
def _checked_server(get_server: Any, target: Any, endpoints: list[Any], serializer: Any = None) -> Any:
    return get_server(target, [_Checked(each, target.server) for each in endpoints], serializer)
