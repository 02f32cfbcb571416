"""The keys of the cluster file, as written. All are optional here.

`values.py` checks single values, `defaults.py` fills in missing ones, and `checks.py` compares them with each other.
"""

from typing import Annotated, ClassVar, TypeVar, get_args

from pydantic import BeforeValidator, Field, field_validator

from quorate.cluster.canary import WrittenCanary
from quorate.cluster.ceph import WrittenCeph, WrittenPools, WrittenUsers
from quorate.cluster.findings import Path
from quorate.cluster.keys import values
from quorate.cluster.keys.schema_base import Written
from quorate.cluster.keys.schema_bmc import WrittenBmc, WrittenFenceDevice
from quorate.cluster.keys.schema_facility import (
    All,
    Any,
    Cards,
    Place,
    Waivers,
    WrittenFacility,
    WrittenPart,
    WrittenPdu,
    WrittenRack,
    WrittenWaiver,
)
from quorate.cluster.keys.service_settings import Files, Folder, Literals, Options
from quorate.cluster.keys.stores import Images, VolumeBackups, Volumes
from quorate.cluster.keys.values import word
from quorate.cluster.object_store import WrittenObjectStore
from quorate.cluster.offerings import keys as offering_keys
from quorate.cluster.openid import WrittenOpenId

MOST_NODES = 32
MOST_NETWORKS = 8
"""The limit of knet: KNET_MAX_LINK in libknet.h."""
T = TypeVar("T")
Declared = Annotated[T | None, BeforeValidator(lambda body: {} if body is None else body)]
"""A service is declared by its key alone, as in `database:`."""


class WrittenNetwork(Written):
    """One network."""

    cidr: values.Cidr = None
    uses: values.Uses = None
    vip: values.Address = None
    public_vip: values.Address = None
    link: Annotated[str | None, BeforeValidator(word("ethernet", "infiniband"))] = None
    gateway: Any = None
    fqdn: values.Fqdn = None
    mtu: values.Mtu = None
    subnets: values.Subnets = None


class WrittenLink(Written):
    """A host's link to a network."""

    address: values.Address = None
    nic: values.Interfaces = None
    via: Any = None


class WrittenHost(Written):
    """What controllers and compute nodes have in common."""

    links: dict[str, WrittenLink] = Field(default_factory=dict)
    bmc: WrittenBmc = WrittenBmc()
    rack: Place = None
    power: Any = None
    needs: All = None
    cards: Cards = None
    mtbf: values.Duration = None
    mttr: values.Duration = None


class WrittenNode(WrittenHost):
    """One controller."""

    data: values.Device = None


class WrittenGroup(WrittenHost):
    """What several compute nodes have in common."""

    availability_zone: values.Zone = None
    cpu_model: values.CpuModel = None
    reserved_memory: values.Memory = None
    settings: Files = None


class WrittenComputeNode(WrittenGroup):
    """One compute node."""

    group: values.Name = None


class WrittenBackup(Written):
    """The backups of the database."""

    to: values.BackupPlace = None
    endpoint: values.Endpoint = None
    region: values.Region = None
    every: values.BackupInterval = None
    keep: values.BackupAge = None


class WrittenDatabase(Written):
    """The database service."""

    engine: Annotated[str | None, BeforeValidator(word("mariadb"))] = None
    replicated_by: Annotated[str | None, BeforeValidator(word("drbd", "galera"))] = None
    on: values.Replicas = None
    arbitrator: values.Name = None
    member_timeout: values.MemberTimeout = None
    size: values.Size = None
    vip: values.Address = None
    port: values.Port = None
    backup: WrittenBackup | None = None
    settings: Options = None


class WrittenMessaging(Written):
    """The message broker."""

    engine: Annotated[str | None, BeforeValidator(word("rabbitmq"))] = None
    replicated_by: Annotated[str | None, BeforeValidator(word("quorum", "drbd"))] = None
    on: values.Names = None
    size: values.Size = None
    vip: values.Address = None
    port: values.Port = None
    clients: values.Sources = None
    settings: Options = None


class WrittenApi(Written):
    """What all services behind the front have."""

    ENGINE: ClassVar[str]
    NEEDS: ClassVar[tuple[str, ...]]
    """The services that it needs."""

    engine: str | None = None
    on: values.Names = None
    settings: Files = None
    files: Folder = None

    @field_validator("engine", mode="before")
    @classmethod
    def _only_engine(cls, value: object) -> object:
        return word(cls.ENGINE)(value)


