"""The tests of a host's tunnels, and of its programs of OVN. As a program, it prints the result of `tunnels`."""

import json
import os
import random
import sys
from typing import Any

from quorate.node.health import ovsdb
from quorate.node.inspection.files import read
from quorate.node.shared.pings import Pings

SWITCH, FOLDER = "/run/openvswitch/db.sock", "/run/ovn"
MOST_PINGED, MOST_NAMED, ATTEMPTS = 5, 32, 3


def tunnels() -> dict[str, Any]:
    """The number of BFD sessions that are `up`, the chassis whose session is `down`, and the result of pings.

    OVN has sessions only with the gateways of a host's servers. Without the pings, a host with a dead link would look
    healthy as soon as its last server has left.
    """
    interfaces, ports = ovsdb.transact(
        SWITCH,
        "Open_vSwitch",
        ovsdb.select("Interface", "name options bfd_status", ["type", "==", "geneve"]),
        ovsdb.select("Port", "name external_ids"),
    )
    ids = {each["name"]: each["external_ids"].get("ovn-chassis-id", "").partition("@")[0] for each in ports}
    peers = {ids[each["name"]]: each for each in interfaces if ids.get(each["name"])}
    sessions = {peer: each["bfd_status"].get("forwarding") for peer, each in peers.items()}
    asked = random.sample([*peers], min(MOST_PINGED, len(peers)))
    pings = Pings({peer: [peers[peer]["options"]["remote_ip"]] for peer in asked})
    for _ in range(ATTEMPTS):
        if not pings.seen:
            pings.round(0.3)
    return {
        "up": [*sessions.values()].count("true"),
        "down": sorted(peer for peer, state in sessions.items() if state == "false")[:MOST_NAMED],
        "asked": asked,
        "answered": bool(pings.seen),
    }


def is_connected() -> bool:
    """Whether OVN's controller has a connection to the southbound database."""
    process = read(f"{FOLDER}/ovn-controller.pid").strip()
    return bool(ovsdb.call(f"{FOLDER}/ovn-controller.{process}.ctl", "connection-status").strip() == "connected")


def server(name: str, control: str, mark: str) -> dict[str, Any]:
    """The `Status`, `Role` and `Leader` of a database's server, and whether a recovery has left its mark."""
    lines = dict(line.partition(": ")[::2] for line in ovsdb.call(control, "cluster/status", name).splitlines())
    return {key: lines.get(key, "") for key in ("Status", "Role", "Leader")} | {"marked": os.path.exists(mark)}


if __name__ == "__main__":
    json.dump(tunnels(), sys.stdout)
