"""Finds out the state of Galera's servers, and to which of them HAProxy sends all clients."""

from __future__ import annotations

import contextlib
import json
import re

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from typing import Any

HAPROXY_SOCKET = "/run/haproxy/quorate.sock"
EXCHANGE_TIMEOUT = 2.0
LARGEST_ANSWER = 65536


def galera_state(place: str) -> dict[str, Any]:
    """The state of the Galera server with this address of `galera.state`; empty without an answer."""
    _, _, body = exchange(place, b"GET / HTTP/1.0\r\n\r\n").partition(b"\r\n\r\n")
    return json.loads(body) if body else {}


def routed_to(service: str) -> str:
    """The server to which this host's HAProxy sends all clients of a service; empty if clients get no answer.

    HAProxy chooses it for the first client, so this is one. MariaDB sends the first message.
    """
    if not exchange(service, b"", 1):
        return ""
    table = exchange(HAPROXY_SOCKET, b"show table database\n")
    found = re.search(rb" server_key=(\S+)", table)
    return found[1].decode() if found else ""


def exchange(place: str, request: bytes, most: int = LARGEST_ANSWER) -> bytes:
    """What a program at ADDRESS:PORT or a Unix socket answers to a request, up to a length; empty if it doesn't."""
    import socket  # here, because it takes long to load

    address, _, port = place.rpartition(":")
    answer = b""
    with contextlib.suppress(OSError), socket.socket(socket.AF_INET if port.isdigit() else socket.AF_UNIX) as client:
        client.settimeout(EXCHANGE_TIMEOUT)
        client.connect((address, int(port)) if port.isdigit() else place)
        client.sendall(request)
        while len(answer) < most and (piece := client.recv(most)):
            answer += piece
    return answer
