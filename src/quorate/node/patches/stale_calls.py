"""Lets nova-compute refuse a call for a server that has left since the call was sent.

Calls wait in a durable queue while their node is off, and carry the server's record of that time. Nova doesn't compare
it with the database. So a returning node would start a second copy of an evacuated server, or delete its shared disk.
"""

import functools
import inspect
from collections.abc import Callable
from importlib import import_module
from typing import Any

DELETE = "terminate_instance"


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
        if (sent := options.get("instance")) is not None:
            now = sent.get_by_uuid(context.elevated(read_deleted="yes"), sent.uuid, expected_attrs=[])
            if reason := why_stale(name, self._host, sent, now):
                errors = import_module("nova.exception")
                kind = errors.InstanceNotFound if now.deleted else errors.InstanceNotReady
                raise kind(f"Refusing the stale call {name}: server {sent.uuid} {reason}.")
        return method(context, **options)


def install() -> None:
    """Call this before the service starts."""
    rpc: Any = import_module("nova.rpc")
    get_server = rpc.get_server

    def checked_server(target: Any, endpoints: list[Any], serializer: Any = None) -> Any:
        return get_server(target, [_Checked(each, target.server) for each in endpoints], serializer)

    rpc.get_server = checked_server
