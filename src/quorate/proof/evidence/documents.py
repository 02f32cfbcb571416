"""The input about a cluster: documents with their source, and facts about each host."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from quorate.errors import InputError

LARGEST = 64 << 20
"""The maximum size of a document in bytes. A CIB with 300 resources and its status has about two million."""


class EvidenceError(InputError):
    """A document that isn't of the expected kind."""


@dataclass(frozen=True)
class Text:
    """A document. Findings name its source: a path, or `corosync.conf on ctl1`."""

    source: str
    content: str


@dataclass(frozen=True, order=True)
class Spot:
    """A place in a document: its line, 0 for the whole document, and the ID of the element there."""

    source: str
    line: int = 0
    name: str = ""

    def __str__(self) -> str:
        where = f"{self.source}:{self.line}" if self.line else self.source
        return f"{where} ({self.name})" if self.name else where


@dataclass(frozen=True)
class HostFile:
    """A file on a host. `sha256` is the hash of its whole content. `text` is None if only the hash is known."""

    mode: int
    owner: str
    sha256: str = ""
    text: str | None = None


@dataclass(frozen=True)
class UnitState:
    """The state of a systemd unit, in the terms of systemctl(1)."""

    enabled: str
    active: str = ""


@dataclass(frozen=True)
class DiskState:
    """The state of a DRBD device on one host."""

    role: str
    disk: str
    connection: str


@dataclass(frozen=True)
class HostFacts:
    """The known facts about a host. None or a missing name means that a fact is unknown."""

    name: str
    files: Mapping[str, HostFile | None] = field(default_factory=dict)
    """By path. None for a file that doesn't exist."""
    units: Mapping[str, UnitState] = field(default_factory=dict)
    packages: Mapping[str, str] = field(default_factory=dict)
    """By name: the version, in the form of the host's package manager."""
    users: Mapping[str, int] = field(default_factory=dict)
    """UIDs by name, for the users of services."""
    agents: frozenset[str] | None = None
    """The installed resource agents, for example `heartbeat:IPaddr2`."""
    networks: tuple[str, ...] | None = None
    """The host's addresses with their prefix length, for example `10.20.0.11/24`."""
    clock: float | None = None
    """Seconds that the host's clock is ahead of this machine's, corrected by half the round trip."""
    clock_precision: float = 0.0
    """The possible error of `clock` in seconds."""
    certificates: Mapping[str, float] | None = None
    """By path: seconds until the first certificate in a service's file expires. Negative if it has expired."""
    disks: Mapping[str, DiskState] | None = None
    """By DRBD resource."""
    drbd: str = ""
    """The version of the loaded DRBD module."""
    pacemaker: str = ""
    """The version of Pacemaker."""
    links: Mapping[str, tuple[bool, ...]] | None = None
    """By peer: whether each Corosync link to it is connected."""


@dataclass(frozen=True)
class Documents:
    """The input about one cluster. Every part is optional."""

    name: str = ""
    cib: Text | None = None
    corosync: Text | None = None
    drbd: tuple[Text, ...] = ()
    hosts: Mapping[str, HostFacts] = field(default_factory=dict)
    notes: tuple[str, ...] = ()
    """Missing parts with the reason, each as a sentence without a full stop."""
    sbd: tuple[Text, ...] = ()
    """SBD's settings, from /etc/sysconfig/sbd or /etc/default/sbd. A report may have one for each node."""
