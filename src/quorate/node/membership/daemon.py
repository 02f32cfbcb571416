#!/usr/bin/python3 -IS
"""Acts on each change of Corosync's membership: `membership SETTINGS`.

The addresses of the load balancers hold no data, so Pacemaker moves them without waiting for fencing. Each still has
one owner after any single failure:

- A node that loses quorum gives them up here. Both sides of a partition notice it within a fifth of `token`, and the
  next owner waits for twice that time.
- A node whose Corosync or Pacemaker has failed still answers ARP. The next owner waits for its silence (`vacancy`).

Two owners would lose no data: each HAProxy reaches only a database with a majority.

A node without power ends no connection, so its peers would wait for their time-outs. The majority ends these
connections at once, and marks the node's servers as down in HAProxy. It does so only for addresses that answer no ping.
"""

import json
import re
import subprocess
import sys
import time
from collections.abc import Collection, Mapping
from typing import Any

from quorate.node.galera.servers import HAPROXY_SOCKET, exchange
from quorate.node.membership import quorum, vacancy
from quorate.node.shared.pings import Pings

AGENT = "/usr/lib/ocf/resource.d/quorate/address"
PINGS, PING_SECONDS = 3, 0.03
DISCONNECTED = 102
"""The exit status of Pacemaker's tools while it is stopped."""


def give_up(addresses: Mapping[str, str]) -> None:
    """Removes those of this node. It restores those that Pacemaker doesn't manage, because no other node takes them."""
    own = _run("ip", "-4", "-oneline", "address").stdout.split()
    held = {resource: address for resource, address in addresses.items() if address in own}
    for address in held.values():
        _agent("stop", address)
        print(f"gave up {address}: this node has no quorum", file=sys.stderr)
    for resource, address in held.items():
        state = _run("timeout", "10", "crm_mon", "--output-as=xml")
        if state.returncode == DISCONNECTED or re.search(
            f'<resource id="{resource}"[^>]* managed="false"', state.stdout
        ):
            _agent("start", address)
            print(f"took {address} again: Pacemaker doesn't manage it", file=sys.stderr)


def disconnect(settings: Mapping[str, Any], lost: Collection[str]) -> None:
    """Ends the connections to these nodes, and to the addresses that they had."""
    places = {name: [address] for name, address in settings["nodes"].items() if name in lost}
    places |= {address: [address.partition("/")[0]] for address in settings["addresses"].values()}
    pings = Pings(places)
    for _ in range(PINGS):
        pings.round(PING_SECONDS)
    if not (silent := sorted(places.keys() - pings.seen)):
        return
    servers = (f"{backend}/{name}" for name in silent if name in lost for backend in settings["backends"])
    exchange(HAPROXY_SOCKET, (";".join(f"set server {each} health down" for each in servers) + "\n").encode())
    peers = " or ".join(f"dst {places[name][0]}" for name in silent)
    ports = " or ".join(f"{side} = :{port}" for port in settings["ports"] for side in ("sport", "dport"))
    ended = _run("ss", "--kill", "--tcp", "--numeric", "--no-header", f"( {peers} ) and ( {ports} )")
    print(f"ended {len(ended.stdout.splitlines())} connections to {', '.join(silent)}", file=sys.stderr)


def follow(settings: Mapping[str, Any]) -> None:
    """Acts until Corosync stops."""
    had_quorum, before = False, set[str]()
    for has_quorum, members in quorum.changes():
        if had_quorum and not has_quorum:
            give_up(settings["addresses"])
        elif has_quorum and (lost := before - members):
            with open(vacancy.NOT_BEFORE, "w", encoding="ascii") as file:
                print(time.monotonic() + settings["margin"], file=file)
            disconnect(settings, lost)
        had_quorum, before = has_quorum, members


def _agent(action: str, address: str) -> None:
    ip, prefix = address.split("/")
    _run("env", "OCF_RESOURCE_INSTANCE=none", f"OCF_RESKEY_ip={ip}", f"OCF_RESKEY_cidr_netmask={prefix}", AGENT, action)


def _run(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(words, stdout=subprocess.PIPE, errors="replace")


def main(path: str) -> None:
    """Works whenever Corosync runs."""
    with open(path, encoding="utf-8") as file:
        settings = json.load(file)
    while True:
        follow(settings)
        time.sleep(1)


if __name__ == "__main__":
    main(*sys.argv[1:])
