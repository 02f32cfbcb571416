"""Explains where a resource runs, or why it is stopped: the scheduler's scores, and the reasons for them.

The scores come from Pacemaker's scheduler (`scores`), the reasons from the configuration and the recorded state. A
score that no reason explains is shown without one.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from quorate.errors import InputError
from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.history import fail_counts, failures
from quorate.proof.evidence.pacemaker import FOREVER, is_true, score, score_text
from quorate.proof.lint.fence_devices import fencing_enabled
from quorate.proof.lint.queries import PROMOTED
from quorate.proof.lint.quorum import ignores_quorum
from quorate.proof.scheduler.program import find
from quorate.proof.scheduler.scores import Decision, Scores, has_recorded_state
from quorate.proof.scheduler.transition import primitive_of

_NODE_STATES = {
    "unclean": "the node has failed and must be fenced",
    "standby": "the node is in standby",
    "standby_onfail": "the node is in standby because a resource failed there",
    "maintenance": "the node is in maintenance mode, so Pacemaker starts and stops nothing there",
    "shutdown": "the node is shutting down",
    "pending": "the node is still joining the cluster",
}
"""What the scheduler's words for a node mean for its resources."""


@dataclass(frozen=True)
class Reason:
    """One reason, as a clause without a full stop."""

    code: str
    """What kind of reason it is, for programs."""
    text: str
    todo: str = ""


@dataclass(frozen=True)
class Place:
    """A node as a place for the resource."""

    node: str
    score: float | None
    """The scheduler's score; None if the resource can't be considered for this node. -FOREVER: it can't run there."""
    reasons: tuple[Reason, ...]


@dataclass(frozen=True)
class Answer:
    """The explanation for one resource."""

    resource: str
    on: tuple[str, ...]
    promoted: tuple[str, ...]
    planned: tuple[str, ...]
    """What Pacemaker does next with the resource, each as a phrase."""
    reasons: tuple[Reason, ...]
    """Those that concern all nodes."""
    places: tuple[Place, ...]


def explain(evidence: Evidence, resource: str, node: str | None = None) -> tuple[Answer, ...]:
    """Explains a resource, or each resource in a group, clone or bundle. Raises InputError, Unpredictable.

    Args:
        evidence: the cluster. Without a recorded state, the answer is for a cluster without failures.
        resource: its ID.
        node: only explain this node.
    """
    with Scores(evidence, find()) as scores:
        pacemaker = evidence.pacemaker
        assert pacemaker, "Scores refuses it"
        if not (members := pacemaker.members_of(resource)):
            known = ", ".join([*pacemaker.primitives, *pacemaker.holders]) or "none"
            raise InputError(f"`{resource[:60]}` isn't a resource", todo=f"Known resources: {known}.")
        decision = scores.current()
        if node is not None and node not in decision.nodes:
            raise InputError(f"`{node[:60]}` isn't a node", todo=f"Known nodes: {', '.join(decision.nodes)}.")
        nodes = [node] if node else list(decision.nodes)
        return tuple(_Explanation(pacemaker, scores, decision, each).answer(nodes) for each in members)


