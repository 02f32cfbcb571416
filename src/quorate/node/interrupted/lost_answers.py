"""Lets a resize count as interrupted if one of its requests gets no answer, for example from a failed controller.

Nova alone sets the server to ERROR, often after it has stopped it. Here the work ends as if nova-compute was killed,
and `moves` finishes or undoes it. A refusal, such as one for lack of quota, still leads to ERROR.
"""

import contextlib
import sys
from collections.abc import Iterator
from contextvars import ContextVar
from importlib import import_module
from typing import Any

from quorate.node.interrupted import moves
from quorate.node.interrupted.in_nova import log, objects, own_context
from quorate.node.patches.targets import wraps

GATEWAY_ERRORS = (502, 503, 504)
"""HAProxy's statuses for a request without an answer."""
STATUS_ATTRIBUTES = ("code", "status_code", "http_status")
"""In the errors of the clients of Cinder, Neutron and Keystone."""

_move: ContextVar[Any] = ContextVar("move", default=None)


class Interrupted(BaseException):
    """Not an `Exception`, so that Nova's handlers leave the server's task and allocations as they are."""


@wraps(
    "nova.compute.manager",
    "ComputeManager.prep_resize(self, context, ..., migration)",
    "ComputeManager.resize_instance(self, context, ..., migration)",
    "ComputeManager.finish_resize(self, context, ..., migration)",
    "ComputeManager.revert_resize(self, context, ..., migration)",
    "ComputeManager.finish_revert_resize(self, context, ..., migration)",
)
def _step(work: Any, self: Any, context: Any, *arguments: Any, **options: Any) -> None:
    record: Any = options.get("migration")
    token = _move.set(record)
    try:
        work(self, context, *arguments, **options)
    except Interrupted as error:
        log().warning("A resize was interrupted: %s", error.__cause__, instance_uuid=record.instance_uuid)
        _revoke(self, record.instance_uuid)
    finally:
        _move.reset(token)


def _revoke(manager: Any, uuid: str) -> None:
    """Lets `moves` continue before `IDLE_LIMIT`, unless the move has ended or the other node has the server."""
    context = own_context()
    server = objects().Instance.get_by_uuid(context, uuid)
    if server.host == manager.host and server.task_state and (record := moves.unfinished(context, server)):
        moves.revoke(record)


@wraps(
    "nova.compute.manager",
    "errors_out_migration_ctxt(migration)",
    "ComputeManager._error_out_instance_on_exception(self, context, instance, ...)",
)
@contextlib.contextmanager
def _before_the_error_state(handler: Any, *arguments: Any, **options: Any) -> Iterator[None]:
    with handler(*arguments, **options):
        try:
            yield
        except Exception as error:
            if (record := _move.get()) and moves.is_between_nodes(record) and _is_unanswered(error):
                raise Interrupted from error
            raise


@wraps("nova.compute.utils", "EventReporter.__exit__(self, exc_type, exc_val, exc_tb)")
def _report_the_cause(report: Any, self: Any, kind: Any, error: Any, traceback: Any) -> Any:
    """Nova can send only an `Exception` to a conductor. An error of this report must not replace `Interrupted`."""
    if not isinstance(error, Interrupted):
        return report(self, kind, error, traceback)
    try:
        report(self, type(error.__cause__), error.__cause__, traceback)
    except Exception as failure:
        log().warning("The event of an interrupted resize can't be stored: %r", failure)
    return False


@wraps("nova.compute.manager", "ComputeManager._delete_stashed_flavor_info(self, instance)")
def _keep_the_old_state(delete: Any, self: Any, server: Any) -> None:
    """The end of a revert must know whether the server was stopped."""
    if not isinstance(sys.exception(), Interrupted):
        delete(self, server)


def _is_unanswered(error: BaseException | None) -> bool:
    """Also looks at the earlier errors, because Nova translates those of its clients."""
    kinds = (
        import_module("keystoneauth1.exceptions").ConnectionError,
        import_module("oslo_messaging").MessagingTimeout,
    )
    while error:
        if isinstance(error, kinds) or any(getattr(error, name, None) in GATEWAY_ERRORS for name in STATUS_ATTRIBUTES):
            return True
        error = error.__context__
    return False
