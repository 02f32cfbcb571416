"""The way of dedicated compute nodes to OVN's southbound database: a relay beside each of its servers (ovsdb(7)).

    ovn-controller, metadata agent ── relay ── southbound database

Each node has its own certificate, with the ID of its chassis. The relay gives all clients OVN's role `ovn-controller`:
they read everything, and write only their own chassis, bindings of ports and learned addresses (ovn-architecture(7)).

A second port of the database itself wouldn't do. One ovsdb-server trusts the same CAs at all its ports, so a node's
certificate would also open the unrestricted port, and that of Raft.
"""

import json

from quorate.cluster.chassis import chassis_id
from quorate.cluster.model import Cluster, NetworkService
from quorate.services.network import ovn
from quorate.services.parts import File, Listener, Part, Reach, Secret, Unit

PORT = 16642
UNIT = "quorate-ovn-relay.service"
SETTINGS = "/etc/quorate/ovn-relay.json"
CA = "/etc/quorate/tls/ovn-relay-ca.pem"
UNIT_FILE = f"""\
[Unit]
Description=Relay of OVN's southbound database for compute nodes

{ovn.UNIT}
ExecStart=/usr/sbin/ovsdb-server --unixctl=/run/ovn/relay.ctl --config-file={SETTINGS} \\
    --private-key={ovn.CERTIFICATE} --certificate={ovn.CERTIFICATE} --ca-cert={CA} {ovn.LOG}
# It only reads the file, but opens it for writing too.
ReadWritePaths={SETTINGS}
LimitNOFILE=65535

[Install]
WantedBy=multi-user.target
"""


def blueprint(network: NetworkService, cluster: Cluster) -> Part:
    """The relays, if the cluster has dedicated compute nodes."""
    on = ovn.hosts(network, cluster) if cluster.dedicated_nodes else ()
    addresses = {host: str(cluster.internal_address(host)) for host in on}
    return Part(
        files={host: _files(addresses[host], network, cluster) for host in on},
        units=dict.fromkeys(on, (Unit(UNIT, enabled=True, watched=True),)),
        listeners={host: (Listener(PORT, addresses[host], "ovsdb-server", Reach.NETWORK),) for host in on},
    )


def connection(host: str, network: NetworkService, cluster: Cluster) -> str:
    """The addresses of the southbound database for a chassis. A controller has the databases' own key anyway."""
    if host in cluster.nodes:
        return ovn.connection(ovn.SOUTHBOUND, network, cluster)
    return ",".join(f"ssl:{cluster.internal_address(each)}:{PORT}" for each in ovn.hosts(network, cluster))


def client_files(host: str, cluster: Cluster) -> tuple[File, ...]:
    """The certificates of a dedicated compute node. Its programs read changed ones by themselves."""
    own = Secret(f"internal-chassis-{chassis_id(host, cluster.name)}")
    return File(ovn.CA, (Secret("tls-ca"),)), File(ovn.CERTIFICATE, (own,), mode=0o600)


def _files(address: str, network: NetworkService, cluster: Cluster) -> tuple[File, ...]:
    probe = {"inactivity-probe": ovn.probe_interval(network)}
    source = ovn.connection(ovn.SOUTHBOUND, network, cluster)
    settings = {
        "remotes": {f"pssl:{PORT}:{address}": {**probe, "role": "ovn-controller"}},
        "databases": {ovn.SOUTHBOUND.name: {"service-model": "relay", "source": {source: probe}}},
    }
    return (
        # The restart ends the connections with certificates of a removed CA.
        File(CA, (Secret("internal-chassis-ca"), Secret("tls-ca")), restarts=(UNIT,)),
        File(f"/etc/systemd/system/{UNIT}", (UNIT_FILE,), restarts=(UNIT,)),
        File(SETTINGS, (json.dumps(settings, indent=1),), restarts=(UNIT,)),
    )
