"""`quorate clean`: deletes data that is set aside."""

import typer

from quorate import terminal
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Yes
from quorate.hosts import Hosts
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import only_one
from quorate.steps.removal import aside
from quorate.steps.removal.aside import Aside


def clean(yes: Yes = False, file: ClusterFile = DEFAULT_FILE) -> None:
    """Delete databases, volumes and copies of data that are set aside.

    They have left the cluster file, or a Galera server has kept them before a state transfer.
    Lists them, and asks before it deletes anything. `apply` never does.
    """
    site = Site.open(file).enter()

    async def look(hosts: Hosts) -> list[Aside]:
        return await aside.look(hosts, site.design, tuple(site.design.hosts))

    async def delete(hosts: Hosts) -> None:
        with progress().phase("Delete") as say:
            await aside.delete(hosts, site.design, [each for each in await look(hosts) if each in agreed], say)

    with only_one(site):
        found = site.run(look)
        for each in found:
            terminal.out(f"{each}{f' (stays: {each.needed})' if each.needed else ''}")
        agreed = [each for each in found if not each.needed]
        if not agreed:
            terminal.out("There is nothing to delete.")
            return
        if not yes:
            typer.confirm("Delete this data for good?", abort=True)
        site.run(delete)
