#!/usr/bin/python3 -IS
"""Answers by HTTP whether this node's MariaDB can execute statements, for HAProxy and for the other nodes.

    galera-state ADDRESS PORT SOCKET NOTE

The status is 200 if the server belongs to Galera's primary component and has all changes, else 503. The body has the
details in JSON. An open port proves less: a server that joins accepts connections and rejects every statement.

Before a planned stop the status is 404 (`agents.galera_server`). HAProxy then keeps the connections, but adds none.

A donor counts as healthy. It helps another node to join, and must not lose its clients for that.

One thread asks the server every `INTERVAL` seconds, over one connection. So many requests cost no more than a few, and
a server that hangs delays no answer. A killed server closes the connection, which shows at once.

A server may leave its cluster and continue to run, for example after an incomplete transfer. Galera connects it again
only when it restarts. So this program ends it, and Pacemaker starts it. Galera also has no time-out for a transfer of
missed changes. So the same happens to a server that makes no progress with them.

It also ends a server that can't regain its majority. After a graceful stop, a member can't rejoin that server,
and waits for its position instead. A server without a majority commits nothing, so its end loses no write.
The same holds for a server whose donors have crashed while it joined. It would ask for its transfer for ever.

While no server runs, the body has what `galera.start` has noted: how recent the node's data is.
"""

import contextlib
import json
import os
import signal
import socket
import sys
import threading
import time

from quorate.node.galera.sql_socket import Connection
from quorate.node.galera.start import ask
from quorate.node.shared.threads import for_ever

TYPE_CHECKING = False  # as in `typing`, without its import
if TYPE_CHECKING:
    from typing import Any

    from quorate.node.galera.start import State


INTERVAL = 0.2
ANSWER_TIMEOUT = 1
"""Seconds for an answer of the server, or longer if Galera waits longer for a member. With less, a busy server would
lose all its connections while it is still in the cluster."""
REQUEST_TIMEOUT = 0.2
"""Seconds in which a client must send its request, because the others wait for so long."""
IP_FREEBIND = 15
"""From <linux/in.h>: the address may come later than this program."""
LEFT_AFTER = 10
"""Seconds without a connection to the cluster after which a server needs a restart."""
STRANDED_AFTER = 10
"""Seconds for which `is_stranded` must hold. In this time, killed members may still restore the majority."""
STALLED_AFTER = 60
"""Seconds without any change of `PROGRESS` after which a joining server needs a restart."""
PROGRESS = ("wsrep_last_committed", "Innodb_buffer_pool_read_requests", "Innodb_data_reads")
"""One change may take hours, such as a new index. But it reads pages or files all the time."""
LEAVING = "/run/quorate-galera-leaving"
"""The resource agent creates this file while it stops the server."""
JOINING, DONOR, SYNCED = "1", "2", "4"
"""Values of `wsrep_local_state`."""
VARIABLES = (
    *("wsrep_cluster_status", "wsrep_cluster_size", "wsrep_connected", "wsrep_evs_state"),
    *("wsrep_local_state", "wsrep_local_state_comment", "wsrep_local_state_uuid", "wsrep_ready"),
    *PROGRESS,
)
QUERY = f"SHOW GLOBAL STATUS WHERE Variable_name IN {VARIABLES}"


class Watch(threading.Thread):
    """The latest state of the server, read in a thread of its own."""

    def __init__(self, path: str, note: str) -> None:
        super().__init__(daemon=True)
        self.path, self.note = path, note
        self.user = os.environ.get("USER", "mysql")
        self.found: dict[str, str] = {}
        self.continues: list[Any] | None = None
        """If this server has begun the cluster: the history and the last change of its data at that time."""

    def run(self) -> None:
        """Reads it for ever."""
        for_ever(self._connect)

    def _connect(self) -> None:
        with contextlib.suppress(OSError), contextlib.closing(Connection(self.path, self.user)) as connection:
            self._follow(connection)
        self.found = {}
        time.sleep(INTERVAL)

    def _follow(self, connection: Connection) -> None:
        """Reads it until the server closes the connection. Raises TimeoutError if it hangs."""
        connection.socket.settimeout(max(ANSWER_TIMEOUT, connection.galera_seconds("gmcast.peer_timeout")))
        in_cluster, self.continues = time.monotonic(), noted(self.note).get("continues")
        advanced = in_cluster
        while not connection.is_closed_within(INTERVAL):
            before, self.found = self.found, connection.pairs(QUERY)
            if not stands_still(before, self.found):
                advanced = time.monotonic()
            elif time.monotonic() - advanced > STALLED_AFTER:
                end(self.note, "makes no progress with its transfer", signal.SIGKILL)
            if not has_left(self.found):
                in_cluster = time.monotonic()
            elif time.monotonic() - in_cluster > LEFT_AFTER:
                end(self.note, how=signal.SIGKILL if self.found.get("wsrep_local_state") == JOINING else signal.SIGTERM)

    def state(self) -> "dict[str, Any]":
        """The state for an answer."""
        found = self.found
        primary = found.get("wsrep_cluster_status") == "Primary" and found.get("wsrep_ready") == "ON"
        state: dict[str, Any] = {
            "healthy": primary and found.get("wsrep_local_state") in (DONOR, SYNCED),
            "primary": primary,
            "state": found.get("wsrep_local_state_comment", ""),
        }
        if not found:
            return state | noted(self.note)
        history = {"history": found.get("wsrep_local_state_uuid", ""), "continues": self.continues}
        return state | history | {"members": int(found["wsrep_cluster_size"])}


