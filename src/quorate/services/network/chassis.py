"""Chassis: a host whose Open vSwitch belongs to the servers' networks. OVN's controller programs it.

Every compute node is one, and so is every gateway between routers and provider networks. Each router has several
gateways, in an order. They monitor each other with BFD through their tunnels. When one fails, the next one takes over.

A provider network has a bridge on each of its hosts, with the host's interface as its only port besides OVN's. The
bridge is named after the interface, so a renamed provider network needs no other bridge.

OVN gets its settings from Open vSwitch's database. A unit writes them there before OVN's controller starts. After a
change only this unit runs again: a restart of the controller would interrupt the servers' networks.
"""

from collections.abc import Iterable, Iterator, Mapping

from quorate.cluster.chassis import chassis_id as chassis_id
from quorate.cluster.model import Cluster, NetworkService, Use
from quorate.services.network import ovn, relay
from quorate.services.parts import File, Listener, Part, Reach, Unit, join

METADATA = "neutron-ovn-metadata-agent.service"
PACKAGES = ("openvswitch-switch", "ovn-host")
SWITCH, CONTROLLER = "openvswitch-switch.service", "ovn-host.service"
SETTINGS = "quorate-chassis.service"
UNITS = (
    Unit(SWITCH, enabled=True),
    Unit("ovsdb-server.service", enabled=False, beside=SWITCH, watched=True),
    Unit("ovs-vswitchd.service", enabled=False, beside=SWITCH, watched=True),
    Unit(SETTINGS, enabled=True),
    Unit(CONTROLLER, enabled=True),
    Unit("ovn-controller.service", enabled=False, beside=CONTROLLER, watched=True),
)
ID_FILE = "/etc/openvswitch/system-id.conf"
TUNNELS = 6081
"""The UDP port of Geneve."""
FAILOVER = 3.9
"""Seconds from the power cut of a gateway until the next one forwards: the median in docs/measured.md."""
ANY_ADDRESS = "0.0.0.0"  # noqa: S104  the kernel's tunnels accept packets to all addresses
LONGEST_NAME = 15
"""Characters in the name of a network interface (IFNAMSIZ)."""


def blueprint(hosts: Iterable[str], cluster: Cluster) -> Part:
    """Open vSwitch and OVN's controller on these hosts. The caller adds OVN's certificate."""
    hosts = tuple(hosts)
    return Part(
        packages=dict.fromkeys(hosts, PACKAGES),
        files={host: _files(host, cluster) for host in hosts},
        units=dict.fromkeys(hosts, UNITS),
    )


def on_controllers(cluster: Cluster) -> Part:
    """The controllers that are a chassis, with their tunnels to the others."""
    hosts = ovn.chassis_of(cluster)
    tunnels = Listener(TUNNELS, ANY_ADDRESS, "", Reach.NETWORK, protocol="udp")
    return join([blueprint(hosts, cluster), Part(listeners=dict.fromkeys(hosts, (tunnels,)))])


def _files(host: str, cluster: Cluster) -> tuple[File, ...]:
    chassis = chassis_id(host, cluster.name)
    return (
        # Open vSwitch sets its `system-id` to this at each start, or to a random one. A host that was installed again
        # must have the same: OVN would refuse a second chassis with its address.
        File(ID_FILE, (f"{chassis}\n",)),
        File(f"/etc/systemd/system/{SETTINGS}", (_settings(host, chassis, cluster),), restarts=(SETTINGS,)),
        File("/etc/systemd/system/ovn-controller.service.d/quorate.conf", (CONTROLLER_DROP_IN,)),
        File("/etc/systemd/system/ovsdb-server.service.d/quorate.conf", (RESTART_ALONE,)),
        File("/etc/systemd/system/ovs-vswitchd.service.d/quorate.conf", (RESTART_ALONE, WITHOUT_BFD)),
    )


def gateways_needed(cluster: Cluster) -> int:
    """The number of gateways that must be left for a failover.

    A gateway without any working BFD session considers itself isolated, and doesn't take over. It has sessions with the
    router's other gateways, and with the hosts of the router's servers. All of these servers may be on itself.
    """
    gateways = cluster.services.network.gateways if cluster.services.network else ()
    return min(len(gateways), 2 if cluster.compute_nodes.keys() & gateways else 1)


