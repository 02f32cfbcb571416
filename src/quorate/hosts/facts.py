"""Facts about a host: those that are requested, and those that an inspection has found. Plain data."""

import dataclasses
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self


@dataclass(frozen=True, order=True)
class Login:
    """An account of a service. The password is tested where the service runs (`node/inspection/logins.py`)."""

    service: str
    """`identity` or `messaging`."""
    name: str
    password: str = field(repr=False)
    domain: str = ""
    """The name of its domain in Identity, if that isn't the default one."""

    def is_refused(self, state: "HostState") -> bool:
        """The service on this host has rejected the password. Without an answer it counts as accepted."""
        return state.logins.get((self.service, self.name)) is False


@dataclass(frozen=True)
class Request:
    """The facts to collect on a host; `|` combines requests. The fields are those of `node/inspection/host.py` and
    `logins`.
    """

    packages: frozenset[str] = frozenset()
    files: frozenset[str] = frozenset()
    units: frozenset[str] = frozenset()
    addresses: frozenset[str] = frozenset()
    interfaces: frozenset[str] = frozenset()
    listeners: frozenset[str] = frozenset()
    devices: frozenset[str] = frozenset()
    modules: frozenset[str] = frozenset()
    cluster: frozenset[str] = frozenset()
    schemas: frozenset[str] = frozenset()
    cells: frozenset[str] = frozenset()
    hypervisors: frozenset[str] = frozenset()
    variables: frozenset[str] = frozenset()
    revisions: frozenset[str] = frozenset()
    keys: frozenset[str] = frozenset()
    mountpoints: frozenset[str] = frozenset()
    texts: frozenset[str] = frozenset()
    reports: frozenset[str] = frozenset()
    lines: frozenset[tuple[str, str]] = frozenset()
    numbers: frozenset[str] = frozenset()
    own: frozenset[str] = frozenset()
    logins: frozenset[Login] = frozenset()
    catalogue: str = ""
    broker: str = ""
    galera: str = ""
    router: str = ""
    volume_group: str = ""
    pending: str = ""
    folders: frozenset[str] = frozenset()
    servers: frozenset[str] = frozenset()
    cinder: str = ""
    clock: bool = False
    brief: bool = False
    reserves: str = ""

    def __or__(self, other: Self) -> "Request":
        """Both requests in one."""
        return Request(
            **{
                each.name: getattr(self, each.name) | getattr(other, each.name)
                if isinstance(getattr(self, each.name), frozenset)
                else getattr(self, each.name) or getattr(other, each.name)
                for each in dataclasses.fields(self)
            }
        )

    def as_json(self) -> dict[str, object]:
        """The request for `node/inspection/host.py`: only fields with a value, in a stable order, and no passwords."""
        asked = {each.name: getattr(self, each.name) for each in dataclasses.fields(self) if each.name != "logins"}
        return {
            name: sorted(value) if isinstance(value, frozenset) else value for name, value in asked.items() if value
        }


@dataclass(frozen=True)
class Release:
    """The distribution, from os-release(5)."""

    id: str = ""
    version: str = ""
    name: str = ""


@dataclass(frozen=True)
class Clock:
    """The state of time synchronisation."""

    has_daemon: bool
    is_synchronised: bool


@dataclass(frozen=True)
class FileState:
    """An existing file."""

    sha256: str
    mode: int
    owner: str
    group: str
    written: float = 0.0
    """When its content was last changed, in seconds since 1970."""


@dataclass(frozen=True)
class OwnFile:
    """A file of Quorate, and the accounts in it."""

    sql: tuple[str, ...] = ()
    """In the database."""
    identity: tuple[str, ...] = ()
    """In Identity."""
    domains: tuple[str, ...] = ()
    """Domains in Identity for users that the service creates."""


@dataclass(frozen=True)
class KeysState:
    """A folder of numbered keys."""

    mode: int
    owner: str
    group: str
    keys: Mapping[int, FileState]


@dataclass(frozen=True)
class Revisions:
    """The revision files in a folder."""

    known: frozenset[str] = frozenset()
    beneath: frozenset[str] = frozenset()
    """Revisions that others are based on."""


