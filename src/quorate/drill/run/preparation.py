"""Everything before the fault: checks, target, predictions and probes. It changes nothing on the nodes."""

import dataclasses
import json
import time
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from quorate import live
from quorate.cluster.evacuation import SERVERS
from quorate.drill.clients.probe import Probe, ProbeContext
from quorate.drill.faults import targets
from quorate.drill.faults.paths import SYSTEM_HANG
from quorate.drill.faults.targets import Aim, Target
from quorate.drill.faults.wiring import wiring
from quorate.drill.judgement import addresses
from quorate.drill.prediction import expectation, recovery
from quorate.drill.prediction.forecast import Forecast, parts_of, predict
from quorate.drill.prediction.recovery import RecoveryPlan, Takes
from quorate.drill.probes.address import Address
from quorate.drill.probes.by_service import PROBES
from quorate.drill.run import compute_nodes, detection, evacuation, guard, overlap, paths, saved
from quorate.drill.server.first import ROW
from quorate.drill.spec import Drill, active_host, new_folder
from quorate.errors import HostError, InputError, Refused
from quorate.live.state import State
from quorate.progress import Progress, Say
from quorate.proof import servers
from quorate.proof.dependencies.damage import machine_graph
from quorate.proof.dependencies.server_paths import Paths
from quorate.reconcile import audit

READY_LIMIT = 10.0
"""Seconds for a cluster that should be ready already: a link may have been down for a moment."""


@dataclass(frozen=True)
class PreparedDrill:
    """A drill that may start, and everything known before its fault."""

    drill: Drill
    started: float
    """When the preparation began, in seconds since the epoch."""
    target: Target
    state: State
    """The cluster before the fault."""
    forecast: Forecast | None
    """The prediction of the dependency graph; None for a fault that it can't predict."""
    plan: RecoveryPlan | None
    """The prediction of Pacemaker's scheduler; None for a fault that it can't simulate."""
    folder: Path
    probes: Mapping[str, Probe] = dataclasses.field(default_factory=dict)
    """By service."""
    addresses: Mapping[str, Address] = dataclasses.field(default_factory=dict)
    """By address that moves: its probe."""
    compared: audit.Audit = audit.NOTHING
    """The differences between the records and the compute nodes before the fault."""

    @property
    def lost_nodes(self) -> tuple[str, ...]:
        """The nodes that the cluster loses by the fault."""
        return expectation.lost_nodes(self.drill, self.target, self.forecast)

    @property
    def rates(self) -> Mapping[str, float]:
        """Operations per second of each service's probe, and of each address's."""
        alone = sum(probe.writes for probe in self.probes.values()) == 1
        return {
            name: self.drill.rates.get(name, probe.rate_alone if alone else probe.rate)
            for name, probe in {**self.probes, **self.addresses}.items()
        }


async def prepare(drill: Drill, progress: Progress) -> PreparedDrill:
    """Checks that a drill may run, predicts its result, and creates its folder.

    Raises:
        InputError: there is no such target, or the fault can't be applied to it.
        Refused: the cluster isn't ready, or the site lacks something that the fault needs.
        HostError: the cluster could not be queried.
    """
    started = time.time()
    drill = await evacuation.located(drill, progress)
    aim, names = parse_target(drill), drill.probed()
    drill.fault.check_aim(aim)
    if why := overlap.obstacle(drill.fault, drill.design):
        raise Refused(f"{drill.fault.name} is not possible: {why}")
    parts = parts_of(drill.on, machine_graph(drill.design, drill.cluster)) if drill.fault.targets_parts else ()
    with progress.phase("Checking that the cluster is ready") as say:
        state = await _require_ready(drill, say)
    if aim.network:
        drill = paths.with_move(drill, aim)
    elif not parts:
        drill = compute_nodes.with_evacuation(drill, targets.resolve(aim, drill.design, state).nodes)
    target, forecast = _resolve(drill, aim, parts, state)
    drill.fault.check(target, drill.tools)
    compute_nodes.require_first_server(drill, compute_nodes.lost(drill, target, forecast))
    if drill.fault.evacuates:
        await evacuation.require_protected(drill, target, state)
    if not drill.tools.in_lab:
        guard.check(drill, target, expectation.lost_nodes(drill, target, forecast))
    if drill.fault.finding:
        with progress.phase(f"Checking that {drill.fault.finding} isn't reported already"):
            await detection.require_unreported(drill)
    plan = await _predict_recovery(drill, target, forecast, state, progress)
    compared = await audit.look(drill.hosts, drill.design)
    now = datetime.now(UTC)
    folder = new_folder(drill.reports, drill.fault.name, now)
    places = {name: _place(drill, name, folder, now) for name in names}
    prepared = PreparedDrill(
        drill=drill,
        started=started,
        target=target,
        state=state,
        forecast=forecast,
        plan=plan,
        folder=folder,
        probes={name: PROBES[name](place) for name, place in places.items()},
        addresses=addresses.probes(drill, places),
        compared=compared,
    )
    _save(prepared)
    return prepared


