"""Lets OpenStack's services leave a broker whose host is off.

After a failed attempt to connect, Kombu calls its client, and only then chooses the next broker. In that call
oslo.messaging raises an exception if a consumer has waited for 5 s, which is also the timeout of an attempt. So a
consumer tries the same broker again and again, until the network reports that its host is unreachable. That takes up to
a minute on the same network, and may never happen behind a router (oslo.messaging 16.1, Kombu 5.5).

oslo.messaging 17.3.2 chooses the next broker itself. With this patch, it would skip every second one.
"""

from __future__ import annotations

from quorate.node.patches.targets import wraps

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from typing import Any


@wraps("kombu.connection", "Connection._ensure_connection(self, errback, ...)", only="2025.1")
def always_switch(connect: Any, self: Any, errback: Any = None, *arguments: Any, **options: Any) -> Any:
    """Chooses the next broker after each failed attempt, whatever the client does."""

    def failed(error: Exception, interval: float) -> None:
        try:
            errback(error, interval)
        except Exception:
            self.maybe_switch_next()
            raise

    return connect(self, errback and failed, *arguments, **options)


if __name__ == "sitecustomize":  # until `apply` has replaced the launcher of an earlier release
    always_switch.install_at_import()
