"""Planned work on a host with servers. The records are compared with the compute nodes before and after it."""

from quorate.hosts import Hosts
from quorate.operations import draining, routine
from quorate.operations.routine import Work
from quorate.progress import Say
from quorate.reconcile.audit import Audit, look
from quorate.site import Site
from quorate.terminal import one_line


async def free(site: Site, hosts: Hosts, node: str) -> Work:
    """The work that frees a host. Raises Refused."""
    if node not in site.cluster.compute_nodes:
        return await draining.maintain(site, hosts, node)
    before = await look(hosts, site.design)
    work = await draining.maintain(site, hosts, node, terms=draining.Terms(before.endangered))

    async def do(say: Say) -> None:
        await work.do(say)
        await routine.wait_for_services(hosts, site.design, say)
        await warn_of_changes(site, hosts, before, say)

    return Work(work.title, work.effects, do)


async def warn_of_changes(site: Site, hosts: Hosts, before: Audit, say: Say) -> None:
    """Reports the differences that planned work has left."""
    for each in (await look(hosts, site.design)).since(before):
        say(f"! {one_line(each.text)}")
