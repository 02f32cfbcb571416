"""Compute nodes in a drill: the faults that they permit, and the wait for their return."""

from collections.abc import Collection
from dataclasses import replace

from quorate.converge import compute_nodes
from quorate.drill.faults import Fault, cloud, processes
from quorate.drill.faults.targets import GATEWAY, SERVER, Aim, Target
from quorate.drill.prediction.expectation import lost_nodes, majority_remains
from quorate.drill.prediction.forecast import Forecast
from quorate.drill.run import paths
from quorate.drill.spec import Drill
from quorate.errors import InputError, Refused
from quorate.hosts.waiting import until
from quorate.services.compute.hypervisor import COMPUTE


def spare_gateways(drill: Drill) -> list[str]:
    """The compute nodes that are gateways, except that of the first server."""
    network, busy = drill.cluster.services.network, drill.server and drill.server.host
    gateways = network.gateways if network else ()
    return [name for name in gateways if name in drill.cluster.dedicated_nodes and name != busy]


def is_possible(fault: Fault, drill: Drill) -> bool:
    """Whether the drill's cloud has what the fault needs."""
    if not fault.needs_server:
        return True
    if paths.is_own(fault):
        return not paths.lacking(fault, drill)
    if drill.server is None:
        return False
    return bool(spare_gateways(drill)) if fault is cloud.GATEWAY_LOSS else drill.server.has_volume


def can_evacuate(fault: Fault, drill: Drill) -> bool:
    """Whether the fault is possible on the first server's node."""
    return fault.name in _evacuating(drill) and bool(drill.cluster.evacuation and drill.server)


def _evacuating(drill: Drill) -> dict[str, Fault]:
    is_controller = drill.server and drill.server.host in drill.cluster.nodes
    return {cloud.OF_CONTROLLER.name: cloud.OF_CONTROLLER} if is_controller else cloud.OF_COMPUTE_NODE


def with_evacuation(drill: Drill, nodes: tuple[str, ...]) -> Drill:
    """The drill with the variant of its fault for these nodes, if the first server must leave them."""
    is_hit = drill.server and (nodes == (drill.server.host,) or drill.cluster.dedicated_nodes.keys() & nodes)
    return (
        replace(drill, fault=_evacuating(drill)[drill.fault.name])
        if is_hit and can_evacuate(drill.fault, drill)
        else drill
    )


def is_evacuated(drill: Drill, aim: Aim) -> bool:
    """Whether the target is a whole compute node, whose servers must move."""
    is_node = aim.role == SERVER or any(name in drill.cluster.dedicated_nodes for name in aim.nodes)
    return is_node and can_evacuate(drill.fault, drill)


def aimed(drill: Drill, aim: Aim) -> Aim:
    """The target, with a node for `gateway` and `server`. Raises InputError if the fault doesn't fit it."""
    where, fault = f"--on {aim.text}", drill.fault
    if (fault.needs_server or drill.servers) and drill.server is None:
        what = f"{'--servers' if drill.servers else fault.name} needs the first server of a lab"
        raise InputError(what, todo="`quorate demo` creates it, if the cluster file has compute nodes.")
    if fault is cloud.GATEWAY_LOSS:
        spare = spare_gateways(drill)
        nodes = tuple(spare[:1]) if aim.role == GATEWAY else aim.nodes
        if len(nodes) != 1 or nodes[0] not in spare:
            what = f"{fault.name} needs one compute node that is a gateway, and doesn't have the first server"
            todo = f"Choose from: {', '.join(spare)}." if spare else "For a gateway on a controller, use `power-loss`."
            raise InputError(what, where=where, todo=todo)
        return replace(aim, nodes=nodes, role=None)
    if aim.role == GATEWAY:
        raise InputError(f"only {cloud.GATEWAY_LOSS.name} has this target", where=where, todo="Name a node.")
    if is_evacuated(drill, aim):
        assert drill.server
        return replace(aim, nodes=aim.nodes or (drill.server.host,), role=None)
    if aim.role == SERVER:
        what = f"this target needs `evacuate`, a first server, and one of: {', '.join(_evacuating(drill))}"
        raise InputError(what, where=where, todo="`make cloud` builds such a lab.")
    for name in aim.nodes:
        if name in drill.cluster.dedicated_nodes and fault not in (*processes.FAULTS, *cloud.FAULTS):
            raise InputError(
                f"{name} is a compute node, on which {fault.name} isn't possible",
                where=where,
                todo=f"Cut its power with `domain-loss --on {name}`, or end a program: `kill --on {name}:{COMPUTE}`.",
            )
    return aim


def lost(drill: Drill, target: Target, forecast: Forecast | None) -> list[str]:
    """The compute nodes that lose their power or a link."""
    if target.network:
        return []
    names = target.nodes if drill.fault is cloud.GATEWAY_LOSS else ()
    if majority_remains(drill, controllers := lost_nodes(drill, target, forecast)):
        names = (*names, *controllers)
    if forecast:
        names = (*names, *forecast.damage.powerless, *(name for name, _ in forecast.damage.cut))
    return [name for name in drill.cluster.compute_nodes if name in names]


def require_first_server(drill: Drill, names: Collection[str]) -> None:
    """Raises Refused if the first server is on one of these lost nodes."""
    if drill.server and drill.server.host in names and not drill.fault.evacuates:
        raise Refused(
            f"the fault would take down {drill.server.host}, and with it the first server",
            means="This drill needs a server that keeps running.",
            todo="Choose another target, or use `quorate lab fail`. With `evacuate`, drill `power-loss --on server`.",
        )


async def await_return(drill: Drill, names: Collection[str]) -> list[str]:
    """Waits until these nodes are up in Nova. Returns a sentence if they aren't in time."""

    async def are_up() -> bool:
        for name in names:  # Nova counts a node as up for a minute after its last report
            await (await drill.hosts.host(name)).run("systemctl", "is-active", COMPUTE)
        states = await compute_nodes.look(drill.hosts, drill.design)
        return all(states[name] == compute_nodes.UP for name in names)

    if not names or await until(are_up, drill.patience, every=3):
        return []
    return [f"{' and '.join(names)} did not return to Nova within {drill.patience:g} s"]
