"""The design: what each host and the whole cluster need. Pure data."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from quorate.cluster.findings import Problem
from quorate.cluster.model import REGION
from quorate.cluster.releases import Release
from quorate.services.parts import (
    Account,
    Constraint,
    Endpoint,
    File,
    KeyRepository,
    Listener,
    Primitive,
    Resource,
    Schema,
    Secret,
    ServiceDesign,
    Unit,
    Volume,
)

__all__ = ["Design", "HostDesign", "ServiceDesign"]


@dataclass(frozen=True)
class HostDesign:
    """What one host needs."""

    name: str
    packages: tuple[str, ...]
    files: tuple[File, ...]
    units: tuple[Unit, ...]
    listeners: tuple[Listener, ...] = ()
    ssh_address: str = ""
    releases: tuple[Release, ...] = ()
    """Those of its OpenStack programs."""

    def __or__(self, other: "HostDesign") -> "HostDesign":
        """Both roles of one host."""
        return replace(
            self,
            packages=tuple(dict.fromkeys(self.packages + other.packages)),
            files=tuple(dict.fromkeys(self.files + other.files)),
            units=tuple(dict.fromkeys(self.units + other.units)),
            releases=tuple(dict.fromkeys(self.releases + other.releases)),
        )

    def files_of(self, unit: str) -> tuple[str, ...]:
        """The paths of the files that a unit reads."""
        return tuple(file.path for file in self.files if unit in file.restarts)


@dataclass(frozen=True)
class FenceDesign:
    """A fence device of a node, and what the other nodes need for it."""

    target: str
    outlet: str
    """Empty for the BMC."""
    resource: Primitive
    packages: tuple[str, ...]
    files: tuple[File, ...]
    """The first has its passwords."""


@dataclass(frozen=True)
class Design:
    """What a cluster needs, on its hosts and in Pacemaker's configuration."""

    cluster: str
    hosts: Mapping[str, HostDesign]
    """The members of the cluster."""
    volumes: tuple[Volume, ...]
    resources: tuple[Resource, ...]
    constraints: tuple[Constraint, ...]
    properties: Mapping[str, str]
    """Pacemaker's cluster properties."""
    resource_defaults: Mapping[str, str]
    services: Mapping[str, ServiceDesign]
    schemas: tuple[Schema, ...] = ()
    keys: tuple[KeyRepository, ...] = ()
    endpoints: tuple[Endpoint, ...] = ()
    accounts: tuple[Account, ...] = ()
    problems: tuple[Problem, ...] = ()
    """Of the site's own settings and files. Those with an error aren't in the design."""
    compute_hosts: Mapping[str, HostDesign] = field(default_factory=dict)
    """The compute nodes. For a controller, this is only what it needs in addition."""
    region: str = REGION
    fence_devices: tuple[FenceDesign, ...] = ()
    compute_fence_devices: tuple[FenceDesign, ...] = ()
    """With `evacuate`. They aren't in the CIB."""
    releases: Mapping[str, Release] = field(default_factory=dict)
    """By OpenStack service: its release on the controllers."""

    @cached_property
    def all_hosts(self) -> dict[str, HostDesign]:
        """The members of the cluster, and the compute nodes."""
        both = {
            name: host | self.compute_hosts[name] for name, host in self.hosts.items() if name in self.compute_hosts
        }
        return {**self.hosts, **self.compute_hosts, **both}

    @property
    def single_services(self) -> dict[str, ServiceDesign]:
        """By systemd unit: the services with one instance, which itself listens at the floating address."""
        units = {each.id: each.parameters.get("unit") for each in self.resources if isinstance(each, Primitive)}
        return {unit: each for each in self.services.values() if (unit := units.get(each.active_resource))}

    def units_with(self, secrets: set[str]) -> set[str]:
        """The units of controllers with one of these secrets in their files."""
        files = (file for host in self.hosts.values() for file in host.files)
        having = (f for f in files if any(isinstance(each, Secret) and each.name in secrets for each in f.content))
        return {unit for file in having for unit in file.restarts}
