"""Findings from the scheduler's predictions and the time budget, in the same form as those of lint."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from quorate.cluster.findings import Severity
from quorate.proof.budget import Budget
from quorate.proof.evidence import Evidence, Spot
from quorate.proof.evidence.pacemaker import Colocation
from quorate.proof.lint.history import blocking
from quorate.proof.lint.queries import LEFT_FAILED
from quorate.proof.lint.rule import ERROR, WARNING, Hit, Rule, described
from quorate.proof.lint.run import Finding
from quorate.proof.scheduler import Effect, Prediction
from quorate.proof.scheduler.returning import Return
from quorate.proof.services import Service

SUBJECT = "foreseen"
"""The released value of `subject` for these findings in the JSON output."""


@dataclass(frozen=True)
class Predicted:
    """All predictions for a cluster."""

    evidence: Evidence
    never_run: tuple[str, ...] = ()
    """Services that don't start completely on healthy nodes."""
    predictions: tuple[Prediction, ...] = ()
    budgets: tuple[Budget, ...] = ()
    services: tuple[Service, ...] = ()
    returns: tuple[Return, ...] = ()
    """What the return of each node after its failure interrupts."""

    @property
    def singles(self) -> Iterator[Prediction]:
        """The predictions for single failures: a node, a resource, a link, or a part outside the nodes."""
        return (each for each in self.predictions if each.failure.size == 1)


Check = Callable[[Predicted], Iterator[Hit]]
PREDICTION_RULES: dict[str, tuple[Rule, Check]] = {}
"""By code."""


def _rule(code: str, severity: Severity) -> Callable[[Check], Check]:
    def decorate(function: Check) -> Check:
        PREDICTION_RULES[code] = described(code, severity, function, SUBJECT), function
        return function

    return decorate


def findings(predicted: Predicted) -> Iterable[Finding]:
    """All findings, in the order of the rules."""
    for rule, check in PREDICTION_RULES.values():
        for hit in check(predicted):
            yield Finding.of(rule, hit, predicted.evidence.pacemaker)


def _where(predicted: Predicted, name: str = "") -> Spot:
    pacemaker = predicted.evidence.pacemaker
    return Spot(pacemaker.source if pacemaker else "", 0, name)


@_rule("never-runs", ERROR)
def every_service_runs(predicted: Predicted) -> Iterator[Hit]:
    """Every service runs while nothing has failed.

    Pacemaker's scheduler leaves a part of this service stopped, although all nodes are healthy.

    Fix: Look for recorded failures (`failure-blocks`), contradicting constraints, `target-role`, maintenance mode and
    nodes in standby. `crm_simulate -sL` shows the scores. Without a fence device Pacemaker starts nothing, unless
    `stonith-enabled` is false.
    """
    for name in predicted.never_run:
        yield Hit(_where(predicted, name), f"{name} doesn't start completely on healthy nodes")


@_rule("single-point-of-failure", ERROR)
def one_failure_is_survived(predicted: Predicted) -> Iterator[Hit]:
    """Every service recovers from any single failure without an operator.

    Pacemaker's scheduler predicts that the service stays down after this failure.

    Fix: Add redundancy: another node, a replica, a working fence device or a quorum device.
    """
    by_cause: dict[tuple[str, str, str], list[str]] = {}
    for each in predicted.singles:
        for service, effect in each.effects.items():
            if effect is Effect.GONE and service not in predicted.never_run and not each.unnoticed:
                by_cause.setdefault((each.failure.name, *_why(predicted, each, service)), []).append(service)
    for (failure, why, todo), services in by_cause.items():
        what = f"if {failure} fails, {', '.join(services)} {'stay' if services[1:] else 'stays'} down: {why}"
        yield Hit(_where(predicted, failure), what, todo)


def _why(predicted: Predicted, each: Prediction, service: str) -> tuple[str, str]:
    """Why a service stays down, and how to change that. Without the latter, the rule's own fix applies."""
    if each.ignored:
        return _left_alone(predicted, each.ignored)
    if each.stuck:
        return f"no device can fence {', '.join(each.stuck)}, and {each.without_fencing}", ""
    if not each.quorate:
        return "the remaining nodes have no quorum", ""
    if blocked := _recorded(predicted, each, service):
        return f"Pacemaker doesn't start it where it has failed before. {'; '.join(blocked)}", " ".join(
            blocked.values()
        )
    return "Pacemaker doesn't start it on another node", ""


