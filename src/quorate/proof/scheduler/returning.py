"""What the return of each node after its failure interrupts, with one run of Pacemaker's scheduler per node.

The prediction of the failure says where resources run without the node. So the CIB of that moment is put together from
the histories in the healthy one, and only the decision after the return is asked for. `changes` predicts a return
completely.
"""

import copy
import os
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from quorate.proof.evidence.history import attributes_of
from quorate.proof.evidence.pacemaker import FOREVER, Colocation, Element, is_true
from quorate.proof.scheduler.changes import with_returned
from quorate.proof.scheduler.failures import WORKERS, Scheduler
from quorate.proof.scheduler.joining import is_lost
from quorate.proof.scheduler.parts import Parts, only
from quorate.proof.scheduler.prediction import Prediction
from quorate.proof.scheduler.simulation import Running, Unpredictable
from quorate.proof.scheduler.transition import primitive_of

_INTERRUPTING = frozenset({"stop", "move", "restart", "recover", "demote", "re-promote"})
"""The scheduler's words for changes that stop or demote a running resource. A live migration isn't one."""
_ROLES = {"promoted": 2, "master": 2, "unpromoted": 1, "slave": 1}

Histories = Mapping[str, Mapping[str, list[Element]]]
"""The histories of resources, by node and primitive."""


@dataclass(frozen=True)
class Return:
    """The return of a node after its failure."""

    node: str
    moved: tuple[str, ...] = ()
    """Services that stop on a healthy node, to run on another one, unless a colocation intends that."""
    restarted: tuple[str, ...] = ()
    """Services whose healthy instances all stop, and start again or not."""
    unknown: str = ""
    """Why there is no prediction."""
    together: tuple[Colocation, ...] = ()
    """Colocations that kept two resources apart before the failure, and don't after the return."""


def returns(scheduler: Scheduler, predictions: Iterable[Prediction]) -> tuple[Return, ...]:
    """What the return of each node interrupts.

    Args:
        scheduler: that of the predictions.
        predictions: those for single nodes count. Without quorum or fencing, a cluster has nothing left to interrupt.
    """
    losses = [
        each
        for each in predictions
        if each.failure.size == 1 and each.failure.nodes and each.quorate and not each.stuck
    ]
    if not losses:
        return ()
    returning = _Returning(scheduler)
    with ThreadPoolExecutor(os.cpu_count() or WORKERS) as pool:
        return tuple(pool.map(returning.of, losses))


