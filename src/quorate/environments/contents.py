"""The environment that a host needs: only the packages of its own services. Pure."""

from dataclasses import dataclass
from functools import cache, cached_property
from typing import Any

from quorate.cluster.keys.schema import ENGINES
from quorate.cluster.model import Api, Cluster
from quorate.cluster.releases import Release
from quorate.environments import lock
from quorate.environments.lock import Lock, Package, digest

OF_COMPUTE_NODES = ("nova", "neutron")


@dataclass(frozen=True)
class Manifest:
    """The description of an environment, in its folder."""

    name: str
    """That of the folder. It depends on the projects and their packages."""
    lock: str
    """A hash of the whole lock for which it was installed."""
    projects: list[str]
    packages: list[str]
    """Their keys."""

    @classmethod
    def of(cls, found: Any) -> "Manifest | None":
        """From a host's answer."""
        return cls(found["name"], found["lock"], found["projects"], found["packages"]) if found else None

    def changes(self, new: "Manifest") -> dict[str, tuple[str, str]]:
        """By package that differs: its version here, and there. A missing one is empty."""
        before, after = (
            {name: version for name, version, _ in (key.rsplit("-", 2) for key in {*one.packages} - {*other.packages})}
            for one, other in ((self, new), (new, self))
        )
        return {name: (before.get(name, ""), after.get(name, "")) for name in sorted(before | after)}

    def lines(self, other: "Manifest") -> list[str]:
        """The changes, for the operator."""
        return [f"{name} {old or '(new)'} -> {new or '(removed)'}" for name, (old, new) in self.changes(other).items()]


@dataclass(frozen=True)
class Environment:
    """Some projects with the packages of a lock."""

    lock: Lock
    projects: tuple[str, ...]

    @cached_property
    def packages(self) -> list[Package]:
        """In the order of their names."""
        return self.lock.needed(self.projects)

    @cached_property
    def manifest(self) -> Manifest:
        """What a host with it reports."""
        keys, whole = [each.key for each in self.packages], sorted(each.key for each in self.lock.packages.values())
        name = f"{self.lock.release.name}-{digest(self.projects, keys)}"
        return Manifest(name, digest(whole), [*self.projects], keys)


def of_host(cluster: Cluster, name: str, release: Release) -> Environment:
    """With all its services, also those that an upgrade has yet to reach. Raises InputError."""
    services = cluster.services.declared().items()
    projects = {ENGINES[key] for key, each in services if isinstance(each, Api) and name in each.on}
    projects.update(OF_COMPUTE_NODES if name in cluster.compute_nodes else ())
    return _shared(lock.of(cluster, release), tuple(sorted(projects)))


@cache
def _shared(locked: Lock, projects: tuple[str, ...]) -> Environment:
    """Hundreds of compute nodes have the same one."""
    return Environment(locked, projects)
