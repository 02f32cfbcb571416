"""OVN's databases on three nodes, and the program that translates between them (northd).

Neutron writes networks and ports to the northbound database. northd makes flows of them in the southbound one, from
which the hypervisors read them. Each database is a Raft cluster with servers on three nodes, if possible those with
Neutron. A write is acknowledged once two servers have it on disk. Clients know all servers, so no address moves. Of the
three northds the one with the lock works.

The servers elect a leader and need no cluster manager. So systemd runs them, and starts each again when it ends.
Debian's `ovn-central.service` starts the others. `quorate.node.units.ovn_database` makes their files.

By default, servers and clients keep OVSDB's inactivity probe of 5 s. A server frees the lock of a dead northd after two
such periods, so with the 60 s of other deployers no port would come up for two minutes after a power cut. That is
expected, and not measured. For another `probe_interval`, a server needs a configuration file.

All connections use TLS. Servers accept only clients with a certificate from the site's CA, as anyone with access to the
databases controls all networks. Dedicated compute nodes have none, and use a `relay`. All programs read changed
certificates and CAs by themselves, but check a peer only when it connects.
"""

import json
from collections.abc import Iterable
from dataclasses import dataclass

from quorate.cluster.model import Cluster, NetworkService
from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import File, Listener, Part, Reach, Secret, Unit

CENTRAL = "ovn-central.service"
NORTHD = "ovn-northd.service"
RECONNECT = "quorate-ovn-reconnect.service"
SERVERS = 3
"""The most servers of a database. More would slow writes down."""

CA = "/etc/quorate/tls/ca.pem"
TRUSTED = "/etc/quorate/tls/ovn-trusted.pem"
"""A copy of `CA`, whose change restarts `RECONNECT`."""
CERTIFICATE = "/etc/quorate/tls/ovn.pem"
SECRET = "tls-ovn_databases"  # noqa: S105
CREATE = "/usr/lib/quorate/ovn_database.py"
UNSYNCHRONISED = "/var/lib/ovn/unsynchronised"
"""Exists on one host from the start of `quorate recover network` until OVN agrees with Neutron."""


@dataclass(frozen=True)
class Database:
    """One of the two databases."""

    short: str
    name: str
    port: int
    """For clients."""
    raft_port: int
    reach: Reach

    @property
    def unit(self) -> str:
        """Its systemd unit."""
        return f"ovn-ovsdb-server-{self.short}.service"

    @property
    def file(self) -> str:
        """The path of its file."""
        return f"/var/lib/ovn/ovn{self.short}_db.db"

    @property
    def socket(self) -> str:
        """The socket for local clients."""
        return f"/run/ovn/ovn{self.short}_db.sock"

    @property
    def settings(self) -> str:
        """The path of its server's configuration, if it has one."""
        return f"/etc/quorate/ovn-{self.short}.json"

    @property
    def control(self) -> str:
        """The socket for `ovs-appctl`."""
        return f"/run/ovn/ovn{self.short}_db.ctl"

    @property
    def started(self) -> str:
        """Exists on every host whose server has started."""
        return f"{self.file}.started"

    @property
    def begins(self) -> str:
        """Exists only on the host whose server creates the cluster, until that is done."""
        return f"{self.file}.begins"

    @property
    def recovers(self) -> str:
        """Lets the server begin a new cluster with its data at its next start."""
        return f"{self.file}.recovers"


NORTHBOUND = Database("nb", "OVN_Northbound", 6641, 6643, Reach.CLUSTER)
SOUTHBOUND = Database("sb", "OVN_Southbound", 6642, 6644, Reach.NETWORK)
DATABASES = (NORTHBOUND, SOUTHBOUND)


def hosts(network: NetworkService, cluster: Cluster) -> tuple[str, ...]:
    """The hosts with a server of each database."""
    return tuple(dict.fromkeys((*network.on, *cluster.nodes)))[:SERVERS]


def chassis_of(cluster: Cluster) -> tuple[str, ...]:
    """The controllers with servers or a provider network. They need Open vSwitch and OVN's controller."""
    return tuple(host for host in cluster.nodes if host in cluster.compute_nodes or cluster.provider_interfaces(host))


def connection(database: Database, network: NetworkService, cluster: Cluster) -> str:
    """The addresses of a database for its clients."""
    return ",".join(f"ssl:{cluster.internal_address(host)}:{database.port}" for host in hosts(network, cluster))


def probe_interval(network: NetworkService) -> int:
    """Milliseconds of silence after which a connection is tested."""
    return round(network.probe_interval.total_seconds() * 1000) if network.probe_interval else 5000


def blueprint(network: NetworkService, cluster: Cluster) -> Part:
    """The databases and northd, and the certificate for their clients on controllers."""
    on = hosts(network, cluster)
    clients = (*network.on, *chassis_of(cluster))
    units = (
        Unit(CENTRAL, enabled=True),
        Unit(RECONNECT, enabled=True),
        *(
            Unit(name, enabled=False, beside=CENTRAL, watched=True)
            for name in (*(each.unit for each in DATABASES), NORTHD)
        ),
    )
    return Part(
        packages=dict.fromkeys(on, ("ovn-central",)),
        files={
            host: (*_certificates(host, network), *(_files(host, network, cluster) if host in on else ()))
            for host in dict.fromkeys((*on, *clients))
        },
        units=dict.fromkeys(on, units),
        listeners={host: tuple(_listeners(str(cluster.internal_address(host)))) for host in on},
    )


