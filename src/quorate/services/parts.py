"""The data types in which a blueprint describes a service: plain data, derived from the cluster file.

A blueprint is a pure function `(service, cluster) -> Part`. `design` joins the parts of all services into one `Design`.
`converge` installs them on hosts, and `design.cib` writes resources and constraints as XML.
"""

import enum
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, fields
from ipaddress import IPv4Address
from itertools import chain
from typing import Any, Self, TypeVar

from quorate.cluster.findings import Problem
from quorate.cluster.releases import DEFAULT, Release

T = TypeVar("T")


@dataclass(frozen=True)
class Secret:
    """A secret by name. Its value is read only when a file is written to a host."""

    name: str

    def spell(self, value: bytes) -> bytes:
        """The value as written into a file."""
        return value


class Verifying(str):
    """A text that makes a service verify the database's certificate. It is left out while the running server has none,
    because it was started by an older release of Quorate.
    """

    __slots__ = ()


@dataclass(frozen=True)
class File:
    """A file on a host. Its content is a sequence of texts and secrets.

    `restarts` names the systemd units that need a restart or reload after a change, whether systemd or Pacemaker runs
    them.
    """

    path: str
    content: tuple[str | Secret, ...]
    mode: int = 0o644
    restarts: tuple[str, ...] = ()
    owner: str = "root"
    group: str = "root"


@dataclass(frozen=True)
class Unit:
    """A systemd unit, and whether systemd starts it at boot. Units that Pacemaker manages are disabled in systemd."""

    name: str
    enabled: bool
    beside: str = ""
    """The unit beside which systemd runs this one: it starts and stops with it, and starts again whenever it ends."""
    restarts_itself: bool = False
    """systemd starts a killed server again, probably before Pacemaker notices."""
    watched: bool = False
    """A watchdog kills its suspended processes, and systemd starts it again."""


@dataclass(frozen=True)
class Volume:
    """A file system on a DRBD device that is replicated between two hosts. The primary mounts it.

    With `group` the device is the physical volume of an LVM volume group, in which a service creates volumes of its
    own. The file system is then on a small logical volume of this group.
    """

    name: str
    hosts: tuple[str, str]
    device: str
    backing: Mapping[str, str]
    """By host: the block device that holds the volume's logical volume."""
    size: int
    minor: int
    port: int
    mountpoint: str
    filesystem: str
    owner: str
    """Owner of the mounted root directory, `user:group`."""
    initialise: tuple[tuple[str, ...], ...] = ()
    """Commands, each an argument list, that run once on the new, mounted file system."""
    mount_options: str = "noatime"
    group: str = ""
    """The name of the volume group on the device."""

    @property
    def logical_volume(self) -> str:
        """The path of the logical volume under DRBD."""
        return f"/dev/quorate/{self.name}"

    @property
    def filesystem_device(self) -> str:
        """The path of the device with the file system."""
        return f"/dev/{self.group}/{self.name}" if self.group else self.device


@dataclass(frozen=True)
class Operation:
    """An operation of a resource. Times are in whole seconds."""

    name: str
    timeout: int
    interval: int = 0
    role: str | None = None
    on_fail: str | None = None


def operations(*, start: int, stop: int, monitor: int, every: int, on_fail: str | None = None) -> tuple[Operation, ...]:
    """The usual operations with their timeouts. `every` and `on_fail` belong to the monitor."""
    return Operation("start", start), Operation("stop", stop), Operation("monitor", monitor, every, on_fail=on_fail)


@dataclass(frozen=True)
class Primitive:
    """A cluster resource. `agent` is written as in Pacemaker's tools, for example `ocf:heartbeat:IPaddr2`."""

    id: str
    agent: str
    parameters: Mapping[str, str] = field(default_factory=dict)
    operations: tuple[Operation, ...] = ()
    meta: Mapping[str, str] = field(default_factory=dict)

    @property
    def primitive(self) -> Self:
        """Itself, so that callers can treat clones and other resources alike."""
        return self


