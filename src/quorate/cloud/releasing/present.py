"""The site as it runs. Before and during an upgrade, the cluster file names a release that some services don't have."""

from dataclasses import replace

from quorate.design import work_out
from quorate.hosts import Hosts
from quorate.live import releases
from quorate.site import Site


def site(written: Site) -> Site:
    """For commands that run OpenStack's tools on the controllers. Each service has the oldest release of its hosts."""
    return written.enter().run(lambda hosts: read(written, hosts))


async def read(written: Site, hosts: Hosts) -> Site:
    """The same with open connections. Raises Refused for a release that this version doesn't know."""
    standing = await releases.read(hosts, written.design)
    if standing.names <= {written.cluster.openstack}:
        return written
    if unknown := standing.impossible(standing.goal or max(standing.names)):
        raise unknown
    oldest = {service: name for name in sorted(standing.names, reverse=True) for service in standing.services(name)}
    return with_releases(written, min(standing.names), oldest)


def with_releases(written: Site, release: str, exceptions: dict[str, str]) -> Site:
    """The site with this release, except for some services on the controllers."""
    cluster = written.cluster.model_copy(update={"openstack": release, "service_releases": exceptions})
    return replace(written, cluster=cluster, design=work_out(cluster))
