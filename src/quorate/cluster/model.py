"""The cluster file as typed data, with every default filled in. Pure: no disk, no network.

Only `loading.load` makes a `Cluster`, from a file. `defaults.py` fills in all missing values, so other code
never has to distinguish written values from defaults.
"""

import enum
from collections.abc import Iterable
from datetime import timedelta
from ipaddress import IPv4Address, IPv4Interface, IPv4Network
from typing import Any

from pydantic import BaseModel, ConfigDict, Field

from quorate.cluster.facility import Facility, Need, Waiver
from quorate.cluster.limits import Limits
from quorate.cluster.offerings.model import Offerings
from quorate.cluster.releases import DEFAULT, RELEASES, Release

SINGLE_THREADED_PROCESSES = 8
"""The usual number of processes of an API with one thread per process, on a small host."""
LARGEST_SIZE = 4
"""See `Cluster.size`. With more processes, the APIs could use up the database's connections."""
CEPH = "ceph"
"""The section of the cluster file, and the store that refers to it."""
REGION, SSH_USER = "RegionOne", "root"


class Model(BaseModel):
    """Immutable. An unknown key is an error."""

    model_config = ConfigDict(extra="forbid", frozen=True)


class Use(enum.StrEnum):
    """A use of a network."""

    SSH = "ssh"
    RING = "ring"
    REPLICATION = "replication"
    API = "api"
    TUNNEL = "tunnel"
    MIGRATION = "migration"
    STORAGE = "storage"


class Network(Model):
    """One network that nodes have links to."""

    name: str
    cidr: IPv4Network
    uses: frozenset[Use]
    vip: IPv4Interface | None = None
    """An address of the front, through which clients reach all API services (`fronts`)."""
    public_vip: IPv4Interface | None = None
    """The front's address for users, if it is in the same subnet as that for services."""
    link: str = "ethernet"
    """`ethernet` or `infiniband`."""
    gateway: Need | None = None
    """The routers to its clients on other networks."""
    fqdn: str | None = None
    """The DNS name of `public_vip`, or else of `vip`."""
    mtu: int | None = None
    subnets: tuple[IPv4Network, ...] = ()
    """Further address ranges behind routers, for compute nodes."""

    def range_of(self, address: IPv4Address) -> IPv4Network:
        """The subnet with this address, or else `cidr`."""
        return next((each for each in self.subnets if address in each), self.cidr)


def fronts(networks: Iterable[Network]) -> list[Network]:
    """The networks with an API address: the internal one, and then the public one if there are two."""
    found = [each for each in networks if each.vip and Use.API in each.uses][:2]
    return sorted(found, key=lambda each: Use.SSH not in each.uses)


class Link(Model):
    """A node's link to a network."""

    network: str
    address: IPv4Interface
    nics: tuple[str, ...] = ()
    """The interface with the address, or the interfaces of the bond with it. Empty if not written."""
    via: Need | None = None
    """The switches that it is connected to."""

    @property
    def nic(self) -> str | None:
        """The interface's name. None for a bond or an alias, or if not written."""
        return self.nics[0] if len(self.nics) == 1 and ":" not in self.nics[0] else None


class FenceDevice(Model):
    """What switches a node off: an outlet of a PDU, or its BMC."""

    agent: str | None = None
    """One of fence-agents. None for a BMC with `ipmi` or `redfish`."""
    package: str | None = None
    options: dict[str, Any] = {}
    """Of the agent. A secret is `{"secret": NAME}`."""
    timeout: timedelta
    """The limit for one request, and for each change of the power state."""
    wait: timedelta
    """The time between a change of the power state and the first question about it."""
    via: Need | None = None
    power: Need | None = None

    @property
    def address(self) -> IPv4Address | str:
        """Its address or DNS name. Empty if the options have none."""
        written = str(self.options.get("ip", self.options.get("ipaddr", "")))
        try:
            return IPv4Address(written)
        except ValueError:
            return written