@dataclass(frozen=True)
class Clone:
    """A resource that runs on several nodes. Its meta attributes may make it promotable."""

    id: str
    primitive: Primitive
    meta: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Colocation:
    """`resource` runs only on a node with `with_resource`, in the role `with_role` if set."""

    id: str
    resource: str
    with_resource: str
    with_role: str | None = None
    score: str = "INFINITY"


@dataclass(frozen=True)
class Order:
    """`then` does `then_action` after `first` has done `first_action`.

    A symmetrical order also applies to the opposite actions, in reverse: `then` stops before `first`. A mandatory one
    then restarts `then` whenever `first` restarts.
    """

    id: str
    first: str
    then: str
    first_action: str = "start"
    then_action: str = "start"
    kind: str = "Mandatory"
    symmetrical: bool = True


def advisory(first: str, then: str, then_action: str = "start") -> Order:
    """Starts (or promotes) `then` after `first`, if both start at the same time. It has no effect on stops."""
    id_ = f"{then}-after-{first}"
    return Order(id_, first=first, then=then, then_action=then_action, kind="Optional", symmetrical=False)


def stop_after(resource: str, first: str, action: str, name: str = "") -> Order:
    """Stops a resource after an action of `first`, if both are due. `name` stands for `first` in the id."""
    id_ = f"{resource}-stops-after-{name or first}"
    return Order(id_, first, resource, first_action=action, then_action="stop", kind="Optional", symmetrical=False)


@dataclass(frozen=True)
class Location:
    """A resource's score on one node. With `probed=False` Pacemaker never probes for the resource there."""

    id: str
    resource: str
    node: str
    score: str
    probed: bool = True


@dataclass(frozen=True)
class AttributeRule:
    """A resource's score on all nodes whose node attribute matches; with `role`, only for instances in that role.

    `operation` is `eq`, `ne` or `gte`. An attribute that isn't set matches `ne` only.
    """

    id: str
    resource: str
    attribute: str
    operation: str
    value: str
    score: str
    role: str | None = None

    @property
    def rule(self) -> str:
        """The id of the rule within the constraint. Pacemaker's tools show it instead of the constraint's id."""
        return f"{self.id}-rule"


MIGRATION_THRESHOLD = 3
"""Failures of a resource on a node after which Pacemaker moves it to another node."""

Resource = Primitive | Clone
Constraint = Colocation | Order | Location | AttributeRule


def allowed(resource: Resource, hosts: Iterable[str], constraints: Iterable[Constraint]) -> set[str]:
    """Those of the hosts on which a resource may run."""
    own = (each for each in constraints if isinstance(each, Location) and each.resource == resource.id)
    return set(hosts) - {each.node for each in own if each.score == "-INFINITY"}


class Reach(enum.StrEnum):
    """Who may connect to a port."""

    HOST = "host"
    """The host itself: the listener has a loopback address."""
    CLUSTER = "cluster"
    """The cluster's nodes only."""
    CLOUD = "cloud"
    """The nodes and the compute nodes. If the cluster file lists no compute nodes, the same as `NETWORK`."""
    NETWORK = "network"
    """Any host on the network of the listener's address, such as an operator's; none from behind a router."""
    CLIENTS = "clients"
    """Any client."""


@dataclass(frozen=True)
class Listener:
    """A port on which a host listens.

    The firewall is generated from the listeners. A test in the lab fails on any other open port.
    """

    port: int
    address: str
    """An IPv4 address of the host, a floating address, or `0.0.0.0`."""
    process: str
    """The process name in the output of `ss -p`; empty for the kernel."""
    reach: Reach
    protocol: str = "tcp"
    follows: str = ""
    """A floating address: the port is open only on the node with that address. Empty: on every node with `address`."""
    user: str = "root"
    """The system user of the process."""
    is_trusted: bool = False
    """Whether clients trust any program that has the port, because they verify nothing. The firewall then accepts
    answers only from programs of `user` or root."""
    local_clients: tuple[str, ...] = ()
    """The system users whose programs on the nodes may connect, besides root. Empty: all users."""