def _left_alone(predicted: Predicted, ids: Iterable[str]) -> tuple[str, str]:
    """Why Pacemaker leaves resources failed, and how to change that."""
    known = predicted.evidence.pacemaker.primitives if predicted.evidence.pacemaker else {}
    options = {
        each.on_fail for id_ in known.keys() & ids for each in known[id_].operations if each.on_fail in LEFT_FAILED
    }
    if options:
        return f"its monitor has `on-fail={min(options)}`, so Pacemaker leaves it failed", "Delete `on-fail`."
    todo = "End the maintenance mode of the resource, node or cluster, and configure a fence device if there is none."
    return "Pacemaker doesn't manage it now, and leaves it failed", todo


def _recorded(predicted: Predicted, each: Prediction, service: str) -> dict[str, str]:
    """The recorded failures that keep a service from the remaining nodes, each with its fix."""
    if predicted.evidence.pacemaker is None:
        return {}
    needed = {id_ for one in predicted.services if one.name == service for id_ in one.primitives}
    return {
        told: todo
        for failure, told, todo in blocking(predicted.evidence.pacemaker)
        if failure.resource in needed and failure.node not in each.failure.nodes
    }


@_rule("return-interrupts", WARNING)
def returning_nodes_interrupt_nothing(predicted: Predicted) -> Iterator[Hit]:
    """The return of a node after its failure interrupts no service.

    When the node joins the cluster again, Pacemaker stops this service on healthy nodes. So one failure causes two
    outages, and the second one comes with the repair.

    Fix: Set `resource-stickiness` above the scores of constraints that prefer a node, and `interleave=true` for clones
    that start after other clones.
    """
    moves: dict[str, list[str]] = {}
    restarts: dict[str, list[str]] = {}
    for each in predicted.returns:
        for services, by_service in ((each.moved, moves), (each.restarted, restarts)):
            for service in services:
                by_service.setdefault(service, []).append(each.node)
    for service, nodes in moves.items():
        what = f"if {' or '.join(nodes)} returns after a failure, {service} stops on a healthy node and moves"
        todo = "Set `resource-stickiness` of this service above the scores of constraints that prefer a node."
        yield Hit(_where(predicted, service), what, todo)
    for service, nodes in restarts.items():
        what = f"if {' or '.join(nodes)} returns after a failure, {service} stops on all healthy nodes"
        yield Hit(_where(predicted, service), what)


@_rule("stay-together", WARNING)
def resources_part_again(predicted: Predicted) -> Iterator[Hit]:
    """Resources that a colocation keeps apart separate again when a failed node returns.

    Their stickiness outweighs the colocation, so they stay on one node. The next failure then takes both.

    Fix: Lower `resource-stickiness` of the dependent resource. In a group, the values of all members add up.
    """
    nodes: dict[Colocation, list[str]] = {}
    for each in predicted.returns:
        for colocation in each.together:
            nodes.setdefault(colocation, []).append(each.node)
    for one, names in nodes.items():
        what = f"if {' or '.join(names)} fails and returns, {one.resource} and {one.other} stay on one node"
        todo = f"Set `resource-stickiness=1` for {one.resource} and all resources in it."
        yield Hit(one.spot, f"{what}, although {one.id} should keep them apart", todo)


@_rule("failure-unnoticed", ERROR)
def every_failure_is_detected(predicted: Predicted) -> Iterator[Hit]:
    """Pacemaker detects every failure of a resource.

    The instance that clients use has no monitor. If it fails, Pacemaker still counts it as running.

    Fix: Add a recurring monitor: `op monitor interval=10s`. In a promotable clone it also needs `role=Promoted`.
    """
    for each in predicted.singles:
        for id_ in each.unnoticed:
            yield Hit(_where(predicted, id_), f"no monitor detects a failure of {id_}")


@_rule("objective-missed", ERROR)
def objectives_can_be_met(predicted: Predicted) -> Iterator[Hit]:
    """The expected outage after a failure is within the service's objective.

    The steps of the recovery add up to more than the objective allows. Their times come from the configuration or from
    measurements.

    Fix: Shorten the longest step that a setting controls, or raise the objective.
    """
    for each in predicted.budgets:
        if not each.is_met:
            what = f"{each.service}: the loss of a {each.failure} causes an outage of {each.expected:.1f} s"
            what += f", but the objective is {each.objective:g} s"
            yield Hit(_where(predicted, each.service), what, each.cheapest())


@_rule("monitor-too-slow", WARNING)
def monitors_are_frequent_enough(predicted: Predicted) -> Iterator[Hit]:
    """The interval of a monitor is shorter than the service's objective.

    If a process fails right after a monitor, only the next monitor detects it. The interval alone is then longer than
    the permitted outage.

    Fix: Shorten the monitor's `interval`.
    """
    for each in predicted.budgets:
        first = each.parts[0]
        if each.failure == "process" and each.objective is not None and first.seconds > each.objective:
            what = f"{each.service}: detecting a failed process takes up to {first.seconds:g} s"
            what += f", but the objective is {each.objective:g} s"
            yield Hit(_where(predicted, each.service), what)