class WrittenIdentity(WrittenApi):
    """Identity."""

    ENGINE, NEEDS = "keystone", ("database",)
    openid: Declared[WrittenOpenId] = None


class WrittenImage(WrittenApi):
    """Image."""

    ENGINE, NEEDS = "glance", ("database", "identity")
    store: Images = None
    size: values.Size = None


class WrittenPlacement(WrittenApi):
    """Placement."""

    ENGINE, NEEDS = "placement", ("database", "identity")


class WrittenCompute(WrittenApi):
    """Compute's control plane."""

    ENGINE, NEEDS = "nova", ("database", "messaging", "identity", "image", "placement")
    disks: Annotated[str | None, BeforeValidator(word("local", "ceph"))] = None
    evacuate: values.Flag = None
    evacuate_after: values.Silence = None
    evacuate_at_most: values.Count = None
    evacuate_impaired: values.Flag = None
    move_encrypted: values.Flag = None
    processes: values.Processes = None
    max_processes: values.Processes = None


class WrittenProviderNetwork(Written):
    """A physical network for servers and routers."""

    nic: values.Interface = None
    on: values.Names = None
    nics: dict[str, values.Interface] = Field(default_factory=dict)
    vlans: values.VlanRanges = None
    mtu: values.Mtu = None
    via: Any = None
    switches: dict[str, Any] = Field(default_factory=dict)


class WrittenNetworkService(WrittenApi):
    """The Network service, not one of the networks between the nodes."""

    ENGINE, NEEDS = "neutron", ("database", "messaging", "identity")
    provider_networks: dict[str, WrittenProviderNetwork] = Field(default_factory=dict)
    gateways: values.Names = None
    resolvers: values.Addresses = None
    probe_interval: values.ProbeInterval = None
    processes: values.Processes = None
    max_processes: values.Processes = None


class WrittenBlockStorage(WrittenApi):
    """Block storage."""

    ENGINE, NEEDS = "cinder", ("database", "messaging", "identity")
    store: Volumes = None
    size: values.Size = None
    vip: values.Address = None
    backup: VolumeBackups = None


class WrittenOrchestration(WrittenApi):
    """Orchestration."""

    ENGINE, NEEDS = "heat", ("database", "messaging", "identity")
    template_sources: values.Destinations = None


class WrittenKeyManager(WrittenApi):
    """The key manager."""

    ENGINE, NEEDS = "barbican", ("database", "identity")


class WrittenLoadBalancer(WrittenApi):
    """Load balancers."""

    ENGINE, NEEDS = "octavia", ("database", "identity", "network")


class WrittenDashboard(WrittenApi):
    """The dashboard."""

    ENGINE, NEEDS = "horizon", ("identity",)
    settings: Literals = None


class WrittenServices(Written):
    """The services."""

    database: Declared[WrittenDatabase] = None
    messaging: Declared[WrittenMessaging] = None
    identity: Declared[WrittenIdentity] = None
    image: Declared[WrittenImage] = None
    placement: Declared[WrittenPlacement] = None
    compute: Declared[WrittenCompute] = None
    network: Declared[WrittenNetworkService] = None
    block_storage: Declared[WrittenBlockStorage] = Field(default=None, alias="block-storage")
    orchestration: Declared[WrittenOrchestration] = None
    key_manager: Declared[WrittenKeyManager] = Field(default=None, alias="key-manager")
    load_balancer: Declared[WrittenLoadBalancer] = Field(default=None, alias="load-balancer")
    dashboard: Declared[WrittenDashboard] = None
    object_store: Declared[WrittenObjectStore] = Field(default=None, alias="object-store")

    def apis(self) -> dict[str, WrittenApi]:
        """The declared services behind the front, by name."""
        return {key: body for key, (_, body) in zip(self.keys(), self, strict=True) if isinstance(body, WrittenApi)}


_SECTIONS = {field.alias or name: get_args(field.annotation)[0] for name, field in WrittenServices.model_fields.items()}
APIS: dict[str, type[WrittenApi]] = {key: each for key, each in _SECTIONS.items() if issubclass(each, WrittenApi)}
ENGINES = {key: each.ENGINE for key, each in APIS.items()}
DEPENDS_ON = {key: each.NEEDS for key, each in APIS.items()}


