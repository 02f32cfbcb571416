"""Lets OpenStack's services leave a broker whose host is off. Python loads this file at its start, as `sitecustomize`.

After a failed attempt to connect, Kombu calls its client, and only then chooses the next broker. In that call
oslo.messaging raises an exception if a consumer has waited for 5 s, which is also the timeout of an attempt. So a
consumer tries the same broker again and again, until the network reports that its host is unreachable. That takes up to
a minute on the same network, and may never happen behind a router (oslo.messaging 16.1, Kombu 5.5).

Kombu is changed when a service imports it. An earlier import would come before eventlet has prepared the library.
"""

from __future__ import annotations

import sys
from importlib.machinery import PathFinder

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


class Finder:
    """Finds Kombu's module as usual, and changes it as soon as it is loaded (`sys.meta_path`)."""

    @staticmethod
    def find_spec(name: str, path: Any, target: Any = None) -> Any:
        """None for all other modules."""
        spec: Any = PathFinder.find_spec(name, path, target) if name == MODULE else None
        if spec:
            load = spec.loader.exec_module

            def exec_module(module: Any) -> None:
                load(module)
                always_switch(module.Connection)

            spec.loader.exec_module = exec_module
        return spec


if __name__ == "sitecustomize":
    sys.meta_path.insert(0, Finder)
