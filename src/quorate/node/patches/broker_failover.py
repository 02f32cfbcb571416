"""Lets OpenStack's services leave a broker whose host is off.

After a failed attempt to connect, Kombu calls its client, and only then chooses the next broker. In that call
oslo.messaging raises an exception if a consumer has waited for 5 s, which is also the timeout of an attempt. So a
consumer tries the same broker again and again, until the network reports that its host is unreachable. That takes up to
a minute on the same network, and may never happen behind a router (oslo.messaging 16.1, Kombu 5.5).

Kombu is changed when a service imports it. An earlier import would come before eventlet has prepared the library.
"""

from __future__ import annotations

from quorate.node.patches.import_hook import after_import

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from typing import Any

MODULE = "kombu.connection"


def always_switch(connection: Any) -> None:
    """Makes Kombu's class choose the next broker after each failed attempt, whatever the client does."""
    connect = connection._ensure_connection

    def ensure_connection(self: Any, errback: Any = None, *arguments: Any, **options: Any) -> Any:
        def failed(error: Exception, interval: float) -> None:
            try:
                errback(error, interval)
            except Exception:
                self.maybe_switch_next()
                raise

        return connect(self, errback and failed, *arguments, **options)

    connection._ensure_connection = ensure_connection


def install() -> None:
    """Call this before Kombu is imported."""
    after_import(MODULE, lambda module: always_switch(module.Connection))


if __name__ == "sitecustomize":  # until `apply` has replaced the launcher of an earlier release
    install()
