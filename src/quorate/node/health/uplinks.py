"""A host's interface to a provider network: its carrier, and which upstream routers answer there.

The host has no address on that network. So it sends ARP probes (RFC 5227), which need none and change no ARP cache.
Open vSwitch takes all frames of the interface. Only a socket for all protocols gets them earlier, as tcpdump does.
"""

import contextlib
import ctypes
import select
import socket
import struct
import time
from collections.abc import Callable, Collection
from typing import Any

from quorate.node.inspection.files import read

ALL, ARP, IP, VLAN = 0x0003, 0x0806, 0x0800, 0x8100
SO_ATTACH_FILTER = 26
ONLY_REPLIES = ((0x28, 0, 0, 12), (0x15, 0, 3, ARP), (0x28, 0, 0, 20), (0x15, 0, 1, 2), (6, 0, 0, 64), (6, 0, 0, 0))
"""`tcpdump -dd 'arp[6:2] = 2'`. The kernel has removed the VLAN tag before."""
SHORTEST_FRAME = 60


class Uplink:
    """`routers` gives the routers to test, each as `ADDRESS` or `ADDRESS in VLAN ID`."""

    def __init__(self, interface: str, routers: Callable[[], Collection[str]]) -> None:
        self._interface, self._routers = interface, routers
        self._streaks: dict[str, int] = {}
        self._seen: set[str] = set()

    @property
    def has_carrier(self) -> bool:
        """False also if the interface is down or missing."""
        return read(f"/sys/class/net/{self._interface}/carrier").strip() == "1"

    def result(self) -> dict[str, Any]:
        """`routers` has the rounds for which each has answered; negative, those for which it hasn't."""
        return {"nic": self._interface, "carrier": self.has_carrier, "routers": self._streaks, "seen": [*self._seen]}

    def round(self, seconds: float = 1) -> None:
        """Asks each router, and listens for so long."""
        routers, end, answered = self._routers(), time.monotonic() + seconds, set()
        if routers:
            with contextlib.suppress(OSError):
                answered = self._ask(routers, end)
        time.sleep(max(0, end - time.monotonic()))
        heard = {each for each in routers if each.split()[0] in answered}
        before = {each: self._streaks.get(each, 0) for each in routers}
        self._streaks = {each: max(old, 0) + 1 if each in heard else min(old, 0) - 1 for each, old in before.items()}
        self._seen = (self._seen | heard) & {*routers}

    def _ask(self, routers: Collection[str], end: float) -> set[str]:
        answered = set()
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0) as wire:
            program = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *each) for each in ONLY_REPLIES))
            attached = struct.pack("HP", len(ONLY_REPLIES), ctypes.addressof(program))
            wire.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, attached)
            wire.bind((self._interface, ALL))
            own = wire.getsockname()[4]
            for router in routers:
                wire.send(_probe(own, router), socket.MSG_DONTWAIT)
            while select.select([wire], [], [], max(0, end - time.monotonic()))[0] and time.monotonic() < end + 1:
                frame, (_, _, kind, *_) = wire.recvfrom(64)
                if kind != socket.PACKET_OUTGOING and frame[32:38] == own:
                    answered.add(socket.inet_ntoa(frame[28:32]))
        return answered


def _probe(own: bytes, router: str) -> bytes:
    address, _, vlan = router.partition(" in VLAN ")
    tag = struct.pack("!HH", VLAN, int(vlan)) if vlan else b""
    request = struct.pack("!HHHBBH6s10x4s", ARP, 1, IP, 6, 4, 1, own, socket.inet_aton(address))
    return (b"\xff" * 6 + own + tag + request).ljust(SHORTEST_FRAME + len(tag), b"\0")