class Bmc(FenceDevice):
    """The BMC through which other nodes fence this one. Its password is a secret and never in the file."""

    ipmi: IPv4Address | str | None = None
    redfish: IPv4Address | str | None = None
    port: int | None = None
    user: str = ""
    cipher: int | None = None
    privilege: str | None = None
    ca: str | None = None
    verify: bool | None = None
    outlets: dict[str, FenceDevice] = {}
    """The second fencing level: all of them must be off."""

    @property
    def kind(self) -> str:
        """The key that says how to reach it."""
        return "ipmi" if self.ipmi else "redfish" if self.redfish else "agent"

    @property
    def address(self) -> IPv4Address | str:
        """Its address or DNS name."""
        return self.ipmi or self.redfish or super().address


class Host(Model):
    """A host with its links, and its place in the facility."""

    name: str
    links: dict[str, Link]
    rack: str | None = None
    power: Need | None = None
    needs: Need | None = None
    """Other parts that it needs."""
    cards: dict[str, tuple[str, ...]] = {}
    """Network adapters with their interfaces."""
    mtbf: timedelta | None = None
    mttr: timedelta | None = None

    def address_on(self, network: str) -> IPv4Address:
        """The host's address on a network that it has a link to."""
        return self.links[network].address.ip


class Node(Host):
    """One controller."""

    bmc: Bmc
    data: str
    """The block device that holds replicated data, as a stable path."""


class ComputeNode(Host):
    """A host for Nova's servers. One with the name of a controller is that host, and has its hardware."""

    bmc: Bmc | None = None
    availability_zone: str | None = None
    cpu_model: str | None = None
    reserved_memory: int | None = None
    """Bytes that Nova gives to no server."""
    settings: dict[str, Any] = {}
    """Options of Nova by section and file, as written. They have priority over those of the service."""


class Backup(Model):
    """Where `quorate backup` stores backups."""

    to: str
    """A folder on the operator's machine, `ssh://...` or `s3://...` (`backup_places`)."""
    endpoint: str | None = None
    """The URL of the S3 server. None: Amazon's."""
    region: str | None = None
    """The region of S3, which is part of a request's signature."""
    every: timedelta | None = None
    """The nodes make a backup so often. None: only the operator does."""
    keep: timedelta | None = None
    """The nodes delete their backups after this time. None: never."""


class Database(Model):
    """MariaDB with a virtual IP address: on a replicated volume, or as a Galera cluster."""

    engine: str
    replicated_by: str
    """`drbd` or `galera`."""
    on: tuple[str, ...]
    size: int
    """Bytes of the replicated volume; with `galera`, the expected size of the data."""
    vip: IPv4Interface
    port: int
    backup: Backup | None = None
    settings: dict[str, Any] = {}
    """MariaDB's variables, as written."""
    arbitrator: str | None = None
    """With `galera` on two nodes: the third member, which has a vote and no data."""
    member_timeout: timedelta | None = None
    """With `galera`: the time after which a silent member is evicted."""


class Messaging(Model):
    """RabbitMQ: a cluster of brokers with quorum queues, or one broker on a replicated volume."""

    engine: str
    replicated_by: str
    """`quorum` or `drbd`."""
    on: tuple[str, ...]
    size: int | None = None
    """Bytes of the replicated volume, with `drbd`."""
    vip: IPv4Interface | None = None
    """The virtual IP address of the broker, with `drbd`."""
    port: int
    settings: dict[str, Any] = {}
    """Keys of rabbitmq.conf, as written."""
    clients: tuple[IPv4Network, ...] = ()
    """Sources outside the cloud that a strict firewall admits."""


class Store(Model):
    """Where images or volumes are. `options` go to the service unchanged, except `export` and `mount_options`."""

    kind: str
    """`drbd`, `ceph`, a name from `stores.py`, or the path of a driver's class."""
    options: dict[str, str] = {}


class Api(Model):
    """An OpenStack service that is active on every node of `on`, behind the front."""

    engine: str
    on: tuple[str, ...]
    settings: dict[str, Any] = {}
    """Options by section and file, as written. For the dashboard, the names of its settings."""
    files: str | None = None
    """The folder with the site's own files for the service, as written."""
    contents: dict[str, bytes] = Field(default={}, repr=False)
    """The files in it, by their paths there. They aren't in the cluster file: the command line reads them."""


