"""Blueprints: how each service becomes highly available. Pure functions.

`apply` compares generated files byte for byte, including their comments. After any change it rewrites the file, and
restarts or reloads the service.

database               MariaDB on a replicated file system, with a floating address
galera                 MariaDB as a Galera cluster, behind HAProxy
galera_members         what its members have in common, and the arbitrator
galera_eviction        the faster eviction of a member that has certainly failed
messaging              RabbitMQ: a cluster of brokers, or one broker on a replicated file system
rabbitmq               configuration files, names and ports of a broker
identity               Keystone
image                  Glance, and the storage of its images
placement              Placement
compute                Nova's control plane
hypervisor             the programs of compute nodes
console                consoles of servers: Nova's proxy, and TLS for QEMU's VNC
migration              moves of servers between compute nodes
network                Neutron's server
chassis                Open vSwitch and OVN's controller, for compute nodes and gateways
block_storage          Cinder, and the store of its volumes
iscsi_targets          volumes of Cinder on a replicated volume group, exported over iSCSI
volume_backups         Cinder's backup service
initiator              the iSCSI initiator of compute nodes
orchestration          Heat
dashboard              Horizon
memcached              the token cache of the API services
front                  HAProxy, and the floating address of all API services
plain_servers          API servers that HAProxy still reaches without TLS
links                  moves services off a node that lost a network
watchdog               restarts suspended programs that Pacemaker doesn't manage

openstack              the engine for all OpenStack services
programs               their programs: systemd units, and uWSGI's configuration
ovn                    OVN's databases for Neutron
oslo                   their configuration files, with the site's own settings
oslo_options           the names of all options, to find misspelt ones
database_plugin        lets OpenStack's services wait for the database
database_settings      own settings of MariaDB
mariadb_variables      the names and limits of MariaDB's variables
rabbitmq_settings      own settings of RabbitMQ
own_settings           the rules for own settings of all services
own_files              the site's own files for OpenStack services
backup_schedule        the timers for backups of the database and the images
backup_target          options of the program that stores backups on other machines
replicated_filesystem  a file system on DRBD, mounted on the primary
ceph                   clients of a site's Ceph
external_stores        what images and volumes on external stores have in common
volume_placement       where the replicated volume of an OpenStack service becomes active
floating_address       an IP address that moves with a service
before_stop            lets requests end before planned work stops a resource
only_on                restricts a resource to some nodes
slow_nodes             longer timeouts and intervals for nodes that may stall
node_programs          the package with Quorate's programs, and the files that start them
agents                 files of the resource agents, and settings for the units that they start
parts                  the data types in which blueprints describe services
"""

from collections.abc import Callable, Iterator
from typing import Any

from quorate.cluster.model import Api, Cluster, Database
from quorate.services import (
    block_storage,
    compute,
    dashboard,
    database,
    front,
    galera,
    hypervisor,
    identity,
    image,
    links,
    memcached,
    messaging,
    network,
    orchestration,
    placement,
    watchdog,
)
from quorate.services.parts import Part, join


def _database(service: Database, cluster: Cluster) -> Part:
    blueprint = galera.blueprint if service.replicated_by == "galera" else database.blueprint
    return blueprint(service, cluster)


BLUEPRINTS: dict[str, Callable[[Any, Cluster], Part]] = {
    "database": _database,
    "messaging": messaging.blueprint,
    "identity": identity.blueprint,
    "image": image.blueprint,
    "placement": placement.blueprint,
    "compute": compute.blueprint,
    "network": network.blueprint,
    "block-storage": block_storage.blueprint,
    "orchestration": orchestration.blueprint,
    "dashboard": dashboard.blueprint,
}
"""By the service's name in the cluster file."""


def parts(cluster: Cluster) -> Iterator[Part]:
    """The parts of all services in the cluster file, in start order, and then the parts that they share."""
    served = tuple(_services(cluster))
    yield from served
    whole = join(served)
    yield links.blueprint(cluster, whole.constraints)
    yield watchdog.blueprint(whole.units)


def _services(cluster: Cluster) -> Iterator[Part]:
    declared = cluster.services.declared()
    own = [BLUEPRINTS[name](service, cluster) for name, service in declared.items() if name in BLUEPRINTS]
    yield from own
    if cluster.compute_nodes:
        yield hypervisor.blueprint(cluster)
    if any(isinstance(service, Api) for service in declared.values()):
        yield memcached.blueprint(cluster, tuple(cluster.nodes))
    whole = join(own)
    if whole.backends or whole.balancing:
        yield front.blueprint(cluster, whole.backends, whole.balancing)
