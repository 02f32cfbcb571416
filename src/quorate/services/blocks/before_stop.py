"""Programs that let requests end before planned work stops a resource. Its agent runs them."""

import shlex

from quorate import node
from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import File

FOLDER = "/usr/lib/quorate"
IS_PLANNED = f"{FOLDER}/is-planned"


def leaving(resource: str) -> str:
    """The file that exists during such a stop."""
    return f"/run/quorate-leaving-{resource}"


def before_stop(resource: str, program: str, *arguments: str) -> tuple[File, ...]:
    """The files for a program of `quorate.node.agents`, by the name of its module or file.

    The agent adds the name of a file as an argument. A second one asks to revert the changes, also after a failure.
    """
    name = f"agents/{program}"
    path = f"{FOLDER}/{program.removesuffix('.sh').replace('_', '-')}"
    command = f'#!/bin/sh\n[ "$2" ] || {IS_PLANNED} || exit 0\nexec {shlex.join((path, *arguments))} "$@"\n'
    return (
        File(IS_PLANNED, (node.source("agents/is_planned.sh"),), mode=0o755),
        File(path, (node.source(name),), mode=0o755) if name.endswith(".sh") else launcher(path, name),
        File(f"{FOLDER}/before-stop/{resource}", (command,), mode=0o755),
    )