class _Explanation:
    """Collects the reasons for one primitive."""

    def __init__(self, pacemaker: Pacemaker, scores: Scores, decision: Decision, id_: str) -> None:
        self.pacemaker, self.scores, self.decision, self.id = pacemaker, scores, decision, id_
        self.names = (id_, *pacemaker.primitives[id_].within)
        """The primitive, and the group, clone or bundle around it."""
        self.on = decision.running.on.get(id_, ())

    def answer(self, nodes: list[str]) -> Answer:
        by_node: dict[str, list[Reason]] = {node: [] for node in self.decision.nodes}
        for node, reason in (*self._states(), *self._locations(), *self._neighbours(), *self._failures()):
            if node in by_node:
                by_node[node].append(reason)
        return Answer(
            self.id,
            self.on,
            self.decision.running.promoted.get(self.id, ()),
            tuple(self._planned()),
            tuple(self._everywhere()),
            tuple(Place(node, self.decision.scores.get((self.id, node)), tuple(by_node[node])) for node in nodes),
        )

    def _planned(self) -> Iterator[str]:
        for action in self.decision.planned:
            id_ = self.pacemaker.without_replica(primitive_of(str(action.get("resource"))))
            if id_ != self.id or action.get("blocked") == "true":
                continue
            source, target = (action.get(name) for name in ("source", "dest"))
            one = action.get("node") or target or source
            where = f"from {source} to {target}" if source and target and source != target else f"on {one}"
            if one is None:  # a restart where it runs
                where = f"on {', '.join(self.on)}"
            because = f" ({action.get('reason')})" if action.get("reason") else ""
            yield f"{action.get('action')} {where}{because}"

    def _everywhere(self) -> Iterator[Reason]:
        """What concerns the resource on all nodes."""
        pacemaker, meta = self.pacemaker, self.pacemaker.meta

        def unset(name: str) -> str:
            return f"crm_resource --resource {self.id} --meta --delete-parameter {name}"

        role = (meta(self.id, "target-role") or "").lower()
        if is_true(pacemaker.property("stop-all-resources")):
            yield Reason("stop-all", "the cluster property stop-all-resources stops every resource")
        if role == "stopped":
            yield Reason(
                "target-role", "its target-role is Stopped, so it was stopped on purpose", unset("target-role")
            )
        if role in ("slave", "unpromoted"):
            yield Reason("target-role", "its target-role forbids a promotion", unset("target-role"))
        if is_true(pacemaker.property("maintenance-mode")):
            yield Reason("maintenance", "the cluster is in maintenance mode, so Pacemaker starts and stops nothing")
        elif not is_true(meta(self.id, "is-managed"), default=True) or is_true(meta(self.id, "maintenance")):
            yield Reason("unmanaged", "it is unmanaged, so Pacemaker neither starts nor stops it", unset("is-managed"))
        if not is_true(self.decision.cib.get("have-quorum")) and not ignores_quorum(pacemaker):
            yield Reason("quorum", "the cluster has no quorum, so no resource starts")
        devices = any(each.is_fencing for each in pacemaker.primitives.values())
        if fencing_enabled(pacemaker) and not devices and not is_true(self.decision.cib.get("have-watchdog")):
            yield Reason("no-fencing", "fencing is on, but there is no fence device, so no resource starts")
        if not self.on:
            yield from self._waits_for()
        if promoted := self.decision.running.promoted.get(self.id):
            scores = [self.decision.promotion.get((self.id, node)) for node in promoted]
            known = ", ".join(score_text(each) for each in scores if each is not None)
            more = f", by its promotion score of {known}" if known else ""
            yield Reason("promotion", f"it is promoted on {', '.join(promoted)}{more}")

    def _waits_for(self) -> Iterator[Reason]:
        """Resources and tickets without which a stopped resource can't start."""
        for order in self.pacemaker.orders:
            if order.then not in self.names or order.kind.lower() != "mandatory" or order.then_action != "start":
                continue
            running = self.decision.running.promoted if order.first_action == "promote" else self.decision.running.on
            if stopped := [each for each in self.pacemaker.members_of(order.first) if not running.get(each)]:
                state = "promoted" if order.first_action == "promote" else "running"
                names = "" if stopped == [order.first] else f": {', '.join(stopped)}"
                text = f"it starts after {order.first} ({order.id}), which isn't {state} yet{names}"
                yield Reason("order", text)
        for ticket, resource, _ in self.pacemaker.tickets:
            known = self.decision.cib.find(f"status/tickets/ticket_state[@id='{ticket}']")
            if resource in self.names and (known is None or not is_true(known.get("granted"))):
                yield Reason("ticket", f"this site doesn't have the ticket {ticket}")

    def _states(self) -> Iterator[tuple[str, Reason]]:
        for name, state in self.decision.nodes.items():
            if state.get("online") != "true" and state.get("unclean") != "true":
                yield name, Reason("offline", "the node is offline")
            for word, text in _NODE_STATES.items():
                if state.get(word) == "true":
                    todo = f"crm_standby --delete --node {name}" if word == "standby" else ""
                    yield name, Reason(word.replace("_onfail", ""), text, todo)
            if state.get("health") == "red":
                yield name, Reason("health", "a health attribute of the node is red")

    def _locations(self) -> Iterator[tuple[str, Reason]]:
        nodes = self.decision.nodes
        found = [each for each in self.pacemaker.locations if self._is_about(each.resources)]
        for id_ in dict.fromkeys(each.id for each in found):
            same = [each for each in found if each.id == id_]
            if any(each.rule for each in same):
                values = self.scores.of_constraint(self.decision, id_, self.names)
            else:
                values = {name: each.score for each in same for name in nodes if name.lower() == each.node.lower()}
            for node, value in values.items():
                yield node, self._location(id_, value, any(each.rule for each in same), same[0].role)
        allowed = {node for each in found for node in nodes if each.score >= 0 and (each.rule or each.node == node)}
        if not is_true(self.pacemaker.property("symmetric-cluster"), default=True):
            for node in nodes.keys() - allowed:
                text = "no constraint allows this node, which symmetric-cluster=false requires"
                yield node, Reason("not-allowed", text)

    def _is_about(self, resources: tuple[str, ...]) -> bool:
        return any(each in self.names for each in resources)

    def _location(self, id_: str, value: float, is_rule: bool, role: str) -> Reason:
        by = f"{'a rule of ' if is_rule else ''}the constraint {id_}"
        what = "promotion here" if role.lower() in PROMOTED else "this node"
        todo = ""
        if id_.startswith(("cli-ban-", "cli-prefer-", "cli-standby-")):
            command = "--ban" if id_.startswith("cli-ban-") else "--move"
            by += f", which `crm_resource {command}` has left,"
            todo = f"crm_resource --clear --resource {self.names[-1]}"
        if value < 0:
            return (
                Reason("ban", f"{by} forbids {what}", todo)
                if value == -FOREVER
                else Reason("location", f"{by} makes {what} less preferred, with {score_text(value)}", todo)
            )
        if value == 0:
            return Reason("location", f"{by} allows {what}", todo)
        return Reason("location", f"{by} prefers {what}, with {score_text(value)}", todo)

    def _neighbours(self) -> Iterator[tuple[str, Reason]]:
        """Resources that must, should or must not run on the same node."""
        running = self.decision.running
        for each in self.pacemaker.colocations:
            if each.resource not in self.names or not each.other:
                continue
            promoted = each.other_role.lower() in PROMOTED
            places = running.promoted if promoted else running.on
            others = {node for member in self.pacemaker.members_of(each.other) for node in places.get(member, ())}
            other = f"{'the promoted ' if promoted else ''}{each.other}"
            where = f"on {', '.join(sorted(others))}" if others else "stopped" if not promoted else "nowhere"
            for node in self.decision.nodes:
                if each.score == FOREVER and node not in others:
                    yield node, Reason("colocation", f"it must run with {other} ({each.id}), which is {where}")
                elif each.score == -FOREVER and node in others:
                    yield node, Reason("colocation", f"it must not run with {other} ({each.id}), which is here")
                elif node in others:
                    verb = "should" if each.score > 0 else "should not"
                    worth = "" if each.score == FOREVER else f", with {score_text(each.score)}"
                    verb = "must" if each.score == FOREVER else verb
                    yield node, Reason("colocation", f"it {verb} run with {other} ({each.id}), which is here{worth}")
        yield from self._group()

    def _group(self) -> Iterator[tuple[str, Reason]]:
        """In a group, each resource runs where the one before it runs."""
        group = self.pacemaker.holders.get(next(iter(self.names[1:]), ""))
        if group is None or group.kind != "group" or self.id == group.children[0]:
            return
        before = group.children[group.children.index(self.id) - 1]
        places = self.decision.running.on.get(before, ())
        for node in self.decision.nodes:
            if node not in places:
                where = f"on {', '.join(places)}" if places else "stopped"
                yield node, Reason("group", f"in the group {group.id} it runs with {before}, which is {where}")

    def _failures(self) -> Iterator[tuple[str, Reason]]:
        threshold = score(self.pacemaker.meta(self.id, "migration-threshold"), FOREVER) or FOREVER
        known = {(each.resource, each.node): each for each in failures(self.pacemaker)}
        for state in self.decision.cib.iterfind("status/node_state"):
            node, count = str(state.get("uname")), fail_counts(state).get(self.id, 0.0)
            failure = known.get((self.id, node)) if has_recorded_state(self.pacemaker) else None
            if not count and failure is None:
                continue
            text = f"it failed here {'for good' if count == FOREVER else f'{max(count, 1):g} times'}"
            if count == 1 or not count:
                text = "it failed here once"
            if failure:
                when = f" at {failure.since:%Y-%m-%d %H:%M} UTC" if failure.since else ""
                text += f" ({failure.action}{when}: {failure.result})"
            if count >= threshold:
                text += f", and migration-threshold={score_text(threshold)} allows no further try"
            todo = f"crm_resource --cleanup --resource {self.id} --node {node}"
            yield node, Reason("failures", text, todo)
