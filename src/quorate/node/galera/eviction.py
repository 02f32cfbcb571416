#!/usr/bin/python3 -IS
"""Lets Galera and HAProxy give up a member sooner when there is evidence of its failure.

    galera-eviction SOCKET NOTE ENDED LOST

Galera commits nothing while a member is silent, and evicts it after a time-out. A short time-out also evicts healthy
members, because TCP stalls for a second when it loses a few packets. So the time-out is long, and this program shortens
it for a moment, in two cases:

- The process of a server has ended. Its node tells the others. The time-out is then ENDED seconds.
- Corosync has lost a member's node on all rings, so that Pacemaker will fence it. The time-out is then LOST seconds.
  HAProxy marks those servers as down whose last checks have failed.

Invariant: this program decides nothing. Galera still evicts only a silent member, and only a majority continues. So
wrong evidence loses no write, and without this program a failover only takes longer. `evs.evict` would be faster, but
it bans a member until all others have lifted the ban.

An arbitrator's time-out can't change while it runs. So it delays the eviction of a server for the whole time-out.
"""

import contextlib
import json
import os
import re
import select
import sys
import threading
import time

from quorate.node.galera import process_group, sql_socket
from quorate.node.galera import servers as galera_servers

GROUP = "quorate-galera"
MEMBERS = "3"
"""The size of a whole cluster. A smaller one has evicted the member, or has no majority without it."""
INTERVAL, SHORT_INTERVAL = 1.0, 0.05
MARGIN = 0.5
"""Seconds in which the members agree on an eviction."""
NO_SERVER = (FileNotFoundError, ConnectionRefusedError)
FAILED_CHECKS = 3
"""A lost packet fails only one check."""
FAILING = re.compile(r"^database,([^,]+),(?:[^,]*,){15}UP (\d+)/(\d+),", re.MULTILINE)
"""A server in HAProxy's `show stat` that is down after so many further failed checks, of so many in all."""


class Timeout:
    """The time for which this node's server waits for a silent member."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.may_be_short = True
        """An earlier process may have ended before it has restored the time-out."""

    def shorten(self, seconds: float) -> None:
        """Shortens it until a member is evicted, or that is overdue."""
        try:
            with contextlib.suppress(*NO_SERVER), self._connection() as server:
                if seconds < server.galera_seconds("gmcast.peer_timeout") and _is_whole(server):
                    self.may_be_short, deadline = True, time.monotonic() + seconds + MARGIN
                    _set(server, seconds)
                    while _is_whole(server) and time.monotonic() < deadline:
                        time.sleep(SHORT_INTERVAL)
                    _log(f"Galera's time-out was {seconds:g} s for a moment")
        except OSError as error:
            _log(f"can't shorten Galera's time-out, so this failover may take longer: {error}")
        self.restore()

    def restore(self) -> None:
        """Sets the configured value again, which `gmcast.peer_timeout` always has."""
        if not self.may_be_short:
            return
        try:
            with contextlib.suppress(*NO_SERVER), self._connection() as server:
                usual = server.galera_seconds("gmcast.peer_timeout")
                if server.galera_seconds("evs.suspect_timeout") < usual:
                    _set(server, usual)
            self.may_be_short = False
        except OSError as error:
            _log(f"can't restore Galera's time-out, and will try again: {error}")

    def _connection(self) -> "contextlib.closing[sql_socket.Connection]":
        return contextlib.closing(sql_socket.Connection(self.path, "root"))


def _is_whole(server: "sql_socket.Connection") -> bool:
    return server.pairs("SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'").get("wsrep_cluster_size") == MEMBERS


def _set(server: "sql_socket.Connection", seconds: float) -> None:
    try:
        server.execute(f"SET GLOBAL wsrep_provider_evs_suspect_timeout = {seconds:g}")
    except ConnectionError:  # MariaDB accepts the first statement with its plugin `wsrep-provider`, else this one
        server.execute(f"SET GLOBAL wsrep_provider_options = 'evs.suspect_timeout=PT{seconds:g}S'")


def mark_failing_servers() -> None:
    """Marks them as down in this node's HAProxy. Its checks mark them as up again."""
    statistics = galera_servers.exchange(galera_servers.HAPROXY_SOCKET, b"show stat database 4 -1\n").decode()
    for name, left, checks in FAILING.findall(statistics):
        if int(checks) - int(left) >= FAILED_CHECKS:
            galera_servers.exchange(galera_servers.HAPROXY_SOCKET, f"set server database/{name} health down\n".encode())
            _log(f"marked {name} as down in HAProxy")


def server_process(note: str) -> "int | None":
    """A descriptor that is readable when the process of this node's server has ended; None if none runs."""
    try:
        with open(note, encoding="utf-8") as file:
            descriptor = os.pidfd_open(json.load(file)["process"])
    except (OSError, ValueError):
        return None
    if select.select([descriptor], [], [], 0)[0]:
        os.close(descriptor)
        return None
    return descriptor


def follow(group: "process_group.Group", timeout: Timeout, note: str, ended: float, lost: float) -> None:
    """Reports the end of this node's server, and acts on evidence. Raises ConnectionError when Corosync stops."""
    process = None
    try:
        while True:
            timeout.restore()
            process = process or server_process(note)
            watched = [group.fileno(), *([process] if process else [])]
            if process in select.select(watched, [], [], INTERVAL)[0]:
                group.send(b"ended")
                os.close(process)
                process = None
            events = group.events()
            if process_group.Event.NODE_LOST in events:
                threading.Thread(target=mark_failing_servers).start()
                timeout.shorten(lost)
            elif events:
                timeout.shorten(ended)
    finally:
        if process:
            os.close(process)


def _log(message: str) -> None:
    sys.stderr.write(f"{message}\n")


def main(path: str, note: str, ended: str, lost: str) -> None:
    """Works whenever Corosync runs."""
    timeout = Timeout(path)
    while True:
        timeout.restore()
        with contextlib.suppress(ConnectionError), contextlib.closing(process_group.Group(GROUP)) as group:
            _log("connected to Corosync")
            follow(group, timeout, note, float(ended), float(lost))
        time.sleep(INTERVAL)


if __name__ == "__main__":
    main(*sys.argv[1:])
