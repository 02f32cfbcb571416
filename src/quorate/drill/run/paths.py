"""The targets and predictions of faults that leave their hosts alive (`drill.faults.paths`)."""

from collections.abc import Iterator
from dataclasses import replace

from quorate.cluster.findings import suggestion
from quorate.drill.faults import Fault, Fencing, paths
from quorate.drill.faults.targets import ALL, GATEWAY, SERVER, Aim, Target
from quorate.drill.prediction.forecast import Fate, Forecast, predict
from quorate.drill.server.first import ROW
from quorate.drill.spec import Drill
from quorate.errors import InputError, Refused
from quorate.live import State
from quorate.proof.dependencies.hardware import Hardware
from quorate.proof.dependencies.server_paths import Outcome, Paths


def is_own(fault: Fault) -> bool:
    """Whether it is one of them, or a variant."""
    return any(fault.name == each.name for each in paths.FAULTS)


def lacking(fault: Fault, drill: Drill) -> str:
    """What the fault needs, and the cloud doesn't have."""
    if not drill.server:
        return "the first server of a lab"
    if fault.needs_containers and not drill.tools.in_containers:
        return "a lab with containers"
    if fault is paths.CEPH_FREEZE and not drill.cluster.ceph_uses:
        return "a lab with Ceph"
    evacuation, is_dedicated = drill.cluster.evacuation, drill.server.host in drill.cluster.dedicated_nodes
    if fault is paths.SYSTEM_HANG and not (evacuation and evacuation.impaired and is_dedicated):
        return "`evacuate_impaired`, and the first server on a compute node that is no controller"
    return ""


def aimed(drill: Drill) -> Aim:
    """The target as typed. That of a link is `HOST:NETWORK`. Raises InputError."""
    fault, where = drill.fault, f"--on {drill.on}"
    if what := lacking(fault, drill):
        raise InputError(f"{fault.name} needs {what}", todo="`make cloud` builds such a lab.")
    hosts = {**_roles(drill), **{name: name for name in drill.cluster.all_hosts}}
    if not fault.targets_link:
        (only,) = fault.default_targets
        nodes = tuple(drill.cluster.nodes) if only == ALL else (hosts[SERVER],)
        if drill.on not in (only, ",".join(nodes)):
            raise InputError(f"{fault.name} has only one target", where=where, todo=f"Use `--on {only}`.")
        return Aim(drill.on, nodes, None, None)
    known = [f"{name}:{network}" for name, host in hosts.items() for network in _networks(drill, host)]
    if drill.on not in known:
        raise InputError(f"{fault.name} needs a link, as HOST:NETWORK", where=where, todo=suggestion(drill.on, known))
    name, _, network = drill.on.partition(":")
    return Aim(drill.on, (hosts[name],), None, None, network)


def links(drill: Drill) -> Iterator[str]:
    """For `--all`: each link of the first server's node, of another gateway, and of a controller."""
    roles = _roles(drill)
    controller = next(name for name in drill.cluster.nodes if name not in roles.values())
    for name, host in {**roles, controller: controller}.items():
        yield from (f"{name}:{network}" for network in _networks(drill, host))


def outcome(drill: Drill, target: Aim | Target) -> Outcome:
    """What `check` predicts for the first server. It has no port on a provider network."""
    assert drill.server
    if target.nodes != (drill.server.host,) or target.network not in drill.cluster.networks:
        return Outcome.CONTINUES
    return Paths(drill.cluster).outcome(drill.server.host, target.network)


def with_move(drill: Drill, aim: Aim) -> Drill:
    """The drill with a fault that lasts until the first server has moved, if it must. Raises Refused."""
    if (expected := outcome(drill, aim)) is Outcome.CONTINUES:
        return drill
    if expected is Outcome.DOWN:
        what = f"the first server would be down until {aim.text} is repaired"
        raise Refused(what, todo="Write `evacuate: true` and `evacuate_impaired: true` under `compute`.")
    fencing = Fencing.REQUIRED if expected is Outcome.EVACUATED else Fencing.NONE
    return replace(drill, fault=replace(drill.fault, evacuates=True, lasts=0, fencing=fencing))


def forecast(drill: Drill, target: Target, state: State) -> Forecast:
    """The graph's prediction for the loss of the link's interfaces, with that for the first server."""
    (host,), expected = target.nodes, outcome(drill, target)
    fenced = target.nodes if expected is Outcome.EVACUATED else ()
    nics = Hardware(drill.cluster).host(host).links[target.network].nics or (target.network,)
    found = predict(drill.cluster, drill.design, (*(f"{host}:{nic}" for nic in nics), *fenced), state.active)
    fates = {name: found.fates[name] for name in drill.probed()}
    fates[ROW] = Fate.STAYS if expected is Outcome.CONTINUES else Fate.MOVES
    return replace(
        found, lost=fenced, fenced=fenced, fates=fates, why={**found.why, ROW: f"servers {expected.value[0]}"}
    )


def _roles(drill: Drill) -> dict[str, str]:
    assert drill.server and drill.cluster.services.network
    others = [each for each in drill.cluster.services.network.gateways if each != drill.server.host]
    return {SERVER: drill.server.host} | ({GATEWAY: others[0]} if others else {})


def _networks(drill: Drill, host: str) -> list[str]:
    return [*drill.cluster.host(host).links, *drill.cluster.provider_interfaces(host)]
