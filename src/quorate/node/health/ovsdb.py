"""JSON-RPC to the local sockets of Open vSwitch and OVN (RFC 7047). Their tools would cost a process for each test."""

import contextlib
import json
import socket
from typing import Any

from quorate.node.shared.errors import Failed

TIMEOUT = 4.0
Row = dict[str, Any]


def call(path: str, method: str, *parameters: object) -> Any:
    """The result of a method, or of a command of `ovs-appctl`. Raises OSError and Failed."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(TIMEOUT)
        connection.connect(path)
        connection.sendall(json.dumps({"id": 0, "method": method, "params": parameters}).encode())
        received = bytearray()
        while piece := connection.recv(1 << 20):
            received += piece
            with contextlib.suppress(ValueError):  # messages have no delimiter
                if piece.endswith(b"}"):
                    answer = json.loads(received)
                    if answer.get("error"):
                        raise Failed(str(answer["error"]))
                    return answer["result"]
    raise Failed(f"{path} has closed the connection")


def transact(path: str, database: str, *operations: Row) -> list[list[Row]]:
    """The rows of each operation. Sets are lists, maps are dictionaries, and UUIDs are text."""
    found = call(path, "transact", database, *operations)
    if errors := [each for each in found if each and "error" in each]:
        raise Failed(f"{database}: {errors[0]['error']} {errors[0].get('details', '')}")
    return [[{name: _plain(value) for name, value in row.items()} for row in each.get("rows", ())] for each in found]


def select(table: str, columns: str, *where: list[Any]) -> Row:
    """An operation that reads these columns, and the UUID."""
    return {"op": "select", "table": table, "columns": ["_uuid", *columns.split()], "where": where}


def row(uuid: str) -> list[Any]:
    """The condition for one row."""
    return ["_uuid", "==", ["uuid", uuid]]


def members(value: Any) -> list[Any]:
    """A set with one member arrives as that member."""
    return value if isinstance(value, list) else [value]


def _plain(value: Any) -> Any:
    if not isinstance(value, list):
        return value
    kind, content = value
    return dict(content) if kind == "map" else [*map(_plain, content)] if kind == "set" else content
