"""The address probe: is a virtual address reachable, and which hosts have it?

Each operation opens a TCP connection to the address and closes it, and sends an ARP request for the address. It writes
no data, so there is nothing to read back, and a failed connection counts as refused.

The ARP replies go to a file beside the record (format: `drill.clients.holders`). ARP requests need root, for a raw
socket, and an interface on the address's network. Otherwise the file has the reason why there are none.
"""

import asyncio
import contextlib
import fcntl
import os
import socket
import struct
from dataclasses import dataclass
from ipaddress import IPv4Address
from pathlib import Path

from quorate.drill.clients import holders, load
from quorate.drill.clients.holders import Answer
from quorate.drill.clients.load import Operation
from quorate.drill.clients.probe import Probe
from quorate.drill.clients.record import Outcome, Write

ROUTES = Path("/proc/self/net/route")
"""The routes of this process's network namespace; proc(5)."""
ETH_P_ARP, ETH_P_IP = 0x0806, 0x0800
REQUEST, REPLY = 1, 2
"""The operations of RFC 826."""
SIOCGIFHWADDR = 0x8927
"""netdevice(7)."""
SO_TIMESTAMP = 29
"""socket(7): the kernel's time stamp of a frame. It doesn't depend on when this process reads the frame."""
BROADCAST = b"\xff" * 6
ARP = struct.Struct("!6s6sHHHBBH6s4s6s4s")
"""An Ethernet header and an ARP packet for IPv4."""
TIMEVAL = struct.Struct("ll")


@dataclass(frozen=True, kw_only=True)
class Config(load.Config):
    """The configuration of the process."""

    host: str
    """The address."""
    port: int
    heard: str
    """The path of the file for ARP replies."""
    timeout: float = 1.0
    """Seconds for a connection: enough for one SYN packet, as TCP sends the second after 1 s."""


def request(mac: bytes, own: bytes, address: bytes) -> bytes:
    """An ARP request for an address."""
    return ARP.pack(BROADCAST, mac, ETH_P_ARP, 1, ETH_P_IP, 6, 4, REQUEST, mac, own, bytes(6), address)


def replying_host(frame: bytes, mac: bytes, address: bytes) -> str:
    """The MAC address of the host that has the address, if the frame is a reply to this host; else an empty string.

    Announcements to all hosts don't count: they follow a move, and don't show which host would reply.
    """
    if len(frame) < ARP.size:
        return ""
    to, _, kind, _, _, _, _, operation, sender, sender_address, *_ = ARP.unpack_from(frame)
    if (to, kind, operation, sender_address) != (mac, ETH_P_ARP, REPLY, address):
        return ""
    return ":".join(f"{byte:02x}" for byte in sender)


def interface_to(address: IPv4Address, routes: str) -> str | None:
    """The interface on the address's network, by the kernel's routes; None if the address is behind a gateway."""
    best: tuple[int, str] | None = None
    for words in map(str.split, routes.splitlines()[1:]):
        name, destination, gateway, _, _, _, _, mask = words[:8]
        network, bits = (int.from_bytes(bytes.fromhex(word)[::-1], "big") for word in (destination, mask))
        if int(address) & bits == network and (best is None or bits >= best[0]):
            best = bits, "" if int(gateway, 16) else name
    return best[1] or None if best else None


class ArpSocket:
    """A raw socket that sends ARP requests and records the replies."""

    def __init__(self, interface: str, address: IPv4Address, file: int) -> None:
        self._file, self._address = file, address.packed
        self._socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP))
        self._socket.bind((interface, ETH_P_ARP))
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
        hardware = fcntl.ioctl(self._socket, SIOCGIFHWADDR, struct.pack("256s", interface.encode()))
        self._mac = hardware[18:24]
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as route:  # finds this host's own address on that route
            route.connect((str(address), 9))
            self._own = socket.inet_aton(route.getsockname()[0])
        asyncio.get_running_loop().add_reader(self._socket, self._receive)

    def send_request(self) -> None:
        """Sends one request. An error means that the network is down, so there is no reply."""
        with contextlib.suppress(OSError):
            self._socket.send(request(self._mac, self._own, self._address))

    def close(self) -> None:
        """Closes the socket."""
        asyncio.get_running_loop().remove_reader(self._socket)
        self._socket.close()

    def _receive(self) -> None:
        frame, ancillary, _, _ = self._socket.recvmsg(2048, socket.CMSG_SPACE(TIMEVAL.size))
        if mac := replying_host(frame, self._mac, self._address):
            seconds, microseconds = TIMEVAL.unpack(ancillary[0][2])
            os.write(self._file, holders.line(Answer(seconds + microseconds / 1e6, mac)).encode())


class Client:
    """The client in the probe's process."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._arp: ArpSocket | None = None
        self._file = os.open(config.heard, os.O_CREAT | os.O_EXCL | os.O_WRONLY | os.O_APPEND, 0o600)

    async def open(self) -> None:
        """Opens the raw socket, if possible."""
        address = IPv4Address(self._config.host)
        interface = interface_to(address, ROUTES.read_text())  # noqa: ASYNC240  before the first operation
        if interface is None:
            first = holders.head(unasked="this machine has no interface on its network")
        else:
            try:
                self._arp = ArpSocket(interface, address, self._file)
                first = holders.head(address=self._config.host, interface=interface)
            except OSError as error:
                first = holders.head(unasked=f"no raw socket: {error.strerror}")
        os.write(self._file, first.encode())

    async def perform(self, operation: Operation) -> Write:
        """Sends an ARP request, and opens a connection."""
        if self._arp:
            self._arp.send_request()
        try:
            async with asyncio.timeout(self._config.timeout):
                operation.mark_sent()
                _, writer = await asyncio.open_connection(self._config.host, self._config.port)
        except TimeoutError:
            return operation.finish(Outcome.REFUSED, "no answer in time")
        except OSError as error:
            return operation.finish(Outcome.REFUSED, os.strerror(error.errno) if error.errno else repr(error))
        write = operation.finish(Outcome.ACKNOWLEDGED)
        writer.close()
        return write

    async def close(self) -> None:
        """Closes socket and file."""
        if self._arp:
            self._arp.close()
        os.close(self._file)


class Address(Probe):
    """The drill's part. It has neither an account nor test data."""

    module, what, rate, rate_alone, writes = __name__, "connections", 4.0, 4.0, False

    @property
    def heard(self) -> Path:
        """The file for ARP replies."""
        return self._context.record.with_suffix(".arp")

    def config(self, rate: float) -> Config:
        """See `Probe`."""
        service = self._context.service
        return Config(
            host=str(service.address),
            port=service.port,
            heard=str(self.heard),
            output=str(self._context.record),
            rate=rate,
        )


if __name__ == "__main__":
    load.main("address", Client, Config)
