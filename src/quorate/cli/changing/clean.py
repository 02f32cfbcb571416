"""`quorate clean`: deletes data that is set aside."""

import asyncio
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import only_one
from quorate.steps.removal import aside
from quorate.steps.removal.aside import Aside


def clean(
    yes: Annotated[bool, typer.Option("--yes", help="Don't ask.")] = False,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Delete databases, volumes and copies of data that are set aside.

    They have left the cluster file, or a Galera server has kept them before a state transfer.
    Lists them, and asks before it deletes anything. `apply` never does.
    """
    site = Site.open(file).enter()

    async def look() -> list[Aside]:
        async with site.hosts() as hosts:
            return await aside.look(hosts, site.design, tuple(site.design.hosts))

    async def delete(agreed: list[Aside]) -> None:
        async with site.hosts() as hosts:
            with progress().phase("Delete") as say:
                current = await aside.look(hosts, site.design, tuple(site.design.hosts))
                await aside.delete(hosts, site.design, [each for each in current if each in agreed], say)

    with only_one(site):
        found = asyncio.run(look())
        for each in found:
            terminal.out(f"{each}{f' (stays: {each.needed})' if each.needed else ''}")
        deleted = [each for each in found if not each.needed]
        if not deleted:
            terminal.out("There is nothing to delete.")
            return
        if not yes:
            typer.confirm("Delete this data for good?", abort=True)
        asyncio.run(delete(deleted))
