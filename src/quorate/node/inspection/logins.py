"""Tests accounts at the services of this node: JSON request on stdin, JSON answer on stdout. It changes nothing.

Identity and RabbitMQ store only a hash of each password, so only a log-in shows whether a password is right. It costs
Identity a quarter of a second of processor time, so each account is tested on a different host. This program is
separate from `host`, and the only one that gets passwords for it. A service that doesn't answer proves nothing.

Another user's program may listen at the port of a service that is down. It gets no password (`owner`). Nor does a
service without TLS, as Identity of an earlier release until its restart.

Request: a list of accounts, each with service ("identity" or "messaging"), name, password and domain
(the name in Identity; empty: the default domain).
Answer: a list in the same order. true: accepted; false: rejected; null: no result; a text: the user whose program has
the port.
"""

from __future__ import annotations

import json
import struct
import sys

from quorate.node.shared import owner
from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Mapping
    from typing import Any


TIMEOUT = 5.0  # a service that is still starting may accept the connection and send no answer
UNAUTHORIZED = 401

HEADER = b"AMQP\0\0\x09\x01"
START, START_OK, TUNE, CLOSE = (10, 10), (10, 11), (10, 30), (10, 50)
"""Classes and methods (AMQP 0-9-1, 1.4)."""
ACCESS_REFUSED = 403


def main() -> None:
    """Reads the request and tests one account after the other. A service without a result isn't tried again."""
    answers: list[bool | str | None] = []
    silent: set[str] = set()
    for account in json.load(sys.stdin):
        answers.append(None if account["service"] in silent else accepts(account))
        if answers[-1] is None:
            silent.add(account["service"])
    print(json.dumps(answers))


def accepts(account: Mapping[str, Any]) -> bool | str | None:
    """Whether the service accepts the password; None without a clear answer; or the user who has its port."""
    log_in = {"identity": identity, "messaging": messaging}[account["service"]]
    try:
        return log_in(account)
    except owner.Stranger as stranger:
        return str(stranger)
    except (Failed, OSError, ValueError, struct.error):
        return None


def identity(account: Mapping[str, Any]) -> bool | None:
    """Requests a token without a scope, which needs no role."""
    from quorate.node.shared import cloud  # here, because `http.client` takes longer to load than the rest

    try:
        cloud.LocalIdentity(0, TIMEOUT).log_in(account["password"], account["name"], "", account.get("domain", ""))
    except cloud.Rejected as error:
        return False if error.status == UNAUTHORIZED else None
    return True


def messaging(account: Mapping[str, Any]) -> bool | None:
    """Opens a connection up to the log-in. The broker answers with its limits, or with status 403."""
    # Without this capability the broker closes the connection without a reason.
    capability = text("authentication_failure_close", 1) + b"t\x01"
    capabilities = text("capabilities", 1) + b"F" + struct.pack(">L", len(capability)) + capability
    properties = struct.pack(">L", len(capabilities)) + capabilities
    log_in = properties + text("PLAIN", 1) + text(f"\0{account['name']}\0{account['password']}", 4) + text("en_US", 1)
    with owner.MESSAGING.connect(TIMEOUT) as connection, connection.makefile("rb") as answer:
        connection.sendall(HEADER)
        if method(frame(answer))[0] != START:
            return None
        payload = struct.pack(">HH", *START_OK) + log_in
        connection.sendall(struct.pack(">BHL", 1, 0, len(payload)) + payload + b"\xce")
        received, arguments = method(frame(answer))
    if received == TUNE:
        return True
    rejected = received == CLOSE and struct.unpack_from(">H", arguments)[0] == ACCESS_REFUSED
    return False if rejected else None


def frame(stream: Any) -> bytes:
    """The payload of the next frame (AMQP 0-9-1, 4.2.3)."""
    _, _, size = struct.unpack(">BHL", stream.read(7))
    return bytes(stream.read(size + 1)[:-1])


def method(payload: bytes) -> tuple[tuple[int, int], bytes]:
    """The class and the number of a method, and its arguments."""
    class_, number = struct.unpack_from(">HH", payload)
    return (class_, number), payload[4:]


def text(value: str, width: int) -> bytes:
    """A string, preceded by its length in `width` bytes."""
    content = value.encode()
    return len(content).to_bytes(width, "big") + content


if __name__ == "__main__":
    main()
