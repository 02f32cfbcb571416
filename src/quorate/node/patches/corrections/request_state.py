"""Gives each of Keystone's threads its own state of a request. Its middleware is written for one thread."""

from contextvars import ContextVar

from quorate.node.patches.targets import adds

_own: ContextVar[object] = ContextVar("own", default=None)


def _set(_middleware: object, value: object) -> None:
    _own.set(value)


per_thread = adds(
    "keystone.server.flask.request_processing.middleware.auth_context",
    "AuthContextMiddleware",
    token=property(lambda _middleware: _own.get(), _set),
)
