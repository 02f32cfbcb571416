"""A transition graph of the scheduler as the steps of a recovery, each with the steps that it waits for. Pure.

Steps are fencing, and the stop, demotion, start and promotion of resources. Monitors, notifications, fence devices and
pseudo-events are left out; a step that waits for one of them waits for its predecessors instead.
"""

from dataclasses import dataclass

from quorate.proof.evidence.pacemaker import Element
from quorate.proof.scheduler.transition import FENCE, Action, in_order, primitive_of

STEPS = frozenset({"stop", "demote", "start", "promote"})


@dataclass(frozen=True)
class RecoveryStep(Action):
    """One step of a recovery."""

    after: tuple[int, ...] = ()
    """The steps that must finish before it starts, as positions in the recovery."""


def recovery_steps(graph: Element) -> tuple[RecoveryStep, ...]:
    """The steps of a graph from `crm_simulate --save-graph`, each after those that it waits for.

    Raises Unusual if the graph has a cycle.
    """
    inputs = {
        str(action.get("id")): [str(each.get("id")) for each in synapse.iterfind("inputs/trigger/*")]
        for synapse in graph.iterfind("synapse")
        for action in synapse.iterfind("action_set/*")
    }
    steps: list[RecoveryStep] = []
    finished: dict[str, frozenset[int]] = {}  # by action: its own step, or else all steps that it waits for
    for action in in_order(graph):
        id_ = str(action.get("id"))
        before = frozenset[int]().union(*(finished[each] for each in inputs[id_]))
        if step := _step(action, before):
            before = frozenset({len(steps)})
            steps.append(step)
        finished[id_] = before
    return tuple(steps)


def _step(action: Element, before: frozenset[int]) -> RecoveryStep | None:
    operation, node = str(action.get("operation")), str(action.get("on_node"))
    if action.tag == "crm_event" and operation == FENCE:
        return RecoveryStep("fence", "", node, tuple(sorted(before)))
    resource = action.find("primitive")
    if action.tag != "rsc_op" or operation not in STEPS or resource is None or resource.get("class") == FENCE:
        return None
    return RecoveryStep(operation, primitive_of(str(resource.get("id"))), node, tuple(sorted(before)))