def parse_target(drill: Drill) -> Aim:
    """The target as typed. Parts of the facility are resolved by `forecast.parts_of`. Raises InputError."""
    if paths.is_own(drill.fault):
        return paths.aimed(drill)
    if drill.fault.targets_parts:
        return compute_nodes.aimed(drill, Aim(drill.on, (), None, None))
    aim = compute_nodes.aimed(drill, targets.parse(drill.on, drill.design))
    if drill.fault.total_loss and set(aim.nodes) != set(drill.design.hosts):
        raise InputError(f"{drill.fault.name} always affects all nodes", where=f"--on {drill.on}", todo="Leave it out.")
    return aim


async def _require_ready(drill: Drill, say: Say) -> State:
    try:
        return await live.wait_until_ready(drill.hosts, drill.design, say, timeout=READY_LIMIT)
    except HostError as error:
        raise Refused(
            f"the cluster is {error.what}",
            means="A fault now could cause an outage, because the redundancy is already reduced.",
            todo="`quorate status` shows what is missing; `quorate apply` restores the configuration.",
        ) from None


def _resolve(drill: Drill, aim: Aim, parts: tuple[str, ...], state: State) -> tuple[Target, Forecast | None]:
    """The nodes or parts that the target means right now, and the prediction for them. Raises Refused."""
    forecast: Forecast | None
    if parts:
        forecast = predict(drill.cluster, drill.design, parts, state.active, today=datetime.now(UTC).date())
        target = Target(forecast.lost, None, (), parts=parts)
    else:
        target = targets.resolve(aim, drill.design, state)
        of_nodes = evacuation.forecast if drill.fault.evacuates else expectation.forecast_of_nodes
        forecast = (paths.forecast if aim.network else of_nodes)(drill, target, state)
    return dataclasses.replace(target, wiring=wiring(drill.cluster, drill.design)), forecast


async def _predict_recovery(
    drill: Drill, target: Target, forecast: Forecast | None, state: State, progress: Progress
) -> RecoveryPlan | None:
    if drill.fault.evacuates:
        seconds = servers.downtime(drill.cluster, hangs=drill.fault is SYSTEM_HANG)
        if target.network:
            seconds = Paths(drill.cluster).seconds(paths.outcome(drill, target))
        takes = Takes(seconds, expectation.allowed_downtime(drill, SERVERS))
        return RecoveryPlan((), {ROW: takes})
    if forecast is None and drill.fault.failed_operation is None:
        return None
    with progress.phase("Predicting the recovery with Pacemaker's scheduler") as say:
        plan = await recovery.predict(drill, target, forecast, state)
        for step in plan.steps if plan else ():
            say(str(step))
    return plan


def _place(drill: Drill, service: str, folder: Path, now: datetime) -> ProbeContext:
    return ProbeContext(
        service=drill.design.services[service],
        name=f"quorate_drill_{now:%Y%m%dt%H%M%Sz}",
        folder=folder,
        active_host=partial(active_host, drill, service),
        secret=drill.secret,
        authority=drill.authority,
        internal_authority=drill.internal_authority,
        services=drill.design.services,
        server=drill.server.address if drill.server else "",
    )


def _save(prepared: PreparedDrill) -> None:
    """Saves the predictions, and everything that is needed to repeat the drill."""
    for name, prediction in (("forecast", prepared.forecast), ("course", prepared.plan)):
        if prediction:
            text = json.dumps(dataclasses.asdict(prediction), indent=2)
            (prepared.folder / f"{name}.json").write_text(f"{text}\n")
    rates = {name: prepared.rates[name] for name in prepared.probes}
    saved.write(prepared.folder, prepared.drill, prepared.target, prepared.state.active, rates)
