"""From a cluster file to the design: the parts of all blueprints, joined. Pure.

model      the design's data types
pacemaker  what every cluster has: Corosync, Pacemaker and its properties
corosync   corosync.conf
fencing    the fence devices of each node
precedence which service moves first when a node fails or stops
firewall   closes the cluster's ports to other hosts
server_ports
           those of hosts with servers
membership the program that acts when a node is lost
evacuation the recovery of servers from dead compute nodes
health     the monitor of each host's stores, tunnels and uplinks
canary     a server that a member starts on a schedule
monitoring the exporter for Prometheus
paths      what each host needs of its networks: their MTU, and names
logs       the rotation of log files
purge      the daily removal of deleted rows
unattended keeps automatic updates away from the services
cib        Pacemaker's configuration (CIB): generates it, and merges it into that of a running cluster
successors own resource agents that replace others in clusters of earlier releases
"""

from collections.abc import Iterable

from quorate.cluster.model import Api, Cluster
from quorate.cluster.releases import Release
from quorate.design import canary, firewall, health, logs, purge, unattended
from quorate.design.evacuation import compute_devices, recovery
from quorate.design.fencing import devices, fencing
from quorate.design.membership import watchers
from quorate.design.model import Design, HostDesign
from quorate.design.monitoring import exporters
from quorate.design.pacemaker import PROPERTIES, RESOURCE_DEFAULTS, foundation
from quorate.design.paths import paths
from quorate.design.precedence import precedence
from quorate.services import parts
from quorate.services.compute import hypervisor
from quorate.services.identity import ADMIN_SECRET
from quorate.services.parts import Part, Secret, join

__all__ = ["Design", "HostDesign", "secret_names", "work_out"]


def work_out(cluster: Cluster) -> Design:
    """The design for a cluster. Equal clusters give equal designs."""
    whole = join([foundation(cluster), fencing(cluster), paths(cluster), *parts(cluster), recovery(cluster)])
    fence_devices = tuple(devices(cluster))
    orders = precedence(whole, (each.resource.id for each in fence_devices))
    whole = join([whole, watchers(cluster, whole), health.monitors(cluster, whole), canary.schedule(cluster)])
    whole = join([whole, exporters(cluster, whole, fence_devices)])
    whole = join([whole, orders, firewall.firewall(cluster, whole.listeners)])
    on_controllers = hypervisor.on_controllers(cluster)
    whole = join([whole, purge.schedule(cluster), unattended.guard(whole, on_controllers), logs.rotation(cluster)])
    apis = {name: each.on for name, each in cluster.services.declared().items() if isinstance(each, Api)}
    return Design(
        cluster=cluster.name,
        hosts={
            name: _host(name, whole, cluster, (cluster.release_of(api) for api, on in apis.items() if name in on))
            for name in cluster.nodes
        },
        volumes=whole.volumes,
        resources=whole.resources,
        constraints=whole.constraints,
        properties=PROPERTIES,
        resource_defaults=RESOURCE_DEFAULTS,
        services={service.name: service for service in whole.services},
        schemas=whole.schemas,
        keys=whole.keys,
        endpoints=whole.endpoints,
        accounts=whole.accounts,
        fence_devices=fence_devices,
        compute_fence_devices=tuple(each for own in compute_devices(cluster).values() for each in own),
        problems=(*whole.problems, *on_controllers.problems),
        region=cluster.region,
        releases={name: cluster.release_of(name) for name in apis},
        compute_hosts={
            name: _host(name, on_controllers if name in cluster.nodes else whole, cluster, [cluster.release_on(name)])
            for name in cluster.compute_nodes
        },
    )


def _host(name: str, whole: Part, cluster: Cluster, releases: Iterable[Release]) -> HostDesign:
    return HostDesign(
        name=name,
        packages=whole.packages.get(name, ()),
        files=whole.files.get(name, ()),
        units=whole.units.get(name, ()),
        listeners=whole.listeners.get(name, ()),
        ssh_address=str(cluster.ssh_address(name)),
        releases=tuple(dict.fromkeys(releases)),
    )


def secret_names(cluster: Cluster) -> tuple[str, ...]:
    """The names of all secrets in a cluster's files, accounts and keys."""
    design = work_out(cluster)
    hosts = design.all_hosts.values()
    contents = (piece for host in hosts for file in host.files for piece in file.content)
    names = [
        *(piece.name for piece in contents if isinstance(piece, Secret)),
        *(schema.secret for schema in design.schemas),
        *(account.secret for account in design.accounts),
        *(repository.secret for repository in design.keys),
        *([ADMIN_SECRET] if "identity" in design.services else []),
    ]
    return tuple(dict.fromkeys(names))