def has_left(found: dict[str, str]) -> bool:
    """Whether a server has no connection to its cluster.

    A donor sends too few changes if the members changed during its own transfer. The receiver then closes its group
    communication, but stays "connected" and "Joining" for ever. Only the missing `wsrep_evs_state` tells it from a
    server in a long transfer.
    """
    return found["wsrep_connected"] != "ON" or "wsrep_evs_state" not in found


def stands_still(before: dict[str, str], now: dict[str, str]) -> bool:
    """Whether a server has done nothing between two answers, although it lacks changes."""
    return now.get("wsrep_local_state") == JOINING and all(before.get(name) == now.get(name) for name in PROGRESS)


def noted(path: str) -> "dict[str, Any]":
    """What this node's `galera.start` has noted, if its process or the server after it still runs."""
    try:
        with open(path, encoding="utf-8") as file:
            note: dict[str, Any] = json.load(file)
        os.stat(f"/proc/{note['process']}")
    except (OSError, ValueError):
        return {}
    return note


def needs_others(state: "State") -> bool:
    """Whether a server needs other members: it runs without a majority, or still joins or rejoins them."""
    return state.get("state") == "Initialized" or "rejoins" in state


def is_stranded(others: "list[State]") -> bool:
    """For such a server: whether all others wait too, and one of them can't join it."""
    return any(each.get("waits") for each in others) and all(each.get("waits") or needs_others(each) for each in others)


def end_when_stranded(watch: Watch) -> None:
    """Watches for ever. After the end, all nodes compare their positions."""
    since = time.monotonic()
    while True:
        own = watch.state()
        if not needs_others(own) or not is_stranded([*map(ask, noted(watch.note).get("peers", ()))]):
            since = time.monotonic()
        elif time.monotonic() - since > STRANDED_AFTER:
            with contextlib.suppress(ProcessLookupError):  # during its start, MariaDB may not react to SIGTERM
                end(
                    watch.note,
                    "waits for members that can't join it",
                    signal.SIGTERM if own["state"] else signal.SIGKILL,
                )
            since = time.monotonic()
        time.sleep(1)


def end(note: str, why: str = "has left its Galera cluster", how: int = signal.SIGTERM) -> None:
    """Ends a server that needs a restart."""
    if process := noted(note).get("process"):
        sys.stderr.write(f"MariaDB {why}: ending it, so that Pacemaker starts it again\n")
        os.kill(process, how)


def answer(state: "dict[str, Any]") -> bytes:
    """The whole answer to a request."""
    status = "503 Service Unavailable"
    if state["healthy"]:
        status = "404 Not Found" if os.path.exists(LEAVING) else "200 OK"
    return f"HTTP/1.0 {status}\r\nContent-Type: application/json\r\n\r\n{json.dumps(state)}".encode()


def main(address: str, port: str, path: str, note: str) -> None:
    """Answers for ever. The module `http.server` would need several times the processor time."""
    watch = Watch(path, note)
    watch.start()
    threading.Thread(target=for_ever, args=(lambda: end_when_stranded(watch),), daemon=True).start()
    with socket.socket() as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
        server.bind((address, int(port)))
        server.listen()
        while True:
            client, _ = server.accept()
            client.settimeout(REQUEST_TIMEOUT)
            with client, contextlib.suppress(OSError):
                client.recv(4096)
                client.sendall(answer(watch.state()))
                client.shutdown(socket.SHUT_WR)


if __name__ == "__main__":
    main(*sys.argv[1:])
