"""`quorate recover`: continues a service with one copy of its data, when another copy may have data that it lacks."""

import asyncio
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Yes
from quorate.cloud.releasing import present
from quorate.errors import InputError
from quorate.operations.copies import OfBrokers, OfOvn, OfVolume, of_service
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import only_one


def recover(
    service: Annotated[str, typer.Argument(help="A service with replicated data, such as `database`.")],
    node: Annotated[
        str | None,
        typer.Option("--from", help="The node whose copy to keep. Default: only show the choices.", metavar="NODE"),
    ] = None,
    yes: Yes = False,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Continue with one copy of a service's data, after a split brain or the final loss of a node.

    Shows which data is lost by that, and asks before it changes anything.
    """
    if yes and node is None:
        raise InputError("`--yes` needs a choice", where="--from", todo="Name a node, or leave out `--yes`.")
    site = Site.open(file)
    copies = of_service(site, service, node)
    site.enter()
    if isinstance(copies, OfOvn):  # it runs a tool of Neutron
        copies = OfOvn(present.site(site))
    if node is None:
        choices = asyncio.run(copies.choices())
        for name, lines in choices.items():
            terminal.out(f"quorate recover {service} --from {name}", *lines, sep="\n", end="\n\n")
        terminal.out("Nothing was changed.")
        return

    how = f"empty queues on {node}" if isinstance(copies, OfBrokers) else f"the copy of {node}"

    async def carry_out() -> None:
        with progress().phase(f"Continue {service} with {how}") as say:
            await copies.keep(node, say)

    with only_one(site):
        terminal.out("\n".join(asyncio.run(copies.consequences(node))))
        if not yes:
            typer.confirm(f"Continue with {how}?", abort=True)
        asyncio.run(carry_out())
    where = {OfVolume: f" on {node}", OfBrokers: ""}.get(type(copies), f", with the data of {node}")
    terminal.out(f"{service} is active{where}.")
