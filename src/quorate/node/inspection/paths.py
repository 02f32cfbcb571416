"""Tests a host's networks: JSON request on stdin, a JSON list of problems on stdout, each a sentence.

Request:
    networks: each with its name, its mtu, and the addresses of peers by their names
    names: the address of each DNS name that services need

A peer that doesn't answer a small ping is down, or has a firewall. That says nothing about the MTU, and is no problem.
"""

import errno
import json
import os
import select
import socket
import struct
import sys
import time
from collections.abc import Iterable, Iterator

IP_MTU_DISCOVER, PROBE = 10, 3
"""Forbids fragments, and ignores what the kernel remembers about the path (ip(7))."""
HEADERS = 28
"""Bytes of IP and ICMP."""
SMALL = 100
ROUNDS, ROUND_TIMEOUT = 4, 0.5


def echo(identifier: int, size: int) -> bytes:
    """The ICMP request for an IP packet of this size. Its zeros don't count in the checksum."""
    return struct.pack("!BBHHH", 8, 0, 0xFFFF - 0x800 - identifier, identifier, 0) + bytes(size - HEADERS)


def silent(addresses: Iterable[str], size: int) -> set[str]:
    """The addresses that answer no ping of this size. Raises OSError if it is too large for the interface."""
    left, identifier = set(addresses), os.getpid() % 0x8000
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP) as icmp:
        icmp.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, PROBE)

        def receive(seconds: float) -> None:
            end = time.monotonic() + seconds
            while left and (rest := end - time.monotonic()) > 0 and select.select([icmp], [], [], rest)[0]:
                packet, (sender, _) = icmp.recvfrom(1 << 16)
                if len(packet) == size and struct.unpack_from("!B3xH", packet, 20) == (0, identifier):
                    left.discard(sender)

        for _ in range(ROUNDS):
            for address in sorted(left):
                try:
                    icmp.sendto(echo(identifier, size), (address, 0))
                except OSError as error:
                    if error.errno == errno.EMSGSIZE:
                        raise
                receive(0.002)  # the socket has room for only a few large answers
            receive(ROUND_TIMEOUT)
    return left


def of_network(name: str, mtu: int, peers: dict[str, str]) -> Iterator[str]:
    """The problem of a network that doesn't carry packets of its MTU."""
    try:
        lost = silent(peers.values(), mtu)
        lost = silent(lost - silent(lost, SMALL), mtu)  # again: a peer may just have started
    except OSError as error:
        if error.errno != errno.EMSGSIZE:
            raise
        yield f"its interface to {name} has a smaller MTU than {mtu}. Raise it, or correct `mtu` in the cluster file"
        return
    if hosts := ", ".join(host for host, address in peers.items() if address in lost):
        yield (
            f"packets of {mtu} bytes don't reach {hosts} on {name}, but small ones do. Raise the MTU there and on the "
            "switches and routers between, or correct `mtu` in the cluster file"
        )


def of_name(name: str, address: str) -> Iterator[str]:
    """The problem of a name that doesn't lead to its address."""
    try:
        found = " and ".join(sorted({*socket.gethostbyname_ex(name)[2]}))
    except OSError:
        found = "no address"
    if found != address:
        yield f"{name} resolves to {found}, not to {address}. Add the line `{address} {name}` to /etc/hosts"


def main() -> None:
    """Reads the request, and prints the answer."""
    request = json.load(sys.stdin)
    problems = [each for network in request["networks"] for each in of_network(**network)]
    print(json.dumps([*problems, *(each for pair in request["names"].items() for each in of_name(*pair))]))


if __name__ == "__main__":
    main()
