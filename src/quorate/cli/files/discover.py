"""`quorate discover`: writes a first cluster file from existing hosts."""

import asyncio
import os
from pathlib import Path
from typing import Annotated

import typer

from quorate import terminal
from quorate.cluster.findings import ClusterFileError, quoted
from quorate.cluster.keys.schema import MOST_NODES
from quorate.cluster.keys.values import is_dns_name
from quorate.cluster.loading import load
from quorate.discovery import reading
from quorate.discovery.proposal import Proposal
from quorate.errors import InputError, QuorateError

CONTROLLERS = 3
NEW_FILE = "Name a new file in a folder that you can write to."


def discover(
    hosts: Annotated[list[str], typer.Argument(metavar="HOST...", help="Each as [USER@]HOST[:PORT].")],
    compute_node: Annotated[list[str] | None, typer.Option(metavar="HOST", help="A compute node. Repeatable.")] = None,
    name: Annotated[str, typer.Option(help="The name of the cluster.")] = "cloud",
    file: Annotated[Path | None, typer.Option("--file", "-f", help="A new file, instead of standard output.")] = None,
    ssh_config: Annotated[
        Path | None, typer.Option(exists=True, dir_okay=False, help="The SSH configuration, instead of ~/.ssh/config.")
    ] = None,
) -> None:
    """Read hosts over SSH, and write a cluster file for them. Changes nothing on the hosts.

    The first three hosts are controllers, the others compute nodes. With
    --compute-node, all other hosts are controllers.
    """
    targets = [*(each for each in hosts if each not in (compute_node or ())), *(compute_node or ())]
    endpoints = list(map(reading.endpoint, targets))
    controllers = len(targets) - len(compute_node) if compute_node else min(len(hosts), CONTROLLERS)
    if not CONTROLLERS <= controllers <= MOST_NODES:
        what = f"a cluster has {CONTROLLERS} to {MOST_NODES} controllers, not {controllers}"
        raise InputError(what, todo="Name them all: `quorate discover HOST HOST HOST`.")
    if "." in name or not is_dns_name(name):
        what = f"{quoted(name)} is not a valid name for a cluster"
        raise InputError(what, where="--name", todo="Use lower-case letters, digits and inner `-`.")
    if file and os.path.lexists(file):
        raise InputError("it exists, and `discover` replaces no file", where=str(file), todo=NEW_FILE)
    proposal = Proposal(name, asyncio.run(reading.read(endpoints, ssh_config)), controllers)
    text = proposal.text()
    _write(text, file)
    if unmet := list(proposal.unmet()):
        terminal.warn(f"unmet requirements: {len(unmet)}. See the lines with UNMET in the file.")
    try:
        load(text.encode(), str(file or "output"))
    except ClusterFileError as error:
        todo = "Correct the hosts and discover them again, or complete the file."
        raise QuorateError(error.what, means="These hosts can't form a cluster yet.", todo=todo) from None


def _write(text: str, file: Path | None) -> None:
    if file is None:
        terminal.out(text, end="")
        return
    try:
        with file.open("x") as stream:
            stream.write(text)
    except OSError as error:
        raise InputError(f"it can't be written: {error.strerror}", where=str(file), todo=NEW_FILE) from None
    terminal.out(f"Wrote {file}. Review it, then run: quorate check --file {file}")
