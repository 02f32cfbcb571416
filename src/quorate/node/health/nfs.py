"""Lists the folder of an NFS export and reads its free space, in one request of NFS 4.0 (RFC 7530).

It uses no mount. A test that hangs in a `hard` mount would keep it busy, and compute nodes mount an export only while
they have a volume there. A server without version 4.0, or with Kerberos only, just proves that it answers.
"""

import contextlib
import socket
import struct
from collections.abc import Mapping
from typing import Any

from quorate.node.health.checks import LIMIT
from quorate.node.shared.errors import Failed

GETATTR, LOOKUP, PUTROOTFH, READDIR = 9, 15, 24, 26
SPACE = 0b111 << 10
"""In the second word of attributes: the available, free and total bytes."""
NOT_FOR_US = (13, 10016, 10021)
"""The statuses ACCESS (root is squashed), WRONGSEC and MINOR_VERS_MISMATCH."""
ERRORS = {1: "it refuses this host", 2: "it has no such export for this host", 5: "I/O error", 70: "stale export"}
LAST_FRAGMENT = 1 << 31
PORTS = range(700, 800)
"""By default, servers accept only ports below 1024."""


def read(store: Mapping[str, Any]) -> dict[str, int] | None:
    """The `used` and `available` bytes, if the server tells them."""
    names = [each.encode() for each in store["path"].split("/") if each]
    operations = [
        _words(PUTROOTFH),
        *(_words(LOOKUP, len(each)) + each + bytes(-len(each) % 4) for each in names),
        _words(GETATTR, 2, 0, SPACE),
        _words(READDIR, 0, 0, 0, 0, 1024, 1024, 0),
    ]
    # RFC 5531: a call of COMPOUND, as root with AUTH_SYS.
    call = _words(1, 0, 2, 100003, 4, 1, 1, 20, 0, 0, 0, 0, 0, 0, 0)
    answer = _exchange(store, call + _words(0, 0, len(operations)) + b"".join(operations))
    if any(answer[8:24]):  # the call is denied
        return None
    status, _, count = struct.unpack_from("!III", answer, 24)
    if status and status not in NOT_FOR_US:
        raise Failed(ERRORS.get(status, f"NFS status {status}"))
    if count < len(operations):
        return None
    attributes = 36 + 8 * (len(names) + 2)
    length, _, given = struct.unpack_from("!III", answer, attributes)
    if length < 2 or given != SPACE:
        return None
    available, free, total = struct.unpack_from("!QQQ", answer, attributes + 4 * length + 8)
    return {"used": total - free, "available": available}


def _exchange(store: Mapping[str, Any], request: bytes) -> bytes:
    """A failed lookup of the server's name is no lost path: existing mounts don't need it."""
    family, *_, address = socket.getaddrinfo(store["server"], store["port"], type=socket.SOCK_STREAM)[0]
    with socket.socket(family) as connection:
        connection.settimeout(LIMIT)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # frees the port at once
        for port in PORTS:
            with contextlib.suppress(OSError):
                connection.bind(("", port))
                break
        try:
            connection.connect(address)
        except ConnectionRefusedError:
            raise
        except OSError as error:
            raise TimeoutError(error.strerror or str(error)) from None
        connection.sendall(_words(LAST_FRAGMENT | len(request)) + request)
        with connection.makefile("rb") as stream:
            if answer := stream.read(int.from_bytes(stream.read(4)) & 0xFFFF):
                return answer
    raise Failed("the server has closed the connection")


def _words(*numbers: int) -> bytes:
    return struct.pack(f"!{len(numbers)}I", *numbers)
