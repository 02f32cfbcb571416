"""Searches all packets that a node sends and receives for texts. Runs on nodes, with the standard library alone.

The first line of stdin has the texts as JSON, by name. The search ends with stdin, and the answer is a line of JSON.

The kernel collects packets in blocks of shared memory (packet_mmap), and whole blocks are searched. A system call for
each packet would take so much of a lab node's processor time that its services fail.
"""

import json
import mmap
import select
import socket
import struct
import sys

SOL_PACKET, PACKET_RX_RING, PACKET_STATISTICS, PACKET_VERSION, TPACKET_V3 = 263, 5, 6, 10, 2
BLOCK, BLOCKS, RETIRE = 1 << 18, 192, 500
"""Bytes of a block, their number, and the milliseconds after which a block is handed over that isn't full.
A busy node may leave this program without a processor for many seconds."""
STATUS, OF_KERNEL, OF_PROGRAM = 8, 0, 1
"""Where a block has its status, and the values of it."""
ADDRESS, HEADER = 48, 68
"""In a packet's record: the place of the link-layer address, and the end of it."""


def main() -> None:
    """Searches until the input ends."""
    texts = {name: text.encode() for name, text in json.loads(sys.stdin.readline()).items()}
    packets = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))  # ETH_P_ALL
    packets.setsockopt(SOL_PACKET, PACKET_VERSION, TPACKET_V3)
    packets.setsockopt(
        SOL_PACKET, PACKET_RX_RING, struct.pack("7I", BLOCK, BLOCKS, 2048, BLOCK * BLOCKS // 2048, RETIRE, 0, 0)
    )
    ring = mmap.mmap(packets.fileno(), BLOCK * BLOCKS)
    print("listening", flush=True)
    found: set[str] = set()
    count = at = 0
    while True:
        start = at * BLOCK
        (status,) = struct.unpack_from("I", ring, start + STATUS)
        if status & OF_PROGRAM:
            number, first, length = struct.unpack_from("3I", ring, start + STATUS + 4)
            count += number
            for name, text in texts.items():
                if ring.find(text, start, start + length) >= 0:
                    found |= {f"{name} {place}" for place in places(ring, start + first, number, text)}
            struct.pack_into("I", ring, start + STATUS, OF_KERNEL)
            at = (at + 1) % BLOCKS
        elif sys.stdin in select.select([packets, sys.stdin], [], [])[0]:
            break
    dropped = struct.unpack("3I", packets.getsockopt(SOL_PACKET, PACKET_STATISTICS, 12))[1]
    print(json.dumps({"found": sorted(found), "count": count, "lost": dropped}))


def places(ring: mmap.mmap, start: int, number: int, text: bytes) -> list[str]:
    """The interfaces and ports of the packets in a block that have a text."""
    found = []
    for _ in range(number):
        following, _, _, size = struct.unpack_from("4I", ring, start)
        (network,) = struct.unpack_from("H", ring, start + 26)
        packet = ring[start + network : start + network + size]
        if text in packet:
            (interface,) = struct.unpack_from("i", ring, start + ADDRESS + 4)
            ports = struct.unpack_from("!2H", packet, (packet[0] & 15) * 4)
            found.append(f"on {socket.if_indextoname(interface)}, port {ports[0]} -> {ports[1]}")
        start += following
    return found


if __name__ == "__main__":
    main()