@dataclass(frozen=True)
class SqlState:
    """The SQL server on this host: the requested schemas, and Identity's catalogue."""

    error: str = ""
    databases: frozenset[str] = frozenset()
    aside: frozenset[str] = frozenset()
    """Databases of services that left the cluster file, asked for or not."""
    accounts: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    """Plugin and password hash, by name."""
    old_passwords: Mapping[str, tuple[str, ...]] = field(default_factory=dict, kw_only=True)
    """The hashes of further passwords, for the accounts that have any."""
    encrypted: frozenset[str] = frozenset()
    """The accounts that require TLS."""
    grants: frozenset[tuple[str, str]] = frozenset()
    """(account, database) with all privileges."""
    revisions: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The rows of `alembic_version`, by database."""
    unfinished: frozenset[str] = frozenset()
    """Databases with the mark of a first migration."""
    variables: Mapping[str, str] = field(default_factory=dict)
    """Global variables of the server."""
    regions: frozenset[str] = frozenset()
    services: Mapping[str, tuple[str, str, bool]] = field(default_factory=dict)
    """Type, name and whether it is enabled, by id."""
    endpoints: frozenset[tuple[str, str, str, str]] = frozenset()
    """(service id, interface, region, URL) of the enabled endpoints."""
    mappings: Mapping[tuple[str, str, str], object] = field(default_factory=dict, kw_only=True)
    """The rules of each enabled identity provider, by its id, protocol and issuer."""
    projects: frozenset[str] = frozenset()
    roles: frozenset[tuple[str, str, str]] = frozenset()
    """(account, project, role)."""
    administrators: frozenset[tuple[str, str, str]] = frozenset()
    """(account, domain, role), for accounts in the domain itself."""
    not_exempt: frozenset[tuple[str, str]] = field(default=frozenset(), kw_only=True)
    """(account, domain) of those that Keystone may lock, or whose password may expire. The default domain is empty."""
    second_passwords: Mapping[tuple[str, str], str] = field(default_factory=dict, kw_only=True, repr=False)
    """By account and domain: the hash of its second password in Identity."""
    cells: Mapping[tuple[str, str], tuple[str, str, str]] = field(default_factory=dict)
    """Id, database address and broker addresses, by Nova's API database and the cell's name. Without passwords."""
    hypervisors: Mapping[str, bool] = field(default_factory=dict)
    """Whether nova-compute has reported lately, by host."""
    reported: Mapping[str, str] = field(default_factory=dict, kw_only=True, compare=False)
    """The time of that report, as the database prints it."""
    servers: Mapping[str, int] = field(default_factory=dict)
    """The number of servers on each compute node that has any."""
    zones: Mapping[str, str] = field(default_factory=dict)
    """The availability zone of each compute node that is in one."""
    mapped: frozenset[str] = frozenset()
    """The hosts on which Nova's scheduler starts servers."""
    cinder: frozenset[str] = frozenset()
    """The programs of Cinder that have reported lately."""
    volume_types: Mapping[str, str] = field(default_factory=dict, kw_only=True)
    """The back end of each type that names one."""
    declared_types: frozenset[str] = field(default=frozenset(), kw_only=True)
    """The volume types that `apply` has created."""
    used_types: frozenset[str] = field(default=frozenset(), kw_only=True)
    """Those with volumes."""
    idle_backends: frozenset[str] = field(default=frozenset(), kw_only=True)
    """Cinder's hosts for further pools that have no volumes."""
    unfilled: frozenset[str] = frozenset()
    """The databases with tables, but without their standard content."""
    releases: Mapping[str, str] = field(default_factory=dict, kw_only=True)
    """By database: its recorded release of OpenStack."""


@dataclass(frozen=True)
class SystemIds:
    """UIDs and GIDs by name: those of system users and groups, and the requested ones."""

    users: Mapping[str, int] = field(default_factory=dict)
    groups: Mapping[str, int] = field(default_factory=dict)


@dataclass(frozen=True)
class UnitState:
    """A systemd unit in the terms of systemctl(1). `load` is "not-found" if it doesn't exist."""

    load: str
    enabled: str
    active: str
    stale: bool
    """Its file has changed, and systemd hasn't reloaded it."""
    started: float = 0.0
    """When it last began to start, in seconds since 1970."""
    changed: float = 0.0
    """When its state last changed, which includes a reload."""


@dataclass(frozen=True)
class DeviceState:
    """The device or file at a path."""

    real: str
    block: bool
    bytes: int = 0
    read_only: bool = False
    signature: Mapping[str, str] = field(default_factory=dict)
    """TYPE, PTTYPE, LABEL and UUID from blkid(8); empty without a signature."""
    ambiguous: bool = False
    mounted: tuple[str, ...] = ()
    holders: tuple[str, ...] = ()
    partitions: tuple[str, ...] = ()
    blank: bool | None = None
    """No signature, and the first and last MiB are zero; None if this wasn't checked."""


@dataclass(frozen=True)
class LogicalVolume:
    """An LVM logical volume."""

    bytes: int
    tags: frozenset[str]
    active: bool


@dataclass(frozen=True)
class VolumeGroup:
    """An LVM volume group. Sizes are in bytes."""

    tags: frozenset[str]
    free: int
    volumes: Mapping[str, LogicalVolume]


@dataclass(frozen=True)
class Lvm:
    """The LVM objects of a host, or the error that LVM returned."""

    groups: Mapping[str, VolumeGroup] = field(default_factory=dict)
    error: str = ""


@dataclass(frozen=True)
class DrbdState:
    """An active DRBD device, from /proc/drbd: this side, and the peer as this side knows it."""

    connection: str
    role: str
    peer_role: str
    disk: str
    peer_disk: str
    percent: float | None
    out_of_sync: int | None
    """Bytes."""
    generations: str = ""
    """Its generation identifiers, if it isn't connected (`hosts.generations`)."""


@dataclass(frozen=True)
class CommandOutput:
    """The output of a cluster tool. Status 127: not installed; 124: it took too long."""

    status: int
    stdout: str
    stderr: str


