"""The version and the hashes of each Python package of a release.

A lock is a requirements file, so scanners of vulnerabilities can read it. The comment of each line names the projects
that need the package. A site's own lock replaces Quorate's.
"""

import hashlib
import os
import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import cache, cached_property
from pathlib import Path

from packaging.version import InvalidVersion, Version

from quorate.cluster.model import Cluster
from quorate.cluster.releases import RELEASES, Release
from quorate.errors import InputError

LINE = re.compile(r"([a-z0-9][a-z0-9-]*)==([\w.+!]+)((?: --hash=sha256:[0-9a-f]{64})+) +# ([a-z ]+)(; pinned)?")
LAYOUT = 1
"""Raise it when the same wheels give other files on the hosts."""


def digest(*parts: object) -> str:
    """A short name for plain data."""
    return hashlib.sha256(repr((LAYOUT, parts)).encode()).hexdigest()[:12]


@dataclass(frozen=True)
class Package:
    """A line of a lock."""

    name: str
    version: str
    hashes: tuple[str, ...]
    projects: tuple[str, ...]
    is_pinned: bool = False

    @property
    def requirement(self) -> str:
        """For an installer."""
        return f"{self.name}=={self.version}" + "".join(f" --hash=sha256:{each}" for each in self.hashes)

    @cached_property
    def key(self) -> str:
        """Its name in the cache, and on the hosts."""
        return f"{self.name}-{self.version}-{digest(self.hashes)}"


@dataclass(frozen=True)
class Lock:
    """The packages of a release, by name."""

    release: Release
    packages: Mapping[str, Package] = field(hash=False)

    @property
    def text(self) -> str:
        """The content of its file."""
        return f"# The Python packages of OpenStack {self.release.name}. `quorate packages` changes them.\n" + "".join(
            f"{each.requirement}  # {' '.join(each.projects)}{'; pinned' * each.is_pinned}\n"
            for _, each in sorted(self.packages.items())
        )

    def needed(self, projects: Collection[str]) -> list[Package]:
        """The packages of these projects."""
        return [each for _, each in sorted(self.packages.items()) if any(it in projects for it in each.projects)]

    def outdated(self) -> list[Package]:
        """The packages of Quorate's own lock that are newer than here, except for pinned ones."""
        pairs = ((each, self.packages.get(name)) for name, each in shipped(self.release).packages.items())
        return [new for new, own in pairs if own and not own.is_pinned and Version(new.version) > Version(own.version)]


def file_name(release: Release) -> str:
    """That of a site's own lock, in the state folder."""
    return f"openstack-{release.name}.lock"


@cache
def parse(release: Release, text: str) -> Lock:
    """Raises InputError."""
    packages = {}
    for number, line in enumerate(text.splitlines(), 1):
        if found := LINE.fullmatch(line.strip()):
            name, version, hashes, projects, pinned = found.groups()
            try:
                Version(version)
            except InvalidVersion:
                raise _damaged(release, f"line {number} has no valid version") from None
            own = tuple(hashes.split(" --hash=sha256:")[1:])
            packages[name] = Package(name, version, own, tuple(projects.split()), bool(pinned))
        elif line.strip() and not line.startswith("#"):
            raise _damaged(release, f"line {number} isn't a package with its hashes and projects")
    if not packages:
        raise _damaged(release, "it has no package")
    return Lock(release, packages)


def _damaged(release: Release, what: str) -> InputError:
    todo = "Restore the file. Or delete it, to use Quorate's own lock."
    return InputError(what, where=f"{file_name(release)} in the state folder", todo=todo)


@cache
def shipped(release: Release) -> Lock:
    """Quorate's own."""
    return parse(release, Path(__file__).with_name(f"{release.name}.lock").read_text(encoding="utf-8"))


def of(cluster: Cluster, release: Release) -> Lock:
    """The one that a site uses. Raises InputError."""
    text = cluster.package_locks.get(release.name)
    return shipped(release) if text is None else parse(release, text)


def texts_in(folder: Path) -> dict[str, str]:
    """By release: the locks in a state folder."""
    paths = {name: folder / file_name(each) for name, each in RELEASES.items() if each.environment}
    # Commands such as `show` also work for a user who can't enter the folder.
    return {name: path.read_text("utf-8", "replace") for name, path in paths.items() if os.access(path, os.F_OK)}