class WrittenObjective(Written):
    """The objective of a service."""

    downtime: values.Duration = None
    lost_writes: values.LostWrites = None
    per_year: values.Duration = None


class WrittenLimits(Written):
    """What clients outside the cloud may take of the APIs."""

    connections: values.Connections = None
    connections_per_source: values.Connections = None
    logins_per_minute: values.Logins = None
    failed_logins_per_minute: values.Logins = None
    body_size: values.BodySize = None
    exempt: values.Sources = None


class WrittenCluster(Written):
    """The whole file. Its short forms have been expanded before (`short_forms`, `ranges`)."""

    cluster: values.Name = None
    nodes: Annotated[dict[str, WrittenNode], Field(max_length=MOST_NODES)] | None = None
    compute_nodes: dict[str, WrittenComputeNode] = Field(default_factory=dict, alias="compute-nodes")
    compute_groups: dict[str, WrittenGroup] = Field(default_factory=dict, alias="compute-groups")
    openstack: values.Release = None
    region: values.Region = None
    ssh_user: values.Login = None
    metrics_port: values.Port = None
    purge_after: values.Days = None
    firewall: Annotated[str | None, BeforeValidator(word("strict", "basic"))] = None
    limits: WrittenLimits = WrittenLimits()
    networks: Annotated[dict[str, WrittenNetwork], Field(max_length=MOST_NETWORKS)] | None = None
    token: values.Token = None
    disk_timeout: values.DiskTimeout = None
    ceph: Declared[WrittenCeph] = None
    services: WrittenServices = WrittenServices()
    offerings: offering_keys.WrittenOfferings = offering_keys.WrittenOfferings()
    canary: Declared[WrittenCanary] = None
    objectives: dict[str, WrittenObjective] = Field(default_factory=dict)
    facility: WrittenFacility = WrittenFacility()
    waivers: Waivers = ()


SHAPE: dict[tuple[str, ...], type[Written]] = {
    (): WrittenCluster,
    ("nodes", "NODE"): WrittenNode,
    ("nodes", "NODE", "links", "NETWORK"): WrittenLink,
    ("nodes", "NODE", "bmc"): WrittenBmc,
    ("nodes", "NODE", "bmc", "outlets", "OUTLET"): WrittenFenceDevice,
    ("compute-nodes", "NODE"): WrittenComputeNode,
    ("compute-nodes", "NODE", "links", "NETWORK"): WrittenLink,
    ("compute-nodes", "NODE", "bmc"): WrittenBmc,
    ("compute-nodes", "NODE", "bmc", "outlets", "OUTLET"): WrittenFenceDevice,
    ("networks", "NETWORK"): WrittenNetwork,
    ("ceph",): WrittenCeph,
    ("ceph", "pools"): WrittenPools,
    ("ceph", "users"): WrittenUsers,
    ("services",): WrittenServices,
    **{("services", key): section for key, section in _SECTIONS.items()},
    ("services", "database", "backup"): WrittenBackup,
    ("services", "identity", "openid"): WrittenOpenId,
    ("services", "network", "provider_networks", "NETWORK"): WrittenProviderNetwork,
    **offering_keys.SHAPE,
    ("limits",): WrittenLimits,
    ("canary",): WrittenCanary,
    ("objectives", "SERVICE"): WrittenObjective,
    ("facility",): WrittenFacility,
    ("facility", "racks", "RACK"): WrittenRack,
    ("facility", "racks", "RACK", "pdus", "PDU"): WrittenPdu,
    ("facility", "KIND", "PART"): WrittenPart,
    ("waivers", "WAIVER"): WrittenWaiver,
}
"""Every section of the file with its own keys. Words in capitals stand for names that the user chooses."""


def model_at(path: Path) -> type[Written]:
    """The model of the section at a path of the file."""
    if path[:1] == ("compute-groups",):
        return model_at(("compute-nodes", *path[1:])) if path[2:] else WrittenGroup
    return next(
        model
        for pattern, model in SHAPE.items()
        if len(pattern) == len(path)
        and all(word == key or word.isupper() for word, key in zip(pattern, path, strict=True))
    )