@dataclass(frozen=True)
class GaleraState:
    """The state of a Galera server, as `node/galera/state.py` tells it."""

    healthy: bool
    """It can execute statements."""
    state: str
    """Galera's name for it, such as Synced; empty while the server doesn't run."""
    waits: str = ""
    """What its start waits for, as a clause; or empty."""
    unknown: tuple[str, ...] = ()
    """The nodes that it waits for, because they may have newer data."""
    members: int = 0
    """The number of members that it is connected with, including itself and an arbitrator. 0: unknown."""
    history: str = ""
    """While it waits: Galera's UUID of the cluster that has written its data."""
    change: int | None = None
    """While it waits: the number of the last change in its data. None: unknown."""


@dataclass(frozen=True)
class HostState:
    """The state of a host. Fields are empty if they weren't requested, or if nothing on the host provides them."""

    host: str
    python: bool = True
    hostname: str = ""
    release: Release = field(default_factory=Release)
    free: Mapping[str, int] = field(default_factory=dict)
    """Free bytes, by mount path."""
    boot: str = ""
    """The kernel's boot id. It changes with every boot."""
    packages: Mapping[str, str] = field(default_factory=dict)
    """Installed versions, by name."""
    files: Mapping[str, FileState | None] = field(default_factory=dict)
    units: Mapping[str, UnitState] = field(default_factory=dict)
    addresses: Mapping[str, bool] = field(default_factory=dict)
    interfaces: Mapping[str, str | None] = field(default_factory=dict)
    """By network interface: its IPv4 address, or an empty text. None: there is no such interface."""
    listeners: Mapping[str, bool] = field(default_factory=dict)
    """By `ADDRESS:PORT`, whether a socket listens there."""
    modules: Mapping[str, bool] = field(default_factory=dict)
    devices: Mapping[str, DeviceState | None] = field(default_factory=dict)
    lvm: Lvm | None = None
    """None: LVM isn't installed, or wasn't requested."""
    drbd_version: str = ""
    """The version of the loaded kernel module; empty if it isn't loaded."""
    drbd: Mapping[int, DrbdState] = field(default_factory=dict)
    """By minor number."""
    drbd_hosts: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The hosts of each DRBD resource according to this host's configuration, by the resource's name."""
    pending: frozenset[str] = frozenset()
    outputs: Mapping[str, CommandOutput] = field(default_factory=dict)
    corosync_nodes: Mapping[str, str] = field(default_factory=dict)
    """Node names by Corosync's node id, from the host's corosync.conf."""
    corosync_addresses: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The addresses of all links by node name, from the same file."""
    sql: SqlState | None = None
    """None: no SQL server runs here, or it wasn't requested."""
    revisions: Mapping[str, Revisions] = field(default_factory=dict)
    """By folder."""
    keys: Mapping[str, KeysState | None] = field(default_factory=dict)
    """By folder."""
    mounted: Mapping[str, str] = field(default_factory=dict)
    """The type of the mounted file system, by mount point; empty if none is mounted."""
    texts: Mapping[str, str] = field(default_factory=dict)
    """By path; only existing files."""
    lines: frozenset[tuple[str, str]] = frozenset()
    """The requested pairs of a path and a pattern for which the file has a matching line."""
    numbers: SystemIds = field(default_factory=SystemIds)
    members: tuple[str, ...] = ()
    """The hosts in the RabbitMQ cluster, according to this host's broker; empty if it doesn't answer."""
    streams: tuple[str, ...] = ()
    """The names of RabbitMQ's streams, according to this host's broker: VHOST/NAME, percent-encoded."""
    leaderless: int = field(default=0, kw_only=True)
    """The number of queues whose elections keep failing on this host's broker."""
    broker_users: Mapping[str, str] | None = field(default=None, kw_only=True)
    """The services' users in RabbitMQ, each with the SHA-256 of its permissions. None: no broker has answered."""
    galera: GaleraState | None = None
    """None: no server answered, or it wasn't requested."""
    galera_aside: Mapping[str, int] = field(default_factory=dict)
    """By name: the bytes of each copy that its Galera server has set aside."""
    routed_to: str = ""
    """The server to which this host's HAProxy sends all clients of the requested service."""
    own: Mapping[str, OwnFile] = field(default_factory=dict)
    """By path."""
    logins: Mapping[tuple[str, str], bool | str] = field(default_factory=dict)
    """By service and account, whether the log-in works; missing without an answer. A text: the user whose program has
    the service's port, and got no password.
    """
    folders: Mapping[str, list[str]] = field(default_factory=dict)
    """The names in each folder."""
    unreachable: Mapping[str, str] = field(default_factory=dict)
    """By requested server that accepts no connection: the error."""
    time: float = field(default=0.0, compare=False)
    """The host's clock, in seconds since 1970."""
    clock: Clock | None = None
    """None: it has the clock of another machine, as the lab's nodes do; or it wasn't requested."""
    reports: Mapping[str, tuple[float, Any]] = field(default_factory=dict)
    """By path: the age of a JSON file in seconds, and its content. Only existing files."""
    reserves: Mapping[str, Any] = field(default_factory=dict)
    """The answer of `node/inspection/reserves.py`."""
