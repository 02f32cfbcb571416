"""Asks this host's HAProxy about API servers, and tells it of those that are about to stop.

Request: socket; leaving: servers as ADDRESS:PORT. Answer: the servers that get requests, or null without HAProxy.
"""

import csv
import json
import sys
from collections.abc import Collection

from quorate.node.galera.servers import exchange


def in_use(socket: str, leaving: Collection[str]) -> list[str] | None:
    """The leaving ones get no new request until their next health check. The last server of a backend stays."""
    if rows := _healthy(socket) if leaving else None:
        served = {row["# pxname"] for row in rows if row["addr"] not in leaving}
        for row in rows:
            if row["addr"] in leaving and row["# pxname"] in served:
                exchange(socket, f"set server {row['# pxname']}/{row['svname']} health stopping\n".encode())
    rows = _healthy(socket)
    return None if rows is None else sorted({row["addr"] for row in rows})


def _healthy(socket: str) -> list[dict[str, str]] | None:
    lines = exchange(socket, b"show stat -1 4 -1\n", 1 << 20).decode().splitlines()
    return [row for row in csv.DictReader(lines) if row["status"].startswith("UP")] if lines else None


if __name__ == "__main__":
    print(json.dumps(in_use(**json.load(sys.stdin))))
