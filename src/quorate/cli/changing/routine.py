"""`quorate maintain`, `move` and `restart`: routine work, which shows its effects on clients first."""

from collections.abc import Awaitable, Callable
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli.changing import effects
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Yes
from quorate.cloud import maintenance
from quorate.cluster.findings import suggestion
from quorate.design.model import ServiceDesign
from quorate.errors import InputError, Refused
from quorate.hosts import Hosts
from quorate.live.effects import by_service
from quorate.operations import draining, routine
from quorate.operations.routine import Work
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import only_one

Service = Annotated[str, typer.Argument(help="A service of the cluster file.", show_default=False)]


def maintain(
    node: Annotated[str, typer.Argument(help="A controller or compute node.", show_default=False)],
    end: Annotated[bool, typer.Option("--end", help="Let the node run services again.")] = False,
    yes: Yes = False,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Move all services, servers and routers off a node, for planned work.

    Refuses if the cloud can't spare it.
    """
    site = Site.open(file)
    require_host(site, node, str(file))
    if end:
        _run(site, lambda hosts: draining.end_maintenance(site, hosts, node), yes=True)
        terminal.out(f"{node} runs services again.")
    else:
        _run(site, lambda hosts: maintenance.free(site, hosts, node), yes=yes)
        state = "in standby" if node in site.cluster.nodes else "disabled in Nova"
        terminal.out(f"{node} is {state}, also after a reboot. After the work: quorate maintain {node} --end")


def move(
    service: Service,
    to: Annotated[str | None, typer.Option(metavar="NODE", help="The new active node.")] = None,
    yes: Yes = False,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Switch a service over to another node."""
    site = Site.open(file)
    found = _service(site, service)
    _run(site, lambda hosts: routine.move(hosts, site.design, found, to), yes=yes)
    terminal.out(f"{service} is active on {to or 'another node'}.")


def restart(service: Service, yes: Yes = False, file: ClusterFile = DEFAULT_FILE) -> None:
    """Restart a service on the controllers: one at a time, if it has several instances."""
    site = Site.open(file)
    found = _service(site, service)
    _run(site, lambda hosts: routine.restart(hosts, site.design, found), yes=yes)
    terminal.out(f"{service} has restarted.")


def require_host(site: Site, name: str, where: str) -> None:
    """Raises InputError unless the cluster file has this host."""
    if name not in site.cluster.all_hosts:
        what = f"`{name}` is neither a controller nor a compute node"
        raise InputError(what, where=where, todo=suggestion(name, site.cluster.all_hosts))


def _service(site: Site, name: str) -> ServiceDesign:
    if name not in site.design.services:
        todo = f"Choose one of: {', '.join(site.design.services)}."
        raise InputError(f"there is no service `{name}`", where=str(site.path), todo=todo)
    return site.design.services[name]


def _run(site: Site, prepare: Callable[[Hosts], Awaitable[Work]], *, yes: bool) -> None:
    async def announce(hosts: Hosts) -> Work:
        work = await prepare(hosts)
        effects.show(by_service(site.design, work.effects))
        return work

    async def do(hosts: Hosts) -> None:
        work = await (prepare if agreed else announce)(hosts)  # the cluster may have changed during the question
        if agreed and (agreed.title, agreed.effects) != (work.title, work.effects):
            raise Refused("the cluster has changed since the question", todo="Run the same command again.")
        with progress().phase(work.title) as say:
            await work.do(say)
            await routine.wait_for_services(hosts, site.design, say)

    with only_one(site.enter()):
        if agreed := None if yes else site.run(announce):
            typer.confirm(f"{agreed.title}?", abort=True)
        site.run(do)
