"""Which nodes answer ICMP echo requests, at any of their addresses.

The kernel answers them. So neither a busy node nor a dead program looks like a dead node.
"""

import contextlib
import os
import select
import socket
import struct
import time
from collections.abc import Mapping, Sequence

REQUEST, REPLY = 8, 0
SO_SNDBUFFORCE, SO_RCVBUFFORCE = 32, 33
BUFFER = 1 << 14
"""Bytes for each address. Packets to dead neighbours stay in the buffer for seconds, and must not displace others."""


class Pings:
    """Counts rounds instead of seconds, so a pause of this controller silences no node."""

    def __init__(self, addresses: Mapping[str, Sequence[str]]) -> None:
        self.missed = dict.fromkeys(addresses, 0)
        """By node: the rounds since its last answer."""
        self.seen: set[str] = set()
        """The nodes that have ever answered."""
        self._owners = {address: name for name, own in addresses.items() for address in own}

    def answers(self, name: str) -> bool:
        """Whether the node has answered in the last round."""
        return name in self.seen and not self.missed[name]

    def round(self, seconds: float = 1) -> None:
        """Asks all addresses, and listens for so long. A late answer of an earlier round counts too."""
        heard, request = set(), _request(os.getpid() % 0xFFFF)
        with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP) as icmp:
            for option in (SO_SNDBUFFORCE, SO_RCVBUFFORCE):
                with contextlib.suppress(PermissionError):  # in a user namespace
                    icmp.setsockopt(socket.SOL_SOCKET, option, BUFFER * (16 + len(self._owners)))
            for address in self._owners:
                with contextlib.suppress(OSError):
                    icmp.sendto(request, socket.MSG_DONTWAIT, (address, 0))
            end = time.monotonic() + seconds
            while (left := end - time.monotonic()) > 0 and select.select([icmp], [], [], left)[0]:
                packet, (sender, _) = icmp.recvfrom(128)
                if packet[(packet[0] & 15) * 4 :].startswith(bytes([REPLY])) and sender in self._owners:
                    heard.add(self._owners[sender])
        self.missed = {name: 0 if name in heard else count + 1 for name, count in self.missed.items()}
        self.seen |= heard


def _request(identifier: int) -> bytes:
    """RFC 792, without data."""
    return struct.pack("!BBHHH", REQUEST, 0, -((REQUEST << 8) + identifier) % 0xFFFF, identifier, 0)