class _Returning:
    def __init__(self, scheduler: Scheduler) -> None:
        self._scheduler, self._pacemaker = scheduler, scheduler.pacemaker
        self._healthy, self._before = scheduler.cib(), scheduler.healthy()
        self._histories: Histories = {
            str(state.get("uname")): _by_primitive(state) for state in self._healthy.iterfind("status/node_state")
        }
        self._parts = None
        if scheduler.has_independent_parts():
            self._parts = Parts(self._healthy, self._pacemaker, self._before)

    def of(self, loss: Prediction) -> Return:
        """The return of a lost node."""
        (node,) = loss.failure.nodes
        try:
            after = loss.after
            cib = self._after(node, after) if self._parts is not None else None
            if cib is None:
                cib, after = self._scheduler.without([node])
                cib = cib if self._parts is None else only(cib, self._concerned(node, after))
            with_returned(cib, [node], self._healthy)
            answer = self._scheduler.decide(cib)
        except Unpredictable as error:
            return Return(node, unknown=str(error))
        return self._judged(node, after, answer)

    def _after(self, lost: str, after: Running) -> Element | None:
        """The concerned parts of the CIB after the failure.

        None if the histories don't show how a resource runs on its new node.
        """
        tops = self._concerned(lost, after)
        cib = only(self._healthy, tops)
        ids = {id_ for top in tops for id_ in self._pacemaker.members_of(top)}
        for state in cib.iterfind("status/node_state"):
            node, resources = str(state.get("uname")), state.find("lrm/lrm_resources")
            for id_ in ids & (self._before.on.keys() | after.on.keys()):
                role = _role(after, id_, node)
                if node == lost or role == _role(self._before, id_, node):
                    continue
                clone = self._pacemaker.clone_of(id_)
                if resources is None or (clone and is_true(self._pacemaker.meta(id_, "globally-unique"))):
                    return None
                for entry in [each for each in resources if primitive_of(str(each.get("id"))) == id_]:
                    resources.remove(entry)
                if role:
                    like = next((each for each in self._histories if _role(self._before, id_, each) == role), "")
                    if not (found := self._histories.get(like, {}).get(id_)):
                        return None
                    resources.extend(_on(node, each) for each in found)
        return cib

    def _concerned(self, node: str, after: Running) -> frozenset[str]:
        """The parts that may react to the return. `after` is the placement before it.

        In a steady cluster, these are the parts that the failure has changed: all others are in the same situation as
        before it. But the node also loses recorded failures and the like, which may concern any part.
        """
        assert self._parts is not None, "the caller knows that there are parts"
        state = next(each for each in self._healthy.iterfind("status/node_state") if each.get("uname") == node)
        if not self._parts.is_steady or any(map(is_lost, attributes_of(state))):
            return self._parts.without_even()
        moved = (
            id_
            for id_ in self._before.on
            if any(_role(self._before, id_, each) != _role(after, id_, each) for each in self._parts.nodes - {node})
        )
        return self._parts.on([node]) | (self._parts.around(moved) - self._parts.even)

    def _judged(self, node: str, after: Running, answer: Element) -> Return:
        changes: dict[str, dict[str, str]] = {}  # by primitive and node
        moving = set()
        for each in answer.iterfind("actions/rsc_action"):
            id_ = self._pacemaker.without_replica(primitive_of(str(each.get("resource"))))
            if each.get("action") in ("move", "migrate", "demote"):
                moving.add(id_)
            if each.get("action") in _INTERRUPTING and each.get("blocked") != "true":
                where = str(each.get("source") or each.get("node"))
                changes.setdefault(id_, {})[where] = str(each.get("action"))
        broken = [
            each
            for each in self._pacemaker.colocations
            if 0 < abs(each.score) < FOREVER and self._holds(each, self._before) and not self._holds(each, after)
        ]
        members = self._pacemaker.members_of
        intended = {id_ for each in broken for id_ in members(each.resource)}
        together = tuple(
            each
            for each in broken
            if each.score < 0 and moving.isdisjoint(members(each.resource) + members(each.other))
        )
        moved: list[str] = []
        restarted: list[str] = []
        for service in self._scheduler.services:
            for id_ in service.primitives:
                active = after.promoted.get(id_) or after.on.get(id_, ())
                if active and changes.get(id_, {}).keys() >= {*active}:
                    if changes[id_][active[0]] not in ("move", "demote"):
                        restarted.append(service.name)
                    elif intended.isdisjoint(service.primitives):
                        moved.append(service.name)
                    break
        return Return(node, tuple(moved), tuple(restarted), together=together)

    def _holds(self, colocation: Colocation, running: Running) -> bool:
        """Whether two resources are together, or apart, as a colocation prefers."""

        def nodes(resource: str, role: str) -> set[str]:
            wanted = _ROLES.get(role.lower())
            places = ((id_, node) for id_ in self._pacemaker.members_of(resource) for node in running.on.get(id_, ()))
            return {node for id_, node in places if wanted in (None, _role(running, id_, node))}

        shared = nodes(colocation.resource, colocation.role) & nodes(colocation.other, colocation.other_role)
        return bool(shared) == (colocation.score > 0)


def _role(running: Running, id_: str, node: str) -> int:
    """How a resource runs on a node: 2 if it is promoted, 1 if it runs otherwise, 0 if it is stopped."""
    return 2 if node in running.promoted.get(id_, ()) else int(node in running.on.get(id_, ()))


def _by_primitive(state: Element) -> dict[str, list[Element]]:
    found: dict[str, list[Element]] = {}
    for each in state.iterfind("lrm/lrm_resources/lrm_resource"):
        found.setdefault(primitive_of(str(each.get("id"))), []).append(each)
    return found


def _on(node: str, history: Element) -> Element:
    """A copy of a history, for another node."""
    history = copy.deepcopy(history)
    for entry in history.iterfind("lrm_rsc_op[@on_node]"):
        entry.set("on_node", node)
    return history
