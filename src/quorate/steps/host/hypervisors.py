"""Checks whether a host can be a compute node of this cloud, before anything on it is changed. Pure."""

import hashlib
from collections.abc import Iterator

from quorate.hosts.facts import HostState, Request
from quorate.services.network import chassis
from quorate.steps.obstacle import Obstacle

DOMAINS = "/etc/libvirt/qemu"
"""libvirt has a file here for each virtual machine, running or not. Nova's names begin with `instance-`."""
DEVICES = "/sys/class/misc"
REQUEST = Request(folders=frozenset({DOMAINS, DEVICES}), files=frozenset({chassis.ID_FILE}))
TOLERANCE = 60
"""Seconds that a clock may be wrong."""


def obstacles(cluster: str, state: HostState, asked: float, answered: float) -> Iterator[Obstacle]:
    """The problems of a host that was inspected between two moments, by this machine's clock."""
    if state.time and (wrong := max(asked - state.time, state.time - answered)) > TOLERANCE:
        yield Obstacle(
            state.host,
            f"its clock is {wrong:.0f} s {'behind' if state.time < asked else 'ahead of'} that of this machine, so it "
            "could reject certificates and use expired tokens",
            "Synchronise both clocks, for example with the package chrony. `timedatectl` shows their state.",
        )
    servers = sorted(
        name.removesuffix(".xml") for name in state.folders.get(DOMAINS, ()) if name.startswith("instance-")
    )
    own = hashlib.sha256(f"{chassis.chassis_id(state.host, cluster)}\n".encode()).hexdigest()
    found = state.files.get(chassis.ID_FILE)
    if servers and not (found and found.sha256 == own):
        yield Obstacle(
            state.host,
            f"it has servers of another cloud ({len(servers)}, such as {servers[0]}), which would lose their networks",
            "Move or delete them in that cloud. If it doesn't exist any more, `virsh list --all` on this host shows "
            "them, and `virsh destroy NAME; virsh undefine NAME` removes one.",
        )


def notices(state: HostState) -> Iterator[str]:
    """What works, but probably not as the operator wants it."""
    if DEVICES in state.folders and "kvm" not in state.folders[DEVICES]:
        yield (
            f"compute node {state.host} has no KVM, so QEMU emulates its servers, which is much slower. Except in a "
            "lab, switch on VT-x or AMD-V in its firmware, or nested virtualisation if it is a virtual machine."
        )