class OpenId(Model):
    """A provider of OpenID Connect."""

    issuer: str
    client_id: str
    cli_client_id: str | None = None
    """A second client, without a secret, for the users' own programs."""
    ca: str | None = None
    jwks_uri: str | None = None
    """The keys that verify access tokens. None: the provider does, if it has introspection."""
    label: str
    scopes: tuple[str, ...]
    user_claim: str
    groups_claim: str


class Identity(Api):
    """Keystone."""

    openid: OpenId | None = None


class Orchestration(Api):
    """Heat."""

    template_sources: tuple[IPv4Network, ...] = ()
    """Where users' URLs may lead, besides public addresses."""


class Image(Api):
    """Glance. With the store `drbd` it is active on one node, where the volume is mounted."""

    store: Store
    size: int | None = None
    """Bytes of the replicated volume, with the store `drbd`."""


Vlans = tuple[int, int]
"""A range of VLAN IDs: the first and the last one."""


class ProviderNetwork(Model):
    """A physical network for servers and routers: Neutron's "physical network"."""

    name: str
    nic: str
    """The interface that connects a host with it."""
    on: tuple[str, ...]
    """The hosts with such an interface."""
    nics: dict[str, str] = {}
    """By host: interfaces with another name than `nic`."""
    vlans: tuple[Vlans, ...] = ()
    """Neutron chooses the ID of a new VLAN network from these ranges. Empty: from all IDs."""
    mtu: int | None = None
    """None: Neutron's default, and that of the interface."""
    via: Need | None = None
    """The switches that the interfaces are connected to."""
    switches: dict[str, Need] = {}
    """By host: other switches than `via`."""

    def interface(self, host: str) -> str:
        """The interface of a host in `on`."""
        return self.nics.get(host, self.nic)


class SingleThreadedApi(Api):
    """Nova or Neutron. Each process of their APIs handles one request at a time."""

    processes: int = SINGLE_THREADED_PROCESSES
    """The processes of its API on each node, if the nodes are small."""
    max_processes: int = SINGLE_THREADED_PROCESSES * LARGEST_SIZE
    """The limit on larger nodes."""

    def processes_at(self, size: int) -> int:
        """The processes of its API on each node of a `Cluster.size`."""
        return min(self.processes * size, self.max_processes)


class Evacuation(Model):
    """When a compute node is fenced, and its servers start on others."""

    after: timedelta
    at_most: int
    """If more nodes are silent together, none is fenced."""
    impaired: bool = False
    """Whether servers also leave a node that answers, but has lost its storage or a network, or hangs."""


class Compute(SingleThreadedApi):
    """Nova."""

    disks: str = "local"
    """Where servers have the disks that aren't volumes: `local` or `ceph`."""
    evacuation: Evacuation | None = None
    move_encrypted: bool = False
    """Whether Nova's account may read the keys of all volumes."""


class NetworkService(SingleThreadedApi):
    """Neutron."""

    provider_networks: dict[str, ProviderNetwork] = {}
    gateways: tuple[str, ...] = ()
    """The hosts through which routers reach provider networks."""
    resolvers: tuple[IPv4Address, ...] = ()
    """For servers in subnets without their own. Empty: those of the controllers."""
    probe_interval: timedelta | None = None
    """Silence after which OVN's databases and their clients test a connection. None: OVSDB's default."""


class BlockStorage(Api):
    """Cinder. With the store `drbd` its volumes are on a replicated volume, and exported by the node that has it."""

    store: Store | None = None
    """None: the site's own back ends, or a volume group that isn't replicated."""
    size: int | None = None
    """Bytes of the replicated volume, with the store `drbd`."""
    vip: IPv4Interface | None = None
    """The virtual IP address of the iSCSI targets, with the store `drbd`."""
    backup: Store | None = None
    """The external store for backups of volumes. None: Cinder makes no backups."""


class Gateway(Model):
    """A RADOS Gateway of the site."""

    address: IPv4Address
    port: int
    has_tls: bool

    @property
    def socket(self) -> str:
        """`ADDRESS:PORT`."""
        return f"{self.address}:{self.port}"