@dataclass(frozen=True)
class Backend:
    """A service behind the front. Clients connect to `port` of the front's address, and HAProxy to one of `servers`."""

    name: str
    port: int
    servers: Mapping[str, str]
    """By host: `address:port`."""
    certificate: str
    """The name in the servers' certificates. HAProxy connects to no server with another one."""
    check: str
    """The path of HAProxy's health check."""
    healthy: tuple[int, ...] = (200,)
    """The HTTP statuses of a healthy server."""
    max_requests: int | None = None
    """The most requests that a server gets at a time. HAProxy queues the others. None: no limit."""
    moves: bool = False
    """Whether a single server is active, and checks have to find it after each move."""
    is_public: bool = True
    """False: clients can't connect (`Reach.CLOUD`)."""
    paths: tuple[str, ...] = ()
    """If set, it gets only the requests for these paths, from the frontend of the other backend with its port."""
    console_of: str = ""
    """For a console proxy: the backend whose checks also count for it. Its own would each start a process."""
    site_authority: str | None = None
    """For the site's gateways: the file with their CA; empty without TLS. Each has its `address:port` as its name."""
    assets: str = ""
    """Where the paths of its static files begin, if a browser must get these from the server that has sent the page."""


@dataclass(frozen=True)
class Cell:
    """A cell of Nova: a database and brokers. Nova's API database lists all cells (table `cell_mappings`)."""

    name: str
    api_database: str
    """The name of the API database that lists the cell."""
    database: str
    """The URL of its database: a template that Nova fills in from its configuration, so it contains no password."""
    transport: str
    """The URL of its brokers, also a template."""
    create: tuple[str, ...]
    """The command that adds the cell, an argument list."""
    update: tuple[str, ...]
    """The command that corrects the cell's URLs. The caller appends the cell's id."""
    config: str
    """The configuration file of the programs that read the list of cells. They read it only when they start."""


@dataclass(frozen=True)
class Schema:
    """A database in the SQL service, and the account of the same name, which alone may use it.

    `migrate` upgrades its tables to the installed release. The database has its revision in the table
    `alembic_version` (Django: `django_migrations`); the release has its own in the revision files under `revisions`.
    """

    name: str
    secret: str
    """The name of the account's password."""
    hosts: tuple[str, ...]
    """The hosts that can run `migrate`."""
    migrate: tuple[str, ...]
    """An argument list."""
    user: str
    """The system user that runs it."""
    revisions: tuple[str, ...]
    """Folders of revision files, searched with their subfolders."""
    cell: Cell | None = None
    """The cell that uses this database. It must be in Nova's list before `migrate` runs."""
    clones: tuple[str, ...] = ()
    """The cluster resources that use the database. They are stopped while the tables of an earlier release change."""
    comes_first: bool = False
    """Whether these resources fail without the tables. They enter the cluster after the first migration."""
    fill: tuple[str, ...] = ()
    """A command that loads standard content into new tables. `quorate.node.inspection.sql.FILLED` needs an entry."""
    release: Release = DEFAULT
    """The release in which its commands run, and those of its cell."""


@dataclass(frozen=True)
class KeyRepository:
    """A folder of numbered keys, identical on all its hosts: Keystone's Fernet keys or credential keys."""

    name: str
    path: str
    owner: str
    """`user:group`."""
    hosts: tuple[str, ...]
    max_keys: int
    """The most keys in the folder, including the staged one."""
    lifetime: int = 0
    """Seconds for which a token may still need a key after its last use."""
    release: Release = DEFAULT
    """That of the service with these keys."""

    @property
    def secret(self) -> str:
        """The name of the secret with the operator's copy of all keys. `apply` compares the hosts' keys with it."""
        return f"keys-{self.name}"


@dataclass(frozen=True)
class Endpoint:
    """An entry in Identity's catalogue."""

    type: str
    name: str
    description: str
    url: str
    """For users."""
    internal_url: str = ""
    """For services; empty: the same."""

    @property
    def urls(self) -> dict[str, str]:
        """By interface."""
        return {"public": self.url} | dict.fromkeys(("internal", "admin"), self.internal_url or self.url)


