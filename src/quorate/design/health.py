"""The health monitor on each host (`quorate.node.health`).

A cluster with nothing but services on DRBD has none: Pacemaker's agents already test their disks and links.
A compute node's settings name no other compute node, so a new one restarts only the controllers' monitors.
"""

import json
from collections.abc import Mapping
from typing import Any

from quorate.cluster.model import CEPH, Cluster, Use
from quorate.design import canary
from quorate.design.model import Design
from quorate.node.health import marks
from quorate.services.blocks import accepted_keys, ceph, watched_stores
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.watched_stores import Watched
from quorate.services.database import galera
from quorate.services.messaging import rabbitmq
from quorate.services.network import chassis, ovn
from quorate.services.parts import File, Listener, Part, Reach, Unit

UNIT, PROGRAM = "quorate-health.service", "/usr/lib/quorate/health"
SETTINGS, KEY = "/etc/quorate/health/settings.json", "/etc/quorate/health/key"
SECRET = "internal-health-key"  # noqa: S105
"""That of the controllers. A compute node's has `@` and its name at the end."""
PORT = 964
"""UDP. Only root can take a port below 1024."""
UNIT_FILE = f"""\
[Unit]
Description=Tests this host's stores, tunnels and uplinks
StartLimitIntervalSec=0

[Service]
ExecStart={PROGRAM} {SETTINGS} {KEY}
RuntimeDirectory={marks.NAME}
RuntimeDirectoryPreserve=yes
Restart=always
RestartSec=1
# A busy host must not look broken.
Nice=-5
OOMScoreAdjust=-900
NoNewPrivileges=yes
Environment=MALLOC_ARENA_MAX=2

[Install]
WantedBy=multi-user.target
"""


def is_monitored(design: Design) -> bool:
    """Whether its hosts have the monitor."""
    return any(unit.name == UNIT for host in design.hosts.values() for unit in host.units)


def settings_of(design: Design, name: str = "") -> dict[str, Any]:
    """Those of a host's monitor; without a name, of a controller's."""
    host = design.all_hosts[name or next(iter(design.hosts))]
    return dict(json.loads(str(next(each for each in host.files if each.path == SETTINGS).content[0])))


def monitors(cluster: Cluster, whole: Part) -> Part:
    """The monitors for all other parts."""
    brokers = cluster.services.messaging
    if not (whole.backends or whole.balancing or (brokers and brokers.replicated_by == "quorum")):
        return Part()
    stores = {use: each for use, each in watched_stores.stores(cluster).items() if each.test}
    shared, networks = _of_controllers(cluster, whole, stores), _networks(cluster)
    senders = [address for name in cluster.nodes for address in _addresses(name, networks, cluster).values()]

    def files(name: str) -> tuple[File, ...]:
        settings = {
            "name": name,
            "port": PORT,
            "addresses": _addresses(name, networks, cluster),
            "controllers": senders,
        }
        settings |= _tests(name, cluster, stores) | (shared if name in cluster.nodes else {})
        cinder = cluster.services.block_storage
        lacks_key = (
            "volumes" in cluster.ceph_uses and name in cluster.compute_nodes and cinder and name not in cinder.on
        )
        return (
            launcher(PROGRAM, "health/daemon", restarts=(UNIT,)),
            File(SETTINGS, (json.dumps(settings, indent=1),), restarts=(UNIT,)),
            File(KEY, accepted_keys.both(SECRET if name in cluster.nodes else f"{SECRET}@{name}"), 0o600),
            File(f"/etc/systemd/system/{UNIT}", (UNIT_FILE,), restarts=(UNIT,)),
            *(ceph.files("volumes", "root", (UNIT,), cluster) if lacks_key else ()),
        )

    return Part(
        files={name: files(name) for name in cluster.all_hosts},
        units=dict.fromkeys(cluster.all_hosts, (Unit(UNIT, enabled=True),)),
        listeners={
            name: tuple(
                Listener(PORT, each, "health", Reach.CLOUD, "udp")
                for each in _addresses(name, networks, cluster).values()
            )
            for name in cluster.all_hosts
        },
    )


def _networks(cluster: Cluster) -> list[str]:
    """Those of all controllers, except the ones for users only."""
    internal = (name for name, each in cluster.networks.items() if each.uses != {Use.API})
    return [name for name in internal if all(name in node.links for node in cluster.nodes.values())]


def _addresses(name: str, networks: list[str], cluster: Cluster) -> dict[str, str]:
    return {network: str(link.address.ip) for network, link in cluster.host(name).links.items() if network in networks}


def _tests(name: str, cluster: Cluster, stores: Mapping[str, Watched]) -> dict[str, Any]:
    services, uplinks = cluster.services, cluster.provider_interfaces(name)
    data = ((galera.DATA, services.database), (rabbitmq.DATA, services.messaging))
    own = {use: each.test for use, each in stores.items() if name in each.hosts}
    found = {
        # No replicated volume: a test would keep it busy.
        "folders": ["/var/lib", "/", *(path for path, each in data if each and each.replicated_by != "drbd")],
        "stores": own,
        "uplinks": uplinks,
        "is_chassis": bool(uplinks) or name in cluster.compute_nodes,
        "units": [chassis.METADATA] if name in cluster.compute_nodes else [],
    }
    if name not in cluster.nodes:
        return found
    if login := next((each for each in own.values() if each["kind"] == CEPH), None):
        found["ceph"] = {**login, "pools": [each.test["pool"] for each in stores.values() if "pool" in each.test]}
    databases = ovn.DATABASES if services.network and name in ovn.hosts(services.network, cluster) else ()
    return found | {
        "own_databases": {each.name: [each.control, ovn.UNSYNCHRONISED] for each in databases},
        "own_units": [ovn.CENTRAL] if databases else [],
    }


def _of_controllers(cluster: Cluster, whole: Part, stores: Mapping[str, Watched]) -> dict[str, Any]:
    """What the model needs."""
    neutron, networks = cluster.services.network, _networks(cluster)
    providers, gateways = (neutron.provider_networks, {*neutron.gateways}) if neutron else ({}, set())
    return {
        "hosts": {
            name: {"addresses": _addresses(name, networks, cluster), "chassis": chassis.chassis_id(name, cluster.name)}
            for name in cluster.all_hosts
        },
        "members": list(cluster.nodes),
        "links": networks if cluster.compute_nodes else [],  # Corosync and `links` cover those between controllers
        "all_stores": {use: {"title": each.title, "network": each.network} for use, each in stores.items()},
        "tunnel_network": cluster.carrier(Use.TUNNEL).name,
        "gateways": {name: [host for host in each.on if host in gateways] for name, each in providers.items()},
        "databases": [each.name for each in ovn.DATABASES if neutron],
        "backends": [each.name for each in whole.backends if not each.console_of],
        "canary": canary.RESULT,
        "canary_overdue": canary.overdue(cluster),
    }