class ObjectStore(Model):
    """The site's gateways, behind the front."""

    gateways: tuple[Gateway, ...]
    certificate_name: str | None = None
    """None: any certificate of their CA is accepted."""

    @property
    def has_tls(self) -> bool:
        """All gateways have it, or none."""
        return all(each.has_tls for each in self.gateways)


class Services(Model):
    """The declared services, in start order."""

    model_config = ConfigDict(extra="forbid", frozen=True, populate_by_name=True)

    database: Database | None = None
    messaging: Messaging | None = None
    identity: Identity | None = None
    image: Image | None = None
    placement: Api | None = None
    compute: Compute | None = None
    network: NetworkService | None = None
    block_storage: BlockStorage | None = Field(default=None, alias="block-storage")
    orchestration: Orchestration | None = None
    key_manager: Api | None = Field(default=None, alias="key-manager")
    load_balancer: Api | None = Field(default=None, alias="load-balancer")
    dashboard: Api | None = None
    object_store: ObjectStore | None = Field(default=None, alias="object-store")

    def declared(self) -> "dict[str, Database | Messaging | Api]":
        """The services that the nodes run, by their key in the cluster file, in start order."""
        return {name.replace("_", "-"): body for name, body in self if isinstance(body, Database | Messaging | Api)}


def is_replicated(service: Database | Messaging | Api) -> bool:
    """Whether a service has a DRBD volume, and therefore exactly two hosts."""
    if isinstance(service, Image | BlockStorage):
        return service.store is not None and service.store.kind == "drbd"
    return isinstance(service, Database | Messaging) and service.replicated_by == "drbd"


class Ceph(Model):
    """A Ceph cluster that the site has. Its uses are `images`, `volumes`, `backups` and `servers`."""

    monitors: tuple[IPv4Address, ...]
    pools: dict[str, str]
    users: dict[str, str]
    """By use, as the pools; without `client.`."""
    volume_types: dict[str, str] = {}
    """The pool of each."""


class Canary(Model):
    """A server that an ordinary member starts and deletes on a schedule."""

    image: str
    flavor: str
    network: str
    """The external network for its floating IP."""
    every: timedelta
    timeout: timedelta
    """For each step."""


class Objective(Model):
    """The objective of a service: the permitted downtime and data loss after one failure."""

    downtime: timedelta
    lost_writes: int
    per_year: timedelta | None = None
    """The permitted downtime in a year. None: no objective."""


