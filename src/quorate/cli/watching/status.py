"""`quorate status`: the current state of the cluster, as tables or JSON."""

import dataclasses

import typer
from rich.table import Table

from quorate import terminal
from quorate.cli.site import ClusterFile, Format, Output
from quorate.cloud import health
from quorate.cluster.releases import DEFAULT
from quorate.design.model import Design, ServiceDesign
from quorate.hosts.facts import GaleraState
from quorate.live import Replica, State
from quorate.node.health import members
from quorate.node.health.conditions import HEALTHY, WARNING
from quorate.node.health.paths import listed
from quorate.services.parts import Clone
from quorate.site import DEFAULT_FILE, Site
from quorate.steps.removal import aside
from quorate.terminal.styled import Part, Screen, bold, judged, line, lines, red


def status(file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """Show nodes, quorum, links, fencing, services, replication and failures.

    Exit status 0: the cluster is healthy and redundant.
    1: something is missing or has failed. Warnings don't change it.
    """
    site = Site.open(file).enter()

    found = site.run(lambda hosts: health.look(site, hosts, twice=True))
    state, missing = found.state, found.missing
    if output is Format.JSON:
        unneeded = [aside.as_json(each) for each in found.set_aside]
        whole = {"ready": not missing, "missing": missing, **dataclasses.asdict(state), "set_aside": unneeded}
        whole |= {"compute_nodes": found.compute_nodes, "verdict": found.verdict, "parts": [*map(vars, found.parts)]}
        whole["openstack"] = {name: vars(each) for name, each in found.openstack.items()}
        if servers := found.protection:
            whole["protection"] = {
                "running": servers.running,
                "unprotected": servers.unprotected,
                "racks": servers.racks,
            }
            whole["protection_age"] = servers.age
        terminal.out_json({**whole, "warnings": found.warnings})
    else:
        show(site.design, found)
        if deletable := "; ".join(str(each) for each in found.set_aside if not each.needed and each.kind != "folder"):
            terminal.out(f"\nNot in the cluster file any more: {deletable}. `quorate clean` deletes this data.")
    raise typer.Exit(1 if missing else 0)


def show(design: Design, found: health.Health) -> None:
    """Prints the tables, and then the verdict with its reasons."""
    console, state, compute = Screen(), found.state, found.compute_nodes
    quorum = judged("quorum" if state.quorate else "no quorum", state.quorate)
    console.print(line("Cluster ", bold(design.cluster), ": ", quorum, f", coordinator {state.dc or 'none'}\n"))

    nodes = Table("Node", "State", "Links to the others", "Fenced by", box=None)
    for node in state.nodes.values():
        nodes.add_row(
            node.name,
            judged(node.word, node.word == "online"),
            _links(state, node.name),
            judged(state.fencing[node.name], state.has_all_fence_devices(node.name)),
        )
    console.print(nodes)

    services = Table("Service", "Active on", "Instances on", "Address", "Replicas", box=None)
    for service in design.services.values():
        sides = state.replicas.get(service.volume or "", {})
        replicas = [line(f"{host} ", _replica(side)) for host, side in sides.items()]
        instances = _instances(service, design, state)
        if service.servers:
            replicas = [line(f"{host} ", _server(state.servers.get(host))) for host in service.hosts]
        if service.arbitrator:
            replicas.append(line(f"{service.arbitrator} ", _arbitrator(state.has_arbitrator())))
        # If clients can use any instance, the service is active on all of them.
        active = (state.active.get(service.name) or "nowhere",)
        places = active if service.servers else instances.get(service.active_resource, active)
        started = {node for nodes in instances.values() for node in nodes}
        services.add_row(
            service.name,
            judged(", ".join(places) or "nowhere", places not in ((), ("nowhere",))),
            ", ".join(node for node in design.hosts if node in started) or "-",
            f"{service.address}:{service.port}",
            lines(replicas or ["-"]),
        )
    console.print()
    console.print(services)

    if compute:
        table = Table("Compute node", "State in Nova", box=None)
        for name, word in compute.items():
            table.add_row(name, judged(word, word == members.UP))
        console.print()
        console.print(table)
    if found.openstack:
        console.print()
        console.print(_releases(found))
    if groups := found.groups():
        table = Table("Part", "State", box=None)
        for title, states in groups.items():
            table.add_row(title, lines(_part(word, hosts) for word, hosts in states.items()))
        console.print()
        console.print(table)
    if found.canary:
        console.print(f"\n{found.canary}")

    console.print()
    console.print(judged("✗" if found.missing else "✓", not found.missing), bold(found.conclusion(design)))
    for each in found.missing:
        console.print(red("✗"), each)
    for each in found.warnings:
        console.print("!", each)


def _releases(found: health.Health) -> Table:
    alike: dict[tuple[str, str], list[str]] = {}
    for name, each in found.openstack.items():
        packages = ", ".join(each.environments) or ("Debian's" if each.releases == [DEFAULT.name] else "-")
        alike.setdefault((" and ".join(each.releases) or "unknown", packages), []).append(name)
    table = Table("OpenStack", "Packages", "Hosts", box=None)
    for row, names in alike.items():
        table.add_row(*row, listed(names, 30))
    return table


def _part(state: str, hosts: list[str]) -> Part:
    colour = {HEALTHY: "green", WARNING: "yellow"}.get(state, "red")
    return line(line(state, style=colour), f": {listed(hosts)}" if hosts else "")


def _instances(service: ServiceDesign, design: Design, state: State) -> dict[str, tuple[str, ...]]:
    """The nodes on which the service's clones are started, by primitive. Leaves out promotable clones."""
    return {
        clone.primitive.id: tuple(host for host in design.hosts if host in state.started(clone.primitive.id))
        for clone in design.resources
        if isinstance(clone, Clone) and clone.id in service.resources and clone.meta.get("promotable") != "true"
    }


def _links(state: State, name: str) -> Part:
    """The state of each link to each peer, in the order of the link numbers."""
    peers = state.links.get(name, {})
    marks = {peer: line(*(judged("●" if up else "○", up) for up in ups)) for peer, ups in peers.items()}
    return line(*(line(f"{peer} ", mark or "-") for peer, mark in marks.items()), sep="  ") or "-"


def _replica(side: Replica) -> Part:
    if side.connection == "Unconfigured":
        return judged("down", False)
    done = "" if side.percent_synced is None else f" {side.percent_synced:.0f} %"
    well = side.disk == "UpToDate" and side.connection == "Connected"
    return judged(
        f"{side.role} {side.disk}{'' if side.connection == 'Connected' else f' {side.connection}'}{done}", well
    )


def _server(server: GaleraState | None) -> Part:
    return judged(server.state or "down", server.healthy) if server else judged("unknown", False)


def _arbitrator(is_member: bool | None) -> Part:
    return judged({True: "arbitrator", False: "arbitrator down", None: "unknown"}[is_member], bool(is_member))
