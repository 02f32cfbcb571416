"""The recovery plan of Pacemaker's scheduler, predicted before the fault, and the steps that were observed.

The graph (`forecast`) predicts the state of each service. The scheduler predicts the way there: which nodes are fenced,
which resources stop, start and are promoted where, and their dependencies. The time budget predicts how long it takes.

The scheduler runs on a node, with the cluster's current state. So it knows the active nodes and earlier failures, and
the prediction is that of the installed release. Only dependencies are compared, not the whole order: independent steps
may come in any order.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from quorate import live
from quorate.cluster.model import Cluster
from quorate.design.model import Design
from quorate.drill.audit import phases
from quorate.drill.audit.journals import Entry
from quorate.drill.faults.targets import Target
from quorate.drill.prediction.forecast import Fate, Forecast
from quorate.drill.spec import Drill
from quorate.live.state import State
from quorate.node.agents import ocf
from quorate.proof.budget import budgets, with_dependencies
from quorate.proof.evidence import designed, read
from quorate.proof.scheduler.steps import RecoveryStep
from quorate.proof.services import of_design
from quorate.services.parts import Primitive

CLOCKS = 0.1
"""Seconds by which times of different nodes' journals may differ after the correction of their clocks."""
CONTROLLER = "pacemaker-controld"


@dataclass(frozen=True)
class Takes:
    """The predicted downtime of a service, in seconds."""

    expected: float
    longest: float
    """If every step takes its whole time-out."""


@dataclass(frozen=True)
class RecoveryPlan:
    """The prediction."""

    steps: tuple[RecoveryStep, ...]
    takes: Mapping[str, Takes] = field(default_factory=dict)
    """By service that stops."""


@dataclass(frozen=True)
class ObservedRecovery(RecoveryPlan):
    """The prediction beside the observation."""

    seconds: tuple[float | None, ...] = ()
    """By step: seconds from the fault to its end; None if it was not observed."""
    downtimes: Mapping[str, float] = field(default_factory=dict)
    """By service: seconds of downtime, less their precision."""

    @property
    def differences(self) -> list[str]:
        """The differences, each as a sentence."""
        return [*self._differing_steps(), *self._differing_times()]

    def _differing_steps(self) -> Iterator[str]:
        for step, at in zip(self.steps, self.seconds, strict=True):
            if at is None:
                yield f"predicted, but not observed: {step}"
                continue
            for place in step.after:
                before = self.seconds[place]
                if before is not None and at < before - CLOCKS:
                    yield f"{step} came before {self.steps[place]}, but depends on it in the prediction"

    def _differing_times(self) -> Iterator[str]:
        for service, takes in self.takes.items():
            if (downtime := self.downtimes.get(service, 0.0)) > takes.longest:
                yield f"{service} was down for at least {downtime:.1f} s; at most {takes.longest:.1f} s were predicted"


async def predict(drill: Drill, target: Target, forecast: Forecast | None, state: State) -> RecoveryPlan | None:
    """Runs the scheduler's simulation on a node; None for a fault that it can't simulate. Raises HostError.

    The plan has no steps if Pacemaker may never notice the fault.
    """
    lost: tuple[str, ...] = ()
    failed: tuple[str, ...] = ()
    if forecast is None:
        reported = drill.fault.failed_operation
        failed = tuple(failed_operations(drill.design, target, reported))
        stopping = [target.service] if target.service and reported and reported[0] == "monitor" else []
    elif forecast.quorate and set(forecast.lost) == set(forecast.fenced):
        lost = forecast.lost
        stopping = [name for name, fate in forecast.fates.items() if fate is Fate.MOVES]
    if not lost and not failed:
        return None
    node = next(name for name in (state.dc, *drill.design.hosts) if name is not None and name not in lost)
    steps = await live.predict_recovery(await drill.hosts.host(node), lost=lost, failed=failed)
    started = {f"{step.resource}_start_0@{step.node}" for step in steps if step.what == "start"}
    if any(operation.partition("=")[0] in started for operation in failed):
        return None  # crm_simulate 2.1 starts it there again, although a failed start is final for the cluster
    if may_be_unnoticed(drill, target):
        steps = ()
    known = time_budgets(drill.cluster, drill.design, "node" if lost else "process")
    return RecoveryPlan(
        without_advisory_orders(steps, drill.design), {name: known[name] for name in stopping if name in known}
    )


def without_advisory_orders(steps: Sequence[RecoveryStep], design: Design) -> tuple[RecoveryStep, ...]:
    """The steps without dependencies between services. These are advisory: they only apply within one transition."""
    primitives = {each.id: each.primitive.id for each in design.resources}
    owner = {primitives[id_]: service.name for service in design.services.values() for id_ in service.resources}
    return tuple(
        replace(
            step,
            after=tuple(
                place
                for place in step.after
                if not steps[place].resource or owner.get(steps[place].resource) == owner.get(step.resource)
            ),
        )
        for step in steps
    )


def may_be_unnoticed(drill: Drill, target: Target) -> bool:
    """Whether systemd starts a killed server again before Pacemaker notices its end."""
    units = (unit for node in target.nodes for unit in drill.design.all_hosts[node].units if unit.name in target.units)
    return drill.fault.failed_operation == ("monitor", ocf.NOT_RUNNING) and any(unit.restarts_itself for unit in units)


def failed_operations(design: Design, target: Target, reported: tuple[str, int] | None) -> Iterator[str]:
    """The operations that will fail, as crm_simulate writes them: `ID_OPERATION_INTERVAL@NODE=STATUS`."""
    if reported is None:
        return
    operation, status = reported
    for primitive in (each.primitive for each in design.resources):
        interval = 0 if operation == "start" else _interval(primitive)
        if primitive.id in target.resources and interval is not None:
            yield from (f"{primitive.id}_{operation}_{interval * 1000}@{node}={status}" for node in target.nodes)


def _interval(primitive: Primitive) -> int | None:
    """Seconds between two monitors of a resource; None without a monitor."""
    return min((each.interval for each in primitive.operations if each.name == "monitor"), default=None)


def time_budgets(cluster: Cluster, design: Design, failure: str) -> Mapping[str, Takes]:
    """By service: its downtime after one kind of failure, from the time budget of `quorate check`.

    A service whose recovery depends on the load balancer alone is left out: the balancer's delay is no upper bound for
    requests in progress.
    """
    evidence = read(designed.documents(design, cluster))
    assert evidence.pacemaker, "a design always has a CIB"
    services = of_design(design, evidence.pacemaker)
    found = with_dependencies([each for one in services for each in budgets(evidence, one, None)], services)
    bounded = (each for each in found if each.worst > each.expected and not each.is_balanced)
    return {each.service: Takes(each.expected, each.worst) for each in bounded if each.failure == failure}


def follow(
    plan: RecoveryPlan, entries: Sequence[Entry], fault: float, downtimes: Mapping[str, float]
) -> ObservedRecovery:
    """Finds the end of each step in the journals of a recovery, which are sorted by time."""
    seconds = tuple(_ended(step, entries, fault) for step in plan.steps)
    return ObservedRecovery(plan.steps, plan.takes, seconds, downtimes)


def _ended(step: RecoveryStep, entries: Sequence[Entry], fault: float) -> float | None:
    """Seconds from the fault to the end of a step."""
    node = re.escape(step.node)
    fenced = CONTROLLER, phases.fenced_message(node)
    sign = fenced if step.what == "fence" else phases.completed(step.what, step.resource, node)
    return phases.first(step.what, entries, fault, *sign).seconds