def _files(host: str, network: NetworkService, cluster: Cluster) -> Iterable[File]:
    restarts = (CENTRAL,)
    yield launcher(CREATE, "units/ovn_database")
    yield File(_drop_in(CENTRAL), (_central(),), restarts=restarts)
    for database in DATABASES:
        yield File(_drop_in(database.unit), (_server(database, host, network, cluster),), restarts=restarts)
        if network.probe_interval:
            yield File(database.settings, (_settings(database, host, network, cluster),), restarts=restarts)
    yield File(_drop_in(NORTHD), (_northd(network, cluster),), restarts=restarts)
    yield File(f"/etc/systemd/system/{RECONNECT}", (_reconnect(),))
    yield File(TRUSTED, (Secret("tls-ca"),), restarts=(RECONNECT,))


def _certificates(host: str, network: NetworkService) -> Iterable[File]:
    group = "neutron" if host in network.on else "root"
    yield File(CA, (Secret("tls-ca"),))
    # OVN's programs read a renewed one by themselves.
    yield File(CERTIFICATE, (Secret(SECRET),), mode=0o640, group=group, restarts=("neutron-api.service",))


def _drop_in(unit: str) -> str:
    return f"/etc/systemd/system/{unit}.d/quorate.conf"


def _listeners(address: str) -> Iterable[Listener]:
    for database in DATABASES:
        yield Listener(database.port, address, "ovsdb-server", database.reach)
        yield Listener(database.raft_port, address, "ovsdb-server", Reach.CLUSTER)


def _central() -> str:
    units = " ".join((*(each.unit for each in DATABASES), NORTHD))
    return f"""\
[Unit]
# While this unit is active, systemd starts these, and again whenever one ends.
Upholds={units}
"""


def _reconnect() -> str:
    stops = (f"ExecStop=-/usr/bin/ovs-appctl -T 30 -t {each.control} ovsdb-server/reconnect\n" for each in DATABASES)
    return f"""\
[Unit]
Description=Makes the clients of OVN's databases show their certificates again, when it restarts

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/true
{"".join(stops)}
[Install]
WantedBy=multi-user.target
"""


def _settings(database: Database, host: str, network: NetworkService, cluster: Cluster) -> str:
    remotes = {
        f"punix:{database.socket}": {},
        f"pssl:{database.port}:{cluster.internal_address(host)}": {"inactivity-probe": probe_interval(network)},
    }
    return json.dumps({"remotes": remotes, "databases": {database.file: {"service-model": "clustered"}}}, indent=1)


def _server(database: Database, host: str, network: NetworkService, cluster: Cluster) -> str:
    address = cluster.internal_address(host)
    own = f"ssl:{address}:{database.raft_port}"
    others = " ".join(
        f"ssl:{cluster.internal_address(other)}:{database.raft_port}"
        for other in hosts(network, cluster)
        if other != host
    )
    schema = f"/usr/share/ovn/ovn-{database.short}.ovsschema"
    remotes = f"--remote=punix:{database.socket} \\\n    --remote=pssl:{database.port}:{address}"
    options = f"{remotes} {TLS} {LOG} {database.file}"
    if network.probe_interval:  # the server only reads the file, but opens it for writing too
        options = f"--config-file={database.settings} {TLS} {LOG}\nReadWritePaths={database.settings}"
    return f"""\
{UNIT}
ExecStartPre={CREATE} create {database.file} {schema} {database.name} {own} {others}
ExecStart=
ExecStart=/usr/sbin/ovsdb-server --unixctl={database.control} {options}
# Waits only for a new member, until it has joined.
ExecStartPost={CREATE} join {database.file} {database.name} {database.control}
ExecStop=
"""


def _northd(network: NetworkService, cluster: Cluster) -> str:
    north, south = (connection(each, network, cluster) for each in DATABASES)
    return f"""\
{UNIT}
ExecStart=
ExecStart=/usr/bin/ovn-northd --unixctl=/run/ovn/ovn-northd.ctl --ovnnb-db={north} --ovnsb-db={south} \\
    {TLS} {LOG}
ExecStop=
"""


TLS = f"--private-key={CERTIFICATE} --certificate={CERTIFICATE} --ca-cert={CA}"
LOG = "-vconsole:info -vsyslog:off -vfile:off"

UNIT = """\
[Unit]
# Servers listen on an address of the node, which must be there.
Wants=network-online.target
After=network-online.target
Conflicts=shutdown.target
Before=shutdown.target
StartLimitIntervalSec=0

[Service]
Type=exec
EnvironmentFile=
PIDFile=
RuntimeDirectory=ovn
RuntimeDirectoryPreserve=yes
StateDirectory=ovn
Restart=always
RestartSec=1
TimeoutStartSec=infinity
NoNewPrivileges=yes
CapabilityBoundingSet=
ProtectSystem=strict
PrivateTmp=yes"""
"""The beginning of each unit's drop-in, in place of Debian's settings. These are for OVN's own script."""