def bridge(interface: str) -> str:
    """The name of an interface's bridge."""
    return f"br-{interface[3 - LONGEST_NAME :]}"


def _settings(host: str, chassis: str, cluster: Cluster) -> str:
    network = cluster.services.network
    assert network, "the checks of the cluster file require it for every chassis"
    interfaces = cluster.provider_interfaces(host)
    devices = [_device(nic) for nic in interfaces.values()]
    wants = f"Wants={' '.join(devices)}\n" if devices else ""
    settings = " -- \\\n    ".join(_commands(host, chassis, cluster, network))
    return f"""\
[Unit]
Description=Settings of OVN's controller
Requires={SWITCH}
{wants}# The second one would set a host name that may be longer.
After={" ".join((SWITCH, "ovs-record-hostname.service", *devices))}
Before=ovn-controller.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/bin/ovs-vsctl --no-wait --timeout=30 \\
    {settings}
{"".join(_up(interfaces, network))}
[Install]
WantedBy=ovn-controller.service
"""


def _commands(host: str, chassis: str, cluster: Cluster, network: NetworkService) -> Iterator[str]:
    """The commands of ovs-vsctl, which all take effect together."""
    yield f"set-ssl {ovn.CERTIFICATE} {ovn.CERTIFICATE} {ovn.CA}"
    if host in cluster.compute_nodes:
        yield "set-manager ptcp:6640:127.0.0.1"  # nova-compute connects to it to plug servers in
    interfaces = cluster.provider_interfaces(host)
    for nic in interfaces.values():
        yield f"--may-exist add-br {bridge(nic)} -- --may-exist add-port {bridge(nic)} {nic}"
    ids = {
        "system-id": chassis,
        # Neutron looks for the chassis of a server by the name that Nova has for the host. By default it may be longer.
        "hostname": host,
        "ovn-remote": relay.connection(host, network, cluster),
        "ovn-remote-probe-interval": str(ovn.probe_interval(network)),
        "ovn-encap-type": "geneve",
        "ovn-encap-ip": str(cluster.address_for(Use.TUNNEL, host)),
        "ovn-bridge-mappings": ",".join(f"{name}:{bridge(nic)}" for name, nic in interfaces.items()),
        "ovn-cms-options": "enable-chassis-as-gw" if host in network.gateways else "",
    }
    yield f"set Open_vSwitch . {' '.join(f'external_ids:{name}={value}' for name, value in ids.items() if value)}"
    for name in (name for name, value in ids.items() if not value):
        yield f"remove Open_vSwitch . external_ids {name}"


def _up(interfaces: Mapping[str, str], network: NetworkService) -> Iterator[str]:
    """The commands that bring the interfaces up. Nothing else does: they have no address."""
    for name, nic in interfaces.items():
        mtu = network.provider_networks[name].mtu
        yield f"ExecStart=/usr/sbin/ip link set dev {nic} {f'mtu {mtu} ' if mtu else ''}up\n"


def _device(interface: str) -> str:
    """The systemd unit of a network interface (systemd.unit(5), "String Escaping")."""
    escaped = interface.replace("-", "\\x2d")
    return f"sys-subsystem-net-devices-{escaped}.device"


CONTROLLER_DROP_IN = """\
# OVN's controller may crash while the southbound database is new. By default, systemd starts it five times at most.
[Unit]
StartLimitIntervalSec=0

[Service]
Restart=always
RestartSec=1
"""
RESTART_ALONE = """\
# If the switch or its database ends, systemd would by default restart both. The servers' networks would wait for that.
[Service]
RestartMode=direct
"""
WITHOUT_BFD = """\
# After a boot, the tunnels would answer BFD before OVN's controller has added any flow. The other gateways would then
# return their routers too early. The controller switches BFD on again.
ExecStartPre=-/bin/sh -c 'ovs-vsctl --timeout=30 --bare --columns=_uuid find Interface type=geneve | \\
    sed -n "s/..*/-- clear Interface & bfd/p" | xargs -r ovs-vsctl --timeout=30 --no-wait'
"""
