#!/usr/bin/python3 -IS
"""Before planned work moves the API address: lets the requests at it end, and makes new clients wait.

    drain-address SOCKET ADDRESS NODE-ADDRESS,... FILE [undo]

A connection can't move with its address. So three steps end all of them. Each waits for the connections that exist
at its beginning, up to a limit. Those that outlast it, such as long transfers and consoles, are cut off with the move.

1. HAProxy closes each connection after its next response, and announces that there (`Connection: close`). Idle ones
   reach their time-out. No client waits.
2. New connections from outside get no answer. A client repeats its first packet every few seconds, and so reaches the
   next node. The nodes can still connect, because a running request may need another service.
3. The same applies to the nodes.

FILE exists until `undo` has reverted all of this. The agent calls that when the address is gone, and before a start.
"""

import contextlib
import os
import socket
import subprocess
import sys

from quorate.node.shared.waiting import polls

TYPE_CHECKING = False  # as in `typing`, without its import
if TYPE_CHECKING:
    from collections.abc import Sequence

NFT, TC, SS = "/usr/sbin/nft", "/usr/sbin/tc", "/usr/bin/ss"
IDLE_LIMIT, CLIENTS_LIMIT, NODES_LIMIT = 12.0, 5.0, 2.0
"""Seconds for each step. The first exceeds HAProxy's `timeout http-keep-alive`."""
TABLE = "inet quorate-drain"
FILTER = "block 47 protocol ip pref"
"""Where `firewall` has its filters if the kernel lacks nftables for IP. Those of a lower `pref` come first."""
SYN = "flower ip_proto tcp dst_ip {} tcp_flags 0x2/0x12"


def run(*argv: str, text: str = "") -> bool:
    """Whether a command succeeds with this input."""
    return not subprocess.run(argv, input=text, capture_output=True, text=True, timeout=5).returncode


def close_after_response(path: str, *, wanted: bool) -> None:
    """Sets the variable that HAProxy's frontends test. Without HAProxy there is no connection to close."""
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as haproxy:
        haproxy.settimeout(2)
        haproxy.connect(path)
        haproxy.sendall(f"experimental-mode on; set var proc.leaving bool({int(wanted)})\n".encode())
        haproxy.recv(1)


def hold(address: str, allowed: "Sequence[str]") -> None:
    """Drops the first packet of each new connection to the address, unless it is from an allowed one."""
    others = f"ip saddr != {{ {', '.join(allowed)} }}" if allowed else ""
    rule = f"ip daddr {address} {others} tcp flags & (syn | ack) == syn drop"
    chain = f"chain input {{ type filter hook input priority filter; {rule}; }}"
    if run(NFT, "--file", "-", text=f"table {TABLE}\ndelete table {TABLE}\ntable {TABLE} {{ {chain}; }}\n"):
        return
    # The firewall's own filters are skipped for the nodes, which may use all ports of the address.
    filters = [f"filter add {FILTER} 2 {SYN.format(address)} src_ip {each} action pass" for each in allowed]
    filters += [f"filter add {FILTER} {3 if allowed else 1} {SYN.format(address)} action drop"]
    if not run(TC, "-batch", "-", text="".join(f"{line}\n" for line in filters)):
        sys.stderr.write(f"new connections to {address} can't be held: some requests may be cut off\n")


def release() -> None:
    """Removes what `hold` has added."""
    if not run(NFT, "delete", "table", *TABLE.split()):
        run(TC, "-force", "-batch", "-", text="".join(f"filter delete {FILTER} {each}\n" for each in (1, 2, 3)))


def connections(address: str) -> "set[str]":
    """The connections at the address that are open, or have a response to deliver: each with both of its ends."""
    states = ("syn-recv", "established", "close-wait", "fin-wait-1", "last-ack")
    argv = [SS, "--no-header", "--tcp", "--numeric", *(word for each in states for word in ("state", each))]
    found = subprocess.run([*argv, "src", address], capture_output=True, text=True, timeout=5).stdout
    return {" ".join(line.split()[3:5]) for line in found.splitlines()}


def outlasting(address: str, limit: float, ignored: "set[str]") -> "set[str]":
    """Waits until the present connections have ended. Returns the rest, and the ignored ones."""
    left = connections(address) - ignored
    for _ in polls(limit, 0.1):
        if not (left := left & connections(address)):
            break
    return left | ignored


def main(haproxy: str, address: str, nodes: str, file: str, undo: str = "") -> None:
    """Drains the address, or reverts that."""
    if undo:
        release()
        close_after_response(haproxy, wanted=False)
        os.unlink(file)
        return
    open(file, "w").close()
    close_after_response(haproxy, wanted=True)
    long = outlasting(address, IDLE_LIMIT, set())
    hold(address, [address, *nodes.split(",")])
    long = outlasting(address, CLIENTS_LIMIT, long)
    hold(address, [])
    if long := outlasting(address, NODES_LIMIT, long) & connections(address):
        sys.stderr.write(f"connections at {address} that the move cuts off: {len(long)}\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
