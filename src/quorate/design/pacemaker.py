"""What every cluster has: Corosync, Pacemaker, and Pacemaker's properties."""

from collections.abc import Iterator

from quorate.cluster.model import Cluster, Use
from quorate.design import corosync
from quorate.services.parts import MIGRATION_THRESHOLD, File, Listener, Part, Reach, Secret, Unit

AUTHKEY, AUTHKEY_PATH = "corosync-authkey", "/etc/corosync/authkey"

KERNEL_SETTINGS = """\
# A switch that drops large packets without a word leaves connections open on which nothing large arrives, and DRBD
# makes them again each time it has given one up. So smaller packets are tried (tcp(7)).
net.ipv4.tcp_mtu_probing = 1
"""
KERNEL_UNIT = "quorate-kernel.service"
KERNEL_UNIT_FILE = """\
[Unit]
Description=Sets what Quorate's cluster wants of the kernel
Documentation=man:sysctl.d(5)

[Service]
Type=oneshot
RemainAfterExit=yes
# This one alone: systemd-sysctl.service would fail for any mistake in a file that is nobody's business here.
ExecStart=/usr/lib/systemd/systemd-sysctl --prefix=/net/ipv4/tcp_mtu_probing

[Install]
WantedBy=multi-user.target
"""

IPC_BUFFER = 1024**2
"""Bytes in each buffer between Pacemaker's daemons.

A new coordinator reads the whole CIB several times at once. The default of 128 KiB has room for one copy, and the next
one is sent 1.5 s later. In the lab, this lengthened the failover of a coordinator by up to 7 s.
"""
SMALL_IPC_BUFFER = 64 * 1024
"""The same for a whole cloud on three slow nodes. Its CIB is larger than this, so it is compressed to a few KiB.

pacemakerd connects to one of its daemons each second. Clearing three large buffers for each connection takes half of
Pacemaker's processor time on such a node.
"""
DROP_IN = """\
[Service]
# Pacemaker reads this when it starts; a restart only for this isn't worth an interruption.
Environment=PCMK_ipc_buffer={buffer}
# Its daemons get processor time before the services. Pacemaker kills one that doesn't answer for 5 s, and the other
# nodes then fence this one. Agents get the normal priority from Pacemaker.
Nice=-10
"""

PROPERTIES = {
    "stonith-enabled": "true",
    # Off and on again, so that the node rejoins the cluster without an operator.
    "stonith-action": "reboot",
    "stonith-timeout": "60s",
    "startup-fencing": "true",
    "concurrent-fencing": "true",
    # A node without a majority runs nothing, because the other nodes may have a majority.
    "no-quorum-policy": "stop",
    # Expired failures (`failure-timeout`) cause no event. Pacemaker notices them after this time at the latest.
    "cluster-recheck-interval": "60s",
    # When all nodes start at once, they wait this long for a coordinator before they elect one.
    "dc-deadtime": "5s",
    # The loss of a node causes several changes of the CIB. If one of them is still on its way when the coordinator asks
    # the scheduler, it sleeps for a whole second (controld_schedulerd.c). This delay usually avoids that.
    "transition-delay": "200ms",
    # Pacemaker must not slow down a takeover on a busy node. By default it runs twice as many actions at a time as the
    # node has cores, and fewer under load (controld_throttle.c). A small node would then run one at a time. 16 is the
    # default for eight cores.
    "node-action-limit": "16",
    "load-threshold": "1000%",
}

RESOURCE_DEFAULTS = {
    # A service doesn't move back when its old node returns, because that would be another outage.
    "resource-stickiness": "200",
    # Two more attempts on the same node, then on another one. Failures expire after five minutes.
    "migration-threshold": str(MIGRATION_THRESHOLD),
    "failure-timeout": "300s",
}


def foundation(cluster: Cluster) -> Part:
    """The packages, files and units of every host.

    Node names need no name resolution: Pacemaker takes them from Corosync's node list, together with the addresses.
    """
    files = (
        File("/etc/sysctl.d/60-quorate.conf", (KERNEL_SETTINGS,), restarts=(KERNEL_UNIT,)),
        File(f"/etc/systemd/system/{KERNEL_UNIT}", (KERNEL_UNIT_FILE,), restarts=(KERNEL_UNIT,)),
        File("/etc/systemd/system/pacemaker.service.d/quorate.conf", (DROP_IN.format(buffer=_buffer(cluster)),)),
        File(corosync.PATH, (corosync.conf(cluster),), restarts=("corosync.service",)),
        File(AUTHKEY_PATH, (Secret(AUTHKEY),), mode=0o400, restarts=("corosync.service",)),
    )
    packages = ("corosync", "pacemaker", "pacemaker-cli-utils", "resource-agents", "python3")
    units = tuple(Unit(name, enabled=True) for name in (KERNEL_UNIT, "corosync.service", "pacemaker.service"))
    return Part(
        packages=dict.fromkeys(cluster.nodes, packages),
        files=dict.fromkeys(cluster.nodes, files),
        units=dict.fromkeys(cluster.nodes, units),
        listeners={name: tuple(_listeners(name, cluster)) for name in cluster.nodes},
    )


def _buffer(cluster: Cluster) -> int:
    is_slow = len(cluster.nodes) == 3 and cluster.token.total_seconds() > 1
    return SMALL_IPC_BUFFER if is_slow and cluster.services.compute and cluster.services.network else IPC_BUFFER


def _listeners(host: str, cluster: Cluster) -> Iterator[Listener]:
    """SSH, which Quorate doesn't configure, and Corosync on each ring. Pacemaker communicates through Corosync."""
    yield Listener(22, "0.0.0.0", "sshd", Reach.CLIENTS)  # noqa: S104
    for number, network in enumerate(cluster.networks_for(Use.RING)):
        address = str(cluster.nodes[host].address_on(network.name))
        yield Listener(corosync.PORT + number, address, "corosync", Reach.CLUSTER, protocol="udp")
