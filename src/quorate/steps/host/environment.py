"""The virtual environment of a release of OpenStack on a host (`quorate.node.tasks.virtual_environment`).

`apply` installs the first one, and adds the packages of a new service. It changes no package that a service uses: that
is the work of `upgrade`, on a host that it has freed.
"""

import asyncio
import json
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field
from typing import ClassVar

from quorate import node
from quorate.cluster.model import Cluster
from quorate.cluster.releases import DEFAULT, Release
from quorate.design.model import Design, HostDesign
from quorate.environments import collecting, contents, projects
from quorate.environments.contents import Environment, Manifest
from quorate.errors import Refused
from quorate.hosts import Host, Hosts
from quorate.hosts.facts import Request
from quorate.hosts.ssh import PIECE
from quorate.hosts.streams import stream
from quorate.node.tasks.virtual_environment import MANIFEST
from quorate.progress import Say
from quorate.steps.host import patch_targets
from quorate.steps.host.packages import INSTALL_TIMEOUT
from quorate.steps.step import Phase, View

PROGRAM = "tasks/virtual_environment"
GROWTH, RESERVE = 6, 256 << 20
"""The size of installed packages as a multiple of their archives, and the bytes that must stay free."""
UNCHANGED = "The services keep their packages."


@dataclass(frozen=True)
class Installed:
    """What a host has of a release."""

    current: Manifest | None
    previous: Manifest | None
    stored: list[str]
    free: int
    machine: str


async def look(host: Host, release: Release) -> Installed:
    """Changes nothing."""
    found = await host.python(node.program(PROGRAM), {"action": "look", "link": release.environment})
    return Installed(**found | {each: Manifest.of(found[each]) for each in ("current", "previous")})


async def build(host: Host, wanted: Environment, say: Say) -> None:
    """Installs an environment beside the one in use. Raises QuorateError."""
    release = wanted.lock.release
    found = await look(host, release)
    if found.machine != projects.MACHINE:
        what = f"the packages of OpenStack {release.name} are for {projects.MACHINE}, not for {found.machine}"
        raise Refused(what, where=host.name, todo=f"Write `openstack: {DEFAULT.name}` in the cluster file.")
    missing = [each for each in wanted.packages if each.key not in found.stored]
    archives = await asyncio.to_thread(collecting.collect, wanted.lock, missing, say)
    sizes = {each.key: path.stat().st_size for each, path in zip(missing, archives, strict=True)}
    if found.free < (needed := GROWTH * sum(sizes.values()) + RESERVE):
        what = f"{release.environment} needs {needed >> 20} MiB, and only {found.free >> 20} MiB are free"
        raise Refused(what, where=host.name, means=UNCHANGED, todo="Make room there, and run this command again.")
    library = release.library.removeprefix(f"{release.environment}/")
    links = {f"{library}/{each}": f"{DEFAULT.library}/{each}" for each in projects.FROM_DEBIAN}
    request = {
        "action": "build",
        "link": release.environment,
        "manifest": asdict(wanted.manifest),
        "sizes": sizes,
        "not_compiled": projects.NOT_COMPILED,
        "links": links | {f"bin/python{each}": DEFAULT.python for each in ("", "3", projects.PYTHON)},
    }
    async with stream(host, node.program(PROGRAM), request, INSTALL_TIMEOUT) as running:
        for path in archives:
            with path.open("rb") as file:
                while (piece := file.read(PIECE)) and await running.write(piece):
                    pass
        await running.finish()


async def check(host: Host, release: Release, built: Manifest, say: Say) -> None:
    """Raises Refused if a service couldn't start in an environment."""
    root = f"{release.environment.rpartition('/')[0]}/{built.name}"
    if errors := await patch_targets.missing(host, root, release, {}, say):
        raise Refused(
            "\n  - ".join([f"with the packages in {root}, OpenStack's services wouldn't start:", *errors]),
            where=host.name,
            means=UNCHANGED,
            todo="Use a release of Quorate that supports them, or choose another version: `quorate packages pin`.",
        )


async def switch(host: Host, release: Release, built: Manifest, *, reversible: bool = False) -> None:
    """Programs use this environment from their next start."""
    request = {"action": "switch", "link": release.environment, "name": built.name, "reversible": reversible}
    await host.python(node.program(PROGRAM), request, timeout=INSTALL_TIMEOUT)


@dataclass(frozen=True)
class InstallEnvironment:
    """Gives a host the Python packages of its services."""

    host: str
    release: Release
    wanted: Environment = field(repr=False, compare=False)
    uses: frozenset[tuple[str, str]] = field(repr=False)
    """Files of services with the environment's path. A service uses it once its file has that."""
    phase: ClassVar[Phase] = Phase.PACKAGES

    @property
    def title(self) -> str:
        """With the release."""
        return f"install OpenStack {self.release.name}"

    def requests(self) -> Mapping[str, Request]:
        """The present environment, and its users."""
        return {self.host: Request(texts=frozenset({f"{self.release.environment}/{MANIFEST}"}), lines=self.uses)}

    def _current(self, view: View) -> Manifest | None:
        try:
            return Manifest.of(json.loads(view[self.host].texts[f"{self.release.environment}/{MANIFEST}"]))
        except (KeyError, ValueError):
            return None

    def differs(self, view: View) -> str | None:
        """Missing projects; or other packages, as long as no service uses them."""
        current = self._current(view)
        if missing := [each for each in self.wanted.projects if not current or each not in current.projects]:
            return f"missing: {', '.join(missing)}"
        is_other = current and current.name != self.wanted.manifest.name
        return "the lock has changed" if is_other and not self.uses & view[self.host].lines else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Builds and checks it, and then moves the link."""
        host, current, new = await hosts.host(self.host), self._current(view), self.wanted.manifest
        changes = current.changes(new) if current and self.uses & view[self.host].lines else {}
        if updated := [name for name, versions in changes.items() if all(versions)]:
            raise Refused(
                f"running services have other versions than the lock: {', '.join(updated)}",
                means=UNCHANGED,
                todo="Take the new service out of the cluster file, and run `quorate upgrade`. Then add it again.",
            )
        await build(host, self.wanted, say)
        await check(host, self.release, new, say)
        await switch(host, self.release, new)


def steps(cluster: Cluster, design: Design, role: HostDesign) -> Iterator[InstallEnvironment]:
    """Those of a controller, or of a compute node."""
    controller = design.hosts.get(role.name, role)
    for release in role.releases:
        if release.environment and (role is controller or release not in controller.releases):
            uses = frozenset(
                (file.path, release.environment)
                for file in design.all_hosts[role.name].files
                if file.restarts and any(isinstance(it, str) and release.environment in it for it in file.content)
            )
            yield InstallEnvironment(role.name, release, contents.of_host(cluster, role.name, release), uses)
