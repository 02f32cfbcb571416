"""`quorate audit`: the differences between OpenStack's databases and the compute nodes."""

import dataclasses

import typer

from quorate import terminal
from quorate.cli.site import ClusterFile, Format, Output
from quorate.errors import InputError
from quorate.reconcile.audit import Audit, look
from quorate.site import DEFAULT_FILE, Site


def audit(file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """Compare the records of Nova, Cinder, Neutron and Placement with the compute nodes. Changes nothing.

    Exit status 0: they agree. 1: they differ, or a compute node doesn't answer.
    """
    site = Site.open(file)
    if not site.design.compute_hosts:
        todo = "`quorate status` checks the controllers."
        raise InputError("this cluster has no compute nodes to compare", where=str(file), todo=todo)

    found = site.enter().run(lambda hosts: look(hosts, site.design))
    if output is Format.JSON:
        terminal.out_json(dataclasses.asdict(found))
    else:
        show(found)
    raise typer.Exit(1 if found.differences or found.silent else 0)


def show(found: Audit) -> None:
    """Prints a line for each difference, and a summary."""
    for each in found.differences:
        terminal.out("✗", terminal.one_line(each.text))
    if found.silent:
        terminal.out(f"✗ No answer from libvirt on {', '.join(found.silent)}. The servers there are unknown.")
    if found.busy:
        terminal.out(f"! Servers and volumes with work in progress were left out: {len(found.busy)}.")
    mark = "" if found.differences or found.silent else "✓ "
    terminal.out(f"{mark}Servers compared: {found.servers}. Differences: {len(found.differences)}.")
