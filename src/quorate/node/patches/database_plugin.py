"""Lets OpenStack's services wait for the database while it fails over. Without this, their clients would get errors.

It is a plugin for SQLAlchemy, which the services' units name in the parameters of their connections. Migrations and
other commands don't have it.

A failed attempt to connect can always be repeated, because no statement has been sent. oslo.db tests a connection
before each transaction and replaces it if it is broken. A transaction in progress continues on the new connection
(`transactions`). So a request fails only if that is impossible, or if the outage is longer than `RETRY_FOR`.
"""

from __future__ import annotations

import logging
import time

import pymysql
from sqlalchemy import event

from quorate.node.patches.corrections import transactions

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Callable
    from typing import Any


RETRY_FOR = 30.0
"""Seconds in which attempts are repeated. HAProxy and uWSGI end a request after 60 s."""
INTERVAL = 1.0
"""Seconds from one attempt to the next. Many waiting requests must not take processor time from the failover."""
REJECTED = (1044, 1045, 1049, 1698)
"""Errors of a working server: it doesn't accept the account, or doesn't have the database."""

log = logging.getLogger(__name__)


class Plugin:
    """The plugin of an engine, with the methods of `sqlalchemy.CreateEnginePlugin`."""

    def __init__(self, url: Any, options: dict[str, Any]) -> None:
        """It has no options."""

    def update_url(self, url: Any) -> None:
        """Changes nothing. SQLAlchemy itself removes the plugin's name."""

    def handle_dialect_kwargs(self, dialect: type, options: dict[str, Any]) -> None:
        """Changes nothing."""

    def handle_pool_kwargs(self, pool: type, options: dict[str, Any]) -> None:
        """Adds the wait for the database to that for a free connection: all of them may be waiting."""
        if "timeout" in options:  # the default is long enough
            options["timeout"] += RETRY_FOR

    def engine_created(self, engine: Any) -> None:
        """Replaces the function that connects."""
        transactions.BASE.install()
        event.listen(engine, "do_connect", connect)


def connect(_dialect: Any, _record: Any, arguments: tuple[Any, ...], options: dict[str, Any]) -> Any:
    """A new connection."""
    return transactions.Connection(patiently, *arguments, **options)


def patiently(attempt: Callable[[], None]) -> None:
    """Repeats an attempt to connect. Raises its error if the server rejects the client, or at last after
    `RETRY_FOR`.
    """
    begin = time.monotonic()
    waits = False
    while True:
        due = time.monotonic() + INTERVAL
        try:
            return attempt()
        except pymysql.Error as error:
            if error.args[0] in REJECTED or time.monotonic() > begin + RETRY_FOR:
                raise
            if not waits:
                log.warning("a request waits for the database: %s", error.args[-1])
        waits = True
        time.sleep(max(0, due - time.monotonic()))
