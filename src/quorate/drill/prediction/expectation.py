"""The expected effects of a drill's fault: lost nodes, fencing, downtime, and whether services may move."""

from collections.abc import Collection, Mapping
from datetime import UTC, datetime

from quorate.cluster.evacuation import SERVERS
from quorate.design.model import Design
from quorate.drill.audit import fencing
from quorate.drill.audit.audit import Injection
from quorate.drill.clients.outage import Outage
from quorate.drill.faults import Fencing
from quorate.drill.faults.targets import Target
from quorate.drill.prediction.forecast import ComparedForecast, Fate, Forecast, Snapshot, observed_fates, predict
from quorate.drill.probes.by_service import OF_FIRST_SERVER
from quorate.drill.server import first
from quorate.drill.spec import Drill
from quorate.live.state import State


def forecast_of_nodes(drill: Drill, target: Target, state: State) -> Forecast | None:
    """The graph's prediction for the loss of nodes; None if the others have no majority and can't react."""
    lost = drill.fault.loses(target, tuple(drill.design.hosts))
    if not drill.fault.predicted or not majority_remains(drill, lost):
        return None
    parts = (*lost, *(f"{node}:bmc" for node in lost)) if drill.fault.disables_bmcs else lost
    return predict(drill.cluster, drill.design, parts, state.active, today=datetime.now(UTC).date())


def lost_nodes(drill: Drill, target: Target, forecast: Forecast | None) -> tuple[str, ...]:
    """The nodes that the cluster loses."""
    if forecast:
        return tuple(name for name in forecast.lost if name in drill.design.hosts)
    return drill.fault.loses(target, tuple(drill.design.hosts))


def majority_remains(drill: Drill, lost: Collection[str]) -> bool:
    """Whether the other nodes have the majority."""
    return 2 * (len(drill.design.hosts) - len(lost)) > len(drill.design.hosts)


def has_objective(service: str, injection: Injection, forecast: Forecast | None) -> bool:
    """Whether the downtime objective applies: only to one failure, and not to an outage that a waiver accepts."""
    if forecast and forecast.fates.get(service) is Fate.GONE:
        return service not in forecast.borne
    return injection.majority_left and len(injection.target.parts) < 2


def allowed_downtime(drill: Drill, service: str) -> float:
    """The objective in seconds. Where no cluster can hide the fault from clients, it counts from the fault's end."""
    if drill.fault.evacuates and service in OF_FIRST_SERVER:
        service = SERVERS
    objective = drill.cluster.objectives[service].downtime.total_seconds()
    return objective + (drill.fault.lasts if drill.fault.visible_to_clients else 0.0)


def unexpected_moves(drill: Drill, before: State, after: State) -> list[str]:
    """The services that moved although the fault is none that a move helps against, each as a sentence."""
    if not drill.fault.visible_to_clients and not drill.fault.nothing_moves:
        return []
    return [
        f"{name} moved from {before.active[name]} to {after.active.get(name) or 'no node'}, which doesn't help against "
        "this fault"
        for name in _moved(drill.design, before, after.active)
    ]


def must_fence(drill: Drill, injection: Injection, forecast: Forecast | None) -> tuple[str, ...]:
    """The nodes that the cluster must fence."""
    if forecast:
        return forecast.fenced
    return injection.lost_nodes if injection.majority_left and drill.fault.fencing is Fencing.REQUIRED else ()


def may_fence(drill: Drill, injection: Injection) -> tuple[str, ...]:
    """The nodes that the cluster may fence."""
    if not injection.majority_left or drill.fault.fencing is Fencing.ANY_NODE:
        return tuple(drill.design.hosts)
    return (
        injection.target.nodes
        if drill.fault.fencing is Fencing.ALLOWED or drill.fault.evacuates
        else injection.lost_nodes
    )


def compare(
    drill: Drill,
    forecast: Forecast | None,
    snapshot: Snapshot | None,
    injection: Injection,
    states: tuple[State, State],
    outages: Mapping[str, Outage | None],
) -> ComparedForecast | None:
    """Compares the graph's prediction with the drill; None if there was no prediction.

    Args:
        drill: the drill.
        forecast: the prediction.
        snapshot: the cluster while the fault lasted; None if the cluster recovered by itself.
        injection: the fault.
        states: the cluster before the fault, and after the recovery.
        outages: by service and address.
    """
    if forecast is None:
        return None
    if snapshot is None:  # a lost node that is back was fenced, as fencing restarts it
        fenced = tuple(fencing.requests_since(drill.bmcs, list(drill.design.hosts), injection.injected))
        snapshot = Snapshot(lost=fenced, fenced=fenced, serving=states[1].active, healed=injection.over)
    known = {name: outage for name, outage in outages.items() if name in forecast.fates}
    moved = _moved(drill.design, states[0], snapshot.serving)
    if drill.server and snapshot.serving.get(first.ROW, drill.server.host) != drill.server.host:
        moved.append(first.ROW)
    # Galera's writer has changed if its node was lost, even if that node is the writer again after its return.
    moved += [
        name
        for name, each in drill.design.services.items()
        if each.servers and states[0].active.get(name) in snapshot.lost
    ]
    return ComparedForecast(forecast, snapshot, observed_fates(forecast, known, moved, snapshot))


def _moved(design: Design, before: State, active: Mapping[str, str | None]) -> list[str]:
    """The services whose active node has changed.

    A service that is active on several nodes at once can't move: `State.active` has any of them. Of the servers of a
    Galera cluster, HAProxy chooses one.
    """
    return [
        name
        for name, node in before.active.items()
        if active.get(name) != node
        and (design.services[name].servers or len(before.started(design.services[name].active_resource)) < 2)
    ]
