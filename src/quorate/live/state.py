"""The state of a running cluster as data. `reading` creates it, and `readiness` judges it."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from quorate.hosts.facts import GaleraState


@dataclass(frozen=True)
class NodeState:
    """A node, as the cluster and the node itself report it."""

    name: str
    reachable: bool
    """Its SSH daemon answers."""
    online: bool
    """It is a cluster member, and Pacemaker reports it as online, and neither pending nor in standby."""
    unclean: bool
    standby: bool
    problem: str = ""
    """Why its state couldn't be read; or empty."""
    maintenance: bool = False
    """Pacemaker doesn't start, stop or recover anything there, because the node or the whole cluster is in maintenance.
    """

    @property
    def word(self) -> str:
        """The state in short."""
        if not self.reachable:
            return "unreachable (unclean)" if self.unclean else "unreachable"
        if self.unclean or self.standby:
            return "unclean" if self.unclean else "standby"
        return "offline" if not self.online else "maintenance" if self.maintenance else "online"


@dataclass(frozen=True)
class Replica:
    """One side of a replicated volume, in DRBD's terms."""

    role: str
    """Primary, Secondary or Unknown."""
    disk: str
    """UpToDate, Inconsistent, Outdated and so on."""
    connection: str
    """Connected, SyncSource, SyncTarget, WFConnection, StandAlone and so on. Unconfigured: DRBD isn't active on this
    host.
    """
    percent_synced: float | None = None
    generations: str = ""
    """DRBD's generation identifiers, if it isn't connected (`hosts.generations`)."""


@dataclass(frozen=True)
class LoneWriter:
    """A node that writes to a replicated volume without its peer, which may lack all data since then."""

    node: str
    since: int | None
    """Seconds since 1970; None if it is unknown."""


@dataclass(frozen=True)
class ResourceState:
    """An instance of a resource on one node."""

    id: str
    node: str
    role: str
    """Started, Stopped, Promoted, Unpromoted; or the action in progress, such as Starting."""
    failed: bool = False
    disabled: bool = False
    """An operator has stopped it: `target-role=Stopped`."""


@dataclass(frozen=True)
class Backups:
    """What a host knows about one job of the schedule: backups, verifications, or copies of changes or images."""

    latest: float
    """When the latest backup was made or verified, or until when all is copied. Seconds since 1970; 0: never."""
    tried: float
    """When the host has last tried that, or asked the target."""
    problem: str
    """Why that has failed; or empty."""


@dataclass(frozen=True)
class Broker:
    """A broker of a RabbitMQ cluster."""

    listens: bool
    """It accepts clients."""
    has_data: bool
    """It has created or joined a cluster."""
    begins: bool = False
    """It is chosen to create the cluster, and hasn't done so yet."""
    leaderless: int = 0
    """The number of queues whose elections keep failing here."""


@dataclass(frozen=True)
class State:
    """The whole cluster at one moment, combined from all nodes that answered."""

    nodes: Mapping[str, NodeState]
    quorate: bool
    dc: str | None
    resources: tuple[ResourceState, ...]
    replicas: Mapping[str, Mapping[str, Replica]]
    """By volume, then by host."""
    links: Mapping[str, Mapping[str, tuple[bool, ...]]]
    """Corosync's links: by node, then by peer, whether each link is connected. The links are in the order of their
    numbers.
    """
    fencing: Mapping[str, str]
    """By node: each of its fence devices, and where that runs."""
    failed_actions: tuple[str, ...]
    active: Mapping[str, str | None]
    """By service: the active node."""
    bans: tuple[str, ...] = ()
    """Constraints that keep a resource off a node and aren't part of the design, each a sentence."""
    unheard: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By node: the networks on which no other node answers it, according to its link monitor."""
    promotable: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By primitive of a promotable clone: the nodes with a promotion score. Pacemaker never promotes another node."""
    withheld: tuple[str, ...] = ()
    """Actions that are disabled: fencing, or the management of a node or resource. Each is a sentence."""
    maintenance: tuple[str, ...] = ()
    """What an operator has set for planned work, standby or maintenance: sentences with the command that ends it."""
    starting: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By host: units of OpenStack services that are starting."""
    units_down: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By host: units that systemd should keep running, but that don't run."""
    not_listening: Mapping[str, str] = field(default_factory=dict)
    """By service with one instance, if nothing listens at its address and port on the active node: the state of its
    systemd unit there.
    """
    brokers: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By host: the members of the RabbitMQ cluster that its broker reports, itself included. Without hosts that don't
    answer.
    """
    alone: Mapping[str, LoneWriter] = field(default_factory=dict)
    """By volume: the node that has written without its peer and, until both are in sync, alone may be promoted."""
    servers: Mapping[str, GaleraState] = field(default_factory=dict)
    """By host: its server in the database's Galera cluster. Without hosts that don't answer."""

    backups: Mapping[str, Backups] = field(default_factory=dict)
    """By host of the database: its last attempt to make a scheduled backup."""
    changes: Mapping[str, Backups] = field(default_factory=dict)
    """By host of the database: its last attempt to copy the changes since the latest backup."""
    verifications: Mapping[str, Backups] = field(default_factory=dict)
    """By host of the database: its last attempt to verify a scheduled backup."""
    image_copies: Mapping[str, Backups] = field(default_factory=dict)
    """By host of the images: its last attempt to copy new ones to the backups."""
    broker_states: Mapping[str, Broker] = field(default_factory=dict)
    """By host: its broker in a RabbitMQ cluster. Without hosts that don't answer."""

    def has_arbitrator(self) -> bool | None:
        """Whether a Galera cluster has more members than healthy servers. None if no server can tell."""
        counts = [each.members for each in self.servers.values() if each.healthy and each.members]
        return max(counts) > len(counts) if counts else None

    def has_all_fence_devices(self, node: str) -> bool:
        """Whether all fence devices of a node run."""
        return all(" on " in device for device in self.fencing.get(node, "").split(", "))

    def started(self, id_: str) -> tuple[str, ...]:
        """The nodes on which a resource, or an instance of it, is started or promoted."""
        found = (each for each in self.resources if each.id == id_ and not each.failed)
        return tuple(each.node for each in found if each.node and each.role in ("Started", "Promoted"))