class Cluster(Model):
    """A complete cluster."""

    name: str
    nodes: dict[str, Node]
    networks: dict[str, Network]
    token: timedelta
    """Time without Corosync's token after which a node is lost."""
    disk_timeout: timedelta
    """Time without progress after which the disk under a primary counts as hanging, and its node is fenced."""
    services: Services
    objectives: dict[str, Objective]
    """By service name. Every declared service has one."""
    facility: Facility = Facility()
    waivers: tuple[Waiver, ...] = ()
    compute_nodes: dict[str, ComputeNode] = {}
    ceph: Ceph | None = None
    canary: Canary | None = None
    offerings: Offerings = Offerings()
    region: str = REGION
    ssh_user: str = SSH_USER
    metrics_port: int | None = None
    """Of the exporter for Prometheus. None: there is none."""
    purge_after: timedelta | None = None
    """The age at which deleted rows are removed. None: never."""
    firewall: str | None = None
    """`strict` or `basic`. None: `basic`, and the site hasn't chosen."""
    limits: Limits = Limits()
    size: int = 1
    """The factor for the processes of APIs. It isn't in the file: `plan` and `apply` measure it on the controllers."""
    openstack: str = DEFAULT.name
    """The name of the release."""
    service_releases: dict[str, str] = {}
    """During an upgrade: the services whose programs on the controllers have another release. Not in the file."""
    compute_releases: dict[str, str] = {}
    """The same by compute node, for all its programs."""
    package_locks: dict[str, str] = {}
    """By release: the text of the site's own lock, from the state folder."""

    def release_of(self, service: str) -> Release:
        """The release of a service on the controllers."""
        return RELEASES[self.service_releases.get(service, self.openstack)]

    def release_on(self, compute_node: str) -> Release:
        """The release of a compute node's programs."""
        return RELEASES[self.compute_releases.get(compute_node, self.openstack)]

    @property
    def has_strict_firewall(self) -> bool:
        """Whether it also closes the brokers, and the ports of compute nodes."""
        return self.firewall == "strict"

    @property
    def ceph_uses(self) -> tuple[str, ...]:
        """What the services store in Ceph."""
        image, volumes, compute = self.services.image, self.services.block_storage, self.services.compute
        stores = {
            "images": image and image.store.kind,
            "volumes": volumes and volumes.store and volumes.store.kind,
            "backups": volumes and volumes.backup and volumes.backup.kind,
            "servers": compute and compute.disks,
        }
        return tuple(use for use, store in stores.items() if store == CEPH)

    @property
    def evacuation(self) -> Evacuation | None:
        """None if servers wait for their compute node."""
        return self.services.compute.evacuation if self.services.compute else None

    @property
    def openid(self) -> OpenId | None:
        """None if users log in only at Keystone itself."""
        return self.services.identity.openid if self.services.identity else None

    @property
    def all_hosts(self) -> dict[str, Node | ComputeNode]:
        """The controllers and the compute nodes."""
        return {**self.nodes, **self.dedicated_nodes}

    @property
    def dedicated_nodes(self) -> dict[str, ComputeNode]:
        """The compute nodes that aren't controllers."""
        return {name: node for name, node in self.compute_nodes.items() if name not in self.nodes}

    def host(self, name: str) -> Node | ComputeNode:
        """A controller or a compute node."""
        return self.nodes.get(name) or self.compute_nodes[name]

    def place_of(self, host: str) -> tuple[str, str]:
        """The path of a host in the cluster file."""
        return "nodes" if host in self.nodes else "compute-nodes", host

    def networks_for(self, use: Use) -> list[Network]:
        """The networks with this use, in the order of the file."""
        return [network for network in self.networks.values() if use in network.uses]

    @property
    def front(self) -> IPv4Interface:
        """The address of all API services; of two, the internal one. Only for clusters with such a service."""
        address = fronts(self.networks.values())[0].vip
        assert address, "the defaults give the first network for `api` one"
        return address

    @property
    def public_front(self) -> IPv4Interface | None:
        """The API address for users, if they have their own."""
        found = fronts(self.networks.values())
        return found[1].vip if found[1:] else next((each.public_vip for each in found), None)

    @property
    def public_name(self) -> str | None:
        """The DNS name of the APIs for users."""
        return next((each.fqdn for each in reversed(fronts(self.networks.values()))), None)

    @property
    def internal_name(self) -> str | None:
        """The DNS name of the APIs for services. The name on a single network is for users only."""
        found = fronts(self.networks.values())
        return found[0].fqdn if found[1:] else None

    @property
    def public_host(self) -> str:
        """The name or address in users' URLs."""
        return self.public_name or str((self.public_front or self.front).ip)

    @property
    def has_public_endpoints(self) -> bool:
        """Whether users have other URLs than the services."""
        return bool(self.public_front or self.public_name)

    def carrier(self, use: Use) -> Network:
        """The first network with this use, or else the first one for `ssh`."""
        return (self.networks_for(use) or self.networks_for(Use.SSH))[0]

    def address_for(self, use: Use, host: str) -> IPv4Address:
        """A host's address on the `carrier` of this use."""
        return self.host(host).address_on(self.carrier(use).name)

    def provider_interfaces(self, host: str) -> dict[str, str]:
        """By provider network: the interface that connects a host to it."""
        networks = self.services.network.provider_networks if self.services.network else {}
        return {name: each.interface(host) for name, each in networks.items() if host in each.on}

    def internal_address(self, host: str) -> IPv4Address:
        """The address on which a host's services listen for other hosts: on the first network for `ssh`."""
        return self.ssh_address(host)

    def ssh_address(self, host: str) -> IPv4Address:
        """The address of a host's SSH daemon on a real site."""
        return self.address_for(Use.SSH, host)
