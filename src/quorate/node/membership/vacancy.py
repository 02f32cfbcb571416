#!/usr/bin/python3 -IS
"""Waits until no other host has an address: `await-vacancy INTERFACE ADDRESS`. `daemon` has the reason.

It sends ARP probes (RFC 5227), which change no host's cache. After `LIMIT` it gives up: a foreign host with the address
must not keep the cluster from announcing it.
"""

import _socket  # only the C module: clients wait while this program loads
import select
import sys
import time

NOT_BEFORE = "/run/quorate-membership/not-before"
"""The file with the monotonic time by which a node without quorum has given up its addresses."""
PROBES = 3
INTERVAL, LIMIT = 0.03, 15
"""Seconds. The start of an address may take 20."""
ARP, REQUEST = 0x0806, bytes.fromhex("0001 0800 06 04 0001")


def await_vacancy(interface: str, address: str, not_before: float, limit: float = LIMIT) -> bool:
    """Whether the address is vacant within the limit."""
    wanted, link = _socket.inet_aton(address), _socket.socket(_socket.AF_PACKET, _socket.SOCK_DGRAM)
    try:
        link.bind((interface, ARP))
        probe = REQUEST + link.getsockname()[4] + bytes(10) + wanted
        end, unanswered = time.monotonic() + limit, 0
        while unanswered < PROBES or time.monotonic() < not_before:
            if time.monotonic() > end:
                return False
            link.sendto(probe, (interface, ARP, 0, 0, b"\xff" * 6))
            unanswered += 1
            time.sleep(INTERVAL)
            while select.select([link], [], [], 0)[0]:
                if link.recv(28)[14:18] == wanted:
                    unanswered = 0
        return True
    finally:
        link.close()


def main(interface: str, address: str) -> None:
    """Ends with an error if the address isn't vacant."""
    try:
        with open(NOT_BEFORE, "rb") as file:
            not_before = float(file.read())
    except (OSError, ValueError):
        not_before = 0
    if not await_vacancy(interface, address, not_before):
        sys.exit(f"another host may still have {address} after {LIMIT} s; taking it anyway")


if __name__ == "__main__":
    main(*sys.argv[1:])
