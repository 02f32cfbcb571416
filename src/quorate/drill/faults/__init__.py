"""Faults: how each is injected and healed. Pure, except for the site's `Tools`, which each fault is given.

fault               a fault's properties, and the tools that faults use
targets             the target of a drill: from `--on` to nodes and services
wiring              the networks between the nodes
processes           a service's processes are killed or frozen
answers             a service doesn't answer, or answers with errors only
configuration       a service has an invalid configuration
daemons             Corosync and Pacemaker's daemons are killed or frozen
power               power cuts
node                whole nodes panic, hang, restart, or run out of CPU time or memory
network             frames between nodes are dropped
netem               packets are lost, late, duplicated or corrupted
duplicate_address   another host uses a service's address
storage             full file systems and faulty disks
cloud               gateways fail, and the path of servers to their volumes
paths               one link is dead, a system hangs, or Ceph is frozen
clock               wrong clocks
fencing             BMCs fail together with their nodes
domains             parts of the facility fail
planned             maintenance: standby, restarts, upgrades
keys                wrong certificates and keys
accident            tables are deleted by mistake
disaster            all nodes are lost with their disks
overlap             any of these during work on the database, or with one node out
transient           common steps: temporary programs on the nodes, and healing

For a new fault, add a `Fault` to its module's `FAULTS`, and a row to the table in `docs/drills.md`.
"""

from collections.abc import Mapping

from quorate.drill.faults import (
    accident,
    answers,
    clock,
    cloud,
    configuration,
    daemons,
    fencing,
    keys,
    netem,
    network,
    node,
    overlap,
    paths,
    planned,
    power,
    processes,
    storage,
)
from quorate.drill.faults.disaster import ALL_HOSTS_LOST
from quorate.drill.faults.domains import DOMAIN_LOSS
from quorate.drill.faults.duplicate_address import STRANGER
from quorate.drill.faults.fault import Cut, Facility, Fault, Fencing, Lost, Power, Processes, Tools
from quorate.drill.faults.power import POWER_LOSS
from quorate.drill.faults.processes import FREEZE, KILL

__all__ = [
    "ALL_HOSTS_LOST",
    "DOMAIN_LOSS",
    "FAULTS",
    "FREEZE",
    "KILL",
    "POWER_LOSS",
    "Cut",
    "Facility",
    "Fault",
    "Fencing",
    "Lost",
    "Power",
    "Processes",
    "Tools",
    "named",
]

FAMILIES: Mapping[str, tuple[Fault, ...]] = {
    "processes": (*processes.FAULTS, *answers.FAULTS, *configuration.FAULTS),
    "cluster daemons": daemons.FAULTS,
    "node": (*power.FAULTS, *node.FAULTS),
    "network": (*network.FAULTS, *netem.FAULTS, STRANGER),
    "storage": storage.FAULTS,
    "cloud": (*cloud.FAULTS, *paths.FAULTS),
    "time": clock.FAULTS,
    "fencing": fencing.FAULTS,
    "facility": (DOMAIN_LOSS, ALL_HOSTS_LOST),
    "planned": planned.FAULTS,
    "keys": keys.FAULTS,
    "mistakes": accident.FAULTS,
}
FAULTS: Mapping[str, Fault] = {fault.name: fault for family in FAMILIES.values() for fault in family}
"""By name."""


def named(name: str) -> Fault | None:
    """The fault with this name, which may be that of an overlap; None if there is none."""
    plain, *more = name.split(overlap.SEPARATOR)
    if plain not in FAULTS:
        return None
    work = next((each for each in more if each in overlap.WORK), "")
    found = overlap.overlapping(FAULTS[plain], work, one_out=overlap.ONE_OUT in more)
    return found if found.name == name else None
