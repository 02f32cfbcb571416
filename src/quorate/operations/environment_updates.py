"""The change of a host's Python packages within a release of OpenStack: to the site's lock, or back from it."""

from dataclasses import dataclass

from quorate.cluster.model import Cluster
from quorate.cluster.releases import RELEASES, Release
from quorate.environments import contents
from quorate.environments.contents import Environment, Manifest
from quorate.errors import HostError
from quorate.hosts import Host
from quorate.progress import Say
from quorate.steps.host import environment


@dataclass(frozen=True)
class Update:
    """That of one host."""

    release: Release
    old: Manifest
    new: Manifest
    wanted: Environment | None = None
    """None for the return to the previous one, which the host still has."""

    @property
    def lines(self) -> list[str]:
        """For the preview."""
        return [f"{each} (OpenStack {self.release.name})" for each in self.old.lines(self.new)]

    async def prepare(self, host: Host, say: Say) -> None:
        """Installs and checks the packages while the host is in service. Raises QuorateError."""
        if self.wanted:
            await environment.build(host, self.wanted, say)
        await environment.check(host, self.release, self.new, say)

    async def switch(self, host: Host, say: Say) -> None:
        """The host must be free, and its programs must restart."""
        say(f"switching to the environment {self.new.name}")
        await environment.switch(host, self.release, self.new, reversible=bool(self.wanted))


async def available(cluster: Cluster, host: Host, *, revert: bool) -> Update | None:
    """`revert` undoes only what the present lock has changed. So it can be repeated. Raises HostError."""
    release = RELEASES[cluster.openstack]
    if not release.environment or not (wanted := contents.of_host(cluster, host.name, release)).projects:
        return None
    found = await environment.look(host, release)
    if not (current := found.current):
        raise HostError(f"OpenStack {release.name} isn't installed. Run `quorate apply`.", where=host.name)
    if not revert:
        return Update(release, current, wanted.manifest, wanted) if current.name != wanted.manifest.name else None
    if found.previous and found.previous != current and current.lock == wanted.manifest.lock:
        return Update(release, current, found.previous)
    return None
