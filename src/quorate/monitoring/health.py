"""Everything that `quorate status` reports."""

import asyncio
from dataclasses import dataclass

from quorate.backup import cloud
from quorate.backup import warnings as backup_warnings
from quorate.converge import compute_nodes
from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.live import State, double_servers, ovn, protection, reserves, unmet
from quorate.live.protection import Protection
from quorate.monitoring import last_survey
from quorate.site import Site
from quorate.steps.host import clocks
from quorate.steps.removal import aside
from quorate.steps.removal.aside import Aside
from quorate.steps.storage import volume_stores


@dataclass(frozen=True)
class Health:
    """A cloud at one moment."""

    state: State
    missing: list[str]
    """The unmet conditions of "ready", each a sentence."""
    warnings: list[str]
    compute_nodes: dict[str, str]
    """Their states in Nova."""
    set_aside: list[Aside]
    protection: Protection | None = None
    """None without `evacuate`."""


def healthy(design: Design, servers: Protection | None = None) -> str:
    """What an operator may conclude if nothing is missing."""
    if design.compute_hosts:
        rest = servers.summary if servers else "Servers stop if their compute node fails."
        return f"Healthy: the control plane can survive any single failure. {rest}"
    return "Healthy: the cluster can survive any single failure."


async def look(site: Site, hosts: Hosts, state: State) -> Health:
    """Completes the state of the cluster."""
    reachable = tuple(node.name for node in state.nodes.values() if node.reachable)
    unused = await aside.look(hosts, site.design, reachable)
    in_nova, of_stores, of_restore, (twice, unknown) = await asyncio.gather(
        compute_nodes.look(hosts, site.design),
        volume_stores.failures(hosts, site.cluster),
        cloud.unsolved(site, hosts),
        double_servers.look(hosts, site.design.compute_hosts),
    )
    up = [name for name, word in in_nova.items() if word == compute_nodes.UP and name not in site.design.hosts]
    missing = [
        *twice,
        *unmet(site.design, state),
        *of_stores,
        *await ovn.faults(hosts, site.design, (*reachable, *up)),
        *(f"compute node {name} is {word} in Nova" for name, word in in_nova.items() if word != compute_nodes.UP),
    ]
    warnings = [
        *backup_warnings.of_running(site, state),
        *of_restore,
        *(f"{name} doesn't answer over SSH, so a server may run twice unnoticed." for name in up if name in unknown),
        *await clocks.look(hosts, reachable, up),
        *await reserves.look(hosts, site.design, (*reachable, *up)),
    ]
    warnings += [
        f"{each.host} had data that the database may lack. It is set aside in {each.name}. `quorate clean` deletes it."
        for each in unused
        if each.kind == "folder"
    ]
    if not site.cluster.evacuation:
        return Health(state, missing, warnings, in_nova, unused)
    servers = await protection.look(hosts, state.active.get("compute"))
    last_survey.record(site.folder, servers)
    return Health(state, missing + servers.missing, warnings + servers.warnings, in_nova, unused, servers)