@dataclass(frozen=True)
class Account:
    """A service's own user in Identity."""

    name: str
    secret: str
    """The name of its password."""
    roles: tuple[str, ...] = ("service",)
    domain: str = ""
    """The domain with users that the service creates. The account is in it, and has its roles for it, not in the
    project."""
    user_roles: tuple[str, ...] = ()
    """The roles that the service grants to these users."""
    project: str = "service"


@dataclass(frozen=True)
class ServiceDesign:
    """A service that clients use: its address, and how to find its active node."""

    name: str
    address: IPv4Address
    port: int
    hosts: tuple[str, ...]
    """The hosts that can run it."""
    resources: tuple[str, ...]
    """Its cluster resources in start order, for `quorate status`."""
    active_resource: str
    """The active node is the one on which this resource is started. Behind the front it is the front's address."""
    volume: str | None
    """The replicated volume with its data."""
    needs_volume: bool = True
    """Whether its programs are of use only on the node with the volume."""
    units: tuple[str, ...] = ()
    """The service's systemd units on a host."""
    addresses: tuple[IPv4Address, ...] = ()
    """All addresses that clients should know, if there are more than `address`."""
    backup_every: float | None = None
    """Seconds between its scheduled backups. None: there is no schedule."""
    variables: Mapping[str, str] = field(default_factory=dict, hash=False)
    """For the database: variables that the running server gets without a restart."""
    servers: Mapping[str, str] = field(default_factory=dict, hash=False)
    """If servers run on all its hosts, and HAProxy sends all clients to the one on the active node: by host, the
    `ADDRESS:PORT` that tells the server's state."""
    address_resource: str = ""
    """The resource of its address, if that may be on another node than the active one."""
    arbitrator: str = ""
    """The host that has a vote beside the `servers`, if there is one."""

    @property
    def socket(self) -> str:
        """`ADDRESS:PORT`."""
        return f"{self.address}:{self.port}"


@dataclass(frozen=True)
class Part:
    """The contribution of one service, or of a piece that several services share, to the design."""

    packages: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By host."""
    files: Mapping[str, tuple[File, ...]] = field(default_factory=dict)
    """By host."""
    units: Mapping[str, tuple[Unit, ...]] = field(default_factory=dict)
    """By host."""
    volumes: tuple[Volume, ...] = ()
    resources: tuple[Resource, ...] = ()
    constraints: tuple[Constraint, ...] = ()
    services: tuple[ServiceDesign, ...] = ()
    listeners: Mapping[str, tuple[Listener, ...]] = field(default_factory=dict)
    """By host."""
    backends: tuple[Backend, ...] = ()
    balancing: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By host: sections that HAProxy's configuration gets in addition."""
    schemas: tuple[Schema, ...] = ()
    keys: tuple[KeyRepository, ...] = ()
    endpoints: tuple[Endpoint, ...] = ()
    accounts: tuple[Account, ...] = ()
    problems: tuple[Problem, ...] = ()
    """Of the site's own settings and files. Those with an error aren't in the design."""


def with_unit(name: str, text: str, files: Mapping[str, tuple[File, ...]]) -> Part:
    """These files by host, and on the same hosts a unit that starts at boot."""
    unit = File(f"/etc/systemd/system/{name}", (text,), restarts=(name,))
    units = dict.fromkeys(files, (Unit(name, enabled=True),))
    return Part(files={host: (*own, unit) for host, own in files.items()}, units=units)


def join(parts: Iterable[Part]) -> Part:
    """All parts as one, in their order. A host gets each package, file and unit once."""
    parts = tuple(parts)
    joined: dict[str, Any] = {}
    for each in fields(Part):
        values = [getattr(part, each.name) for part in parts]
        joined[each.name] = _by_host(values) if each.default_factory is dict else tuple(chain(*values))
    return Part(**joined)


def _by_host(mappings: Iterable[Mapping[str, tuple[T, ...]]]) -> dict[str, tuple[T, ...]]:
    joined: dict[str, dict[T, None]] = {}
    for mapping in mappings:
        for host, items in mapping.items():
            joined.setdefault(host, {}).update(dict.fromkeys(items))
    return {host: tuple(items) for host, items in joined.items()}
