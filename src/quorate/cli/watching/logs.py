"""`quorate logs`: the journals of all hosts as one."""

import asyncio
import re
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli import moment
from quorate.cli.site import ClusterFile, Format, Output
from quorate.design.model import Design
from quorate.errors import InputError
from quorate.hosts.pacemaker import DAEMONS
from quorate.live import journal
from quorate.site import DEFAULT_FILE, Site

BESIDE = {
    "cluster": DAEMONS,
    "database": ("quorate-galera-", "quorate-backup"),
    "compute": ("nova-", "libvirtd"),
    "network": ("neutron-", "ovn-", "ovs"),
}
"""The beginnings of the names of further units."""


def logs(
    service: Annotated[
        str | None, typer.Argument(help="A service, `cluster`, or a unit such as `haproxy`.", show_default="all")
    ] = None,
    since: Annotated[
        str | None, typer.Option(metavar="DURATION", help="How far back.", show_default="10min; 1d with --request")
    ] = None,
    request: Annotated[str, typer.Option(metavar="ID", help="Only lines with this ID, such as req-….")] = "",
    lines: Annotated[int, typer.Option(min=1, max=100_000, help="Only the latest lines.")] = 1000,
    file: ClusterFile = DEFAULT_FILE,
    output: Output = Format.TEXT,
) -> None:
    """Show the journals of all hosts as one, in order of time.

    Exit status 1 if a host's journal is missing.
    """
    seconds = moment.seconds(since or ("1d" if request else "10min"), "--since")
    site = Site.open(file)
    search = [f"--grep={re.escape(request)}"] if request else []
    filters = {
        host: [*(f"--unit={each}" for each in own), *search] for host, own in units(site.design, service).items()
    }

    async def read() -> journal.Merged:
        async with site.hosts() as hosts:
            return await journal.read(hosts, filters, seconds, lines)

    site.enter()
    merged = asyncio.run(read())
    if output is Format.JSON:
        terminal.out_json([{**vars(each), "time": each.time.isoformat()} for each in merged.lines])
    else:
        for each in merged.lines:
            text = f"{each.source}: {each.message}".replace("\n", "\n    ")
            terminal.out(f"{each.time:%Y-%m-%dT%H:%M:%S.%f}"[:-3] + f"Z {each.host} {text}")
    if merged.is_cut:
        terminal.note(f"These are the latest {lines} lines. --lines shows more.")
    elif not merged.lines:
        terminal.note("No line matches. --since looks further back.")
    for name, error in merged.unread.items():
        terminal.warn(f"the journal of {name} is missing: {error.what}")
    raise typer.Exit(1 if merged.unread else 0)


def units(design: Design, service: str | None) -> dict[str, list[str]]:
    """By host: the units of a service. Without a service, all hosts with no units. Raises InputError."""
    if service is None:
        return {name: [] for name in design.all_hosts}
    own = design.services[service].units if service in design.services else (service, f"{service}.service")
    found = {
        name: [unit.name for unit in host.units if unit.name in own or unit.name.startswith(BESIDE.get(service, ()))]
        for name, host in design.all_hosts.items()
    }
    if not any(found.values()):
        todo = f"Choose one of {', '.join(design.services)} and cluster, or a unit of these."
        raise InputError(f"there is no service or unit `{service}`", todo=todo)
    return {name: each for name, each in found.items() if each}
