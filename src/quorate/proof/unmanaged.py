"""Predictions for the parts of a cloud that Pacemaker doesn't manage, so that its scheduler knows nothing of them."""

from collections.abc import Iterator
from dataclasses import dataclass

from quorate.cluster.model import Cluster, is_replicated
from quorate.design.model import Design
from quorate.proof import servers
from quorate.services.block_storage import initiator, volume_backups
from quorate.services.blocks import watchdog
from quorate.services.blocks.slow_nodes import stretched
from quorate.services.compute import console, hypervisor
from quorate.services.network import chassis, ovn, relay
from quorate.services.openstack import memcached
from quorate.services.openstack.programs import INTERVAL_OF_SEVERAL
from quorate.services.parts import Unit

OTHERS = "those on the other nodes continue; its own work in progress fails"
NO_CHANGES = "the host's servers keep running, but can't be created or changed"
NO_PORTS = "existing ports of the host keep working; changes wait"
EFFECTS = {
    **{each.unit: "the other two database servers continue; traffic isn't affected" for each in ovn.DATABASES},
    relay.UNIT: "compute nodes connect to another one; traffic isn't affected",
    memcached.UNIT: "services do without its cached values; requests are a little slower",
    ovn.NORTHD: "changes of networks wait until another one is active; traffic isn't affected",
    "ovsdb-server.service": NO_PORTS,
    "ovn-controller.service": f"{NO_PORTS}, and so does DHCP",
    "ovs-vswitchd.service": "traffic of the host's servers is interrupted; its routers fail over",
    hypervisor.LIBVIRT: NO_CHANGES,
    hypervisor.COMPUTE: NO_CHANGES,
    chassis.METADATA: "the host's servers get no metadata",
    console.PROXY.unit: "its consoles close, and can be opened again at once",
    volume_backups.PROGRAM.unit: "running backups of volumes fail",
}
"""By unit, where it isn't `OTHERS`."""


@dataclass(frozen=True)
class Unmanaged:
    """The effect of one failure."""

    failure: str
    effect: str
    recovery: str
    seconds: float | None
    """The time in `recovery`; None if it lasts until a repair."""


def predictions(cluster: Cluster, design: Design) -> Iterator[Unmanaged]:
    """All single failures of compute nodes, gateways, the path to the volumes, and programs without a resource."""
    network, storage = cluster.services.network, cluster.services.block_storage
    seconds: float | None
    if cluster.evacuation and len(cluster.compute_nodes) > 1:
        seconds = servers.downtime(cluster)
        recovery = f"protected ones start on other nodes in about {seconds:g} s; `quorate status` counts them"
        yield Unmanaged("a compute node", "its servers stop", recovery, seconds)
    elif cluster.compute_nodes:
        yield Unmanaged("a compute node", "its servers stop", "they start again with the node", None)
    if network and network.gateways:
        seconds = chassis.FAILOVER if len(network.gateways) > chassis.gateways_needed(cluster) else None
        recovery = f"they fail over in about {seconds:g} s" if seconds else "a failover needs one more gateway"
        yield Unmanaged("a gateway", "its routers and floating IPs are interrupted", recovery, seconds)
    if cluster.compute_nodes and storage and is_replicated(storage):
        recovery = f"they continue within {initiator.RECONNECT} s after the repair"
        yield Unmanaged("the iSCSI path", "writes of servers wait, without an error", recovery, None)
    units = {unit.name: unit for host in design.all_hosts.values() for unit in host.units}
    for name, unit in units.items():
        if seconds := restart_limit(unit, cluster):
            recovery = f"restarted when it ends, or is suspended for up to {seconds:g} s"
            yield Unmanaged(name.removesuffix(".service"), EFFECTS.get(name, OTHERS), recovery, seconds)


def restart_limit(unit: Unit, cluster: Cluster) -> float | None:
    """Seconds for which a program without a resource can be suspended until it is restarted; None for other units."""
    if unit.watched:
        return 2 * watchdog.INTERVAL
    return stretched(INTERVAL_OF_SEVERAL, cluster) if unit.beside else None
