"""Planned changes and the return of failed nodes: what the cluster does then, from Pacemaker's scheduler.

Each change is made to a copy of the CIB, as Pacemaker's own tools make it: `crm_standby`, `crm_resource --move`, and
the attribute `maintenance`. A returned node has no resources and no failures, and its replicas aren't up to date yet.
"""

import enum
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from lxml import etree

from quorate.errors import InputError
from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.history import attributes_of
from quorate.proof.evidence.pacemaker import Element
from quorate.proof.scheduler.editing import remove, section
from quorate.proof.scheduler.failures import Scheduler
from quorate.proof.scheduler.healthy import DEAD_REMOTE
from quorate.proof.scheduler.joining import joined
from quorate.proof.scheduler.prediction import Prediction
from quorate.proof.scheduler.simulation import Running
from quorate.proof.services import Service


class Verb(enum.StrEnum):
    """What is done."""

    RETURN = "return"
    """Failed nodes join the cluster again."""
    STANDBY = "standby"
    MOVE = "move"
    MAINTENANCE = "maintenance"


@dataclass(frozen=True)
class Change:
    """A change. Without names, maintenance is that of the whole cluster."""

    verb: Verb
    names: tuple[str, ...] = ()
    """Nodes. For a move and for maintenance, also resources."""
    to: tuple[str, ...] = ()
    """For a move: the new node of each resource."""

    def __str__(self) -> str:
        names = " and ".join(self.names)
        match self.verb:
            case Verb.RETURN:
                return f"Return of {names} after a failure"
            case Verb.STANDBY:
                return f"Standby of {names}"
            case Verb.MOVE:
                return "Move of " + " and ".join(
                    f"{one} to {node}" for one, node in zip(self.names, self.to, strict=True)
                )
            case Verb.MAINTENANCE:
                return f"Maintenance of {names or 'the whole cluster'}"


@dataclass(frozen=True)
class Reaction:
    """The cluster's reaction to a change."""

    change: Change
    prediction: Prediction
    notes: tuple[str, ...]
    """What the actions don't show, in sentences: resources that stay elsewhere, or aren't monitored."""


def change_of(evidence: Evidence, verb: Verb, names: Iterable[str]) -> Change:
    """The change with these names. For a move, each is `RESOURCE=NODE`. Raises InputError for unknown names."""
    names = tuple(names)
    pacemaker = evidence.pacemaker
    resources = (*pacemaker.primitives, *pacemaker.holders) if pacemaker else ()
    places = tuple(dict.fromkeys((*evidence.nodes, *(pacemaker.nodes if pacemaker else ()))))  # also remote nodes
    if verb is Verb.MOVE:
        pairs = [name.partition("=") for name in names]
        if not pairs or not all(resource and node for resource, _, node in pairs):
            raise InputError("a move needs a resource and a node", todo="Write `--what-if move:RESOURCE=NODE`.")
        names, to = tuple(resource.strip() for resource, *_ in pairs), tuple(node.strip() for *_, node in pairs)
        _require(names, resources, "resource")
        _require(to, places, "node")
        return Change(verb, names, to)
    if verb is Verb.MAINTENANCE:
        _require(names, (*evidence.nodes, *resources), "node or resource")
        return Change(verb, names)
    if not names:
        raise InputError(f"`{verb}` needs a node", todo=f"Write `--what-if {verb}:NODE`.")
    machines = (*evidence.nodes, *(pacemaker.remotes if pacemaker else ()))
    _require(names, places if verb is Verb.STANDBY else machines, "node")
    return Change(verb, names)


def predict_change(evidence: Evidence, services: tuple[Service, ...], change: Change) -> Reaction:
    """Predicts the reaction to a change. Raises Unpredictable, or InputError for an impossible change."""
    with Scheduler(evidence, services) as scheduler:
        return _returned(scheduler, change) if change.verb is Verb.RETURN else _planned(scheduler, change)


def with_returned(cib: Element, names: Iterable[str], healthy: Element) -> None:
    """Lets failed nodes join again. `healthy` is the CIB before their failure."""
    status = section(cib, "status")
    for name in names:
        if bans := cib.findall(f"configuration/constraints/rsc_location[@id='{DEAD_REMOTE}{name}']"):
            remove(bans[:1])
            continue
        before = healthy.find(f"status/node_state[@uname='{name}']")
        if before is None or before.get("remote_node"):
            continue  # a remote node that wasn't fenced
        remove(status.iterfind(f"node_state[@uname='{name}']"))
        status.append(joined(name, str(before.get("id")), attributes_of(before), status))


def _require(names: Iterable[str], known: Iterable[str], kind: str) -> None:
    known = tuple(known)
    for name in names:
        if name not in known:
            raise InputError(f"`{name[:60]}` isn't a {kind}", todo=f"Known names: {', '.join(known)}.")


def _returned(scheduler: Scheduler, change: Change) -> Reaction:
    before = scheduler.healthy()
    cib, meanwhile = scheduler.without(change.names)
    with_returned(cib, change.names, scheduler.cib())
    found = scheduler.react(str(change), cib, meanwhile)
    return Reaction(change, found, tuple(_elsewhere(scheduler.pacemaker, before, found.after)))


def _elsewhere(pacemaker: Pacemaker, before: Running, after: Running) -> Iterator[str]:
    """The resources that don't return to their former node, and those that stay stopped."""
    by_way: dict[tuple[str, str], list[str]] = {}
    for id_, primitive in pacemaker.primitives.items():
        was, now = (each.promoted.get(id_) or each.on.get(id_, ()) for each in (before, after))
        is_single = pacemaker.clone_of(id_) is None or before.promoted.get(id_)
        if not primitive.is_fencing and was and (is_single or not now) and set(was) != set(now):
            by_way.setdefault((", ".join(was), ", ".join(now)), []).append(id_)
    for (was_on, now_on), ids in by_way.items():
        what = f"stay on {now_on}" if now_on else "stay stopped"
        yield f"{', '.join(ids)} {what}. Before the failure: {was_on}."


def _planned(scheduler: Scheduler, change: Change) -> Reaction:
    before, cib = scheduler.healthy(), scheduler.cib()
    pacemaker = scheduler.pacemaker
    match change.verb:
        case Verb.STANDBY:
            for name in change.names:
                _set(_node(cib, name), "instance_attributes", "standby", "on")
        case Verb.MAINTENANCE:
            _maintain(cib, change.names)
        case _:
            for id_, node in zip(change.names, change.to, strict=True):
                _prefer(cib, pacemaker, before, id_, node)
    found = scheduler.react(str(change), cib, before)
    notes: Iterable[str] = ()
    if change.verb is Verb.MOVE:
        notes = _not_moved(pacemaker, change, found.after)
    elif change.verb is Verb.MAINTENANCE:
        notes = _unmanaged(scheduler, change.names, before)
    return Reaction(change, found, tuple(notes))


def _maintain(cib: Element, names: tuple[str, ...]) -> None:
    if not names:
        _set(section(cib, "configuration/crm_config"), "cluster_property_set", "maintenance-mode", "true")
    for name in names:
        resource = _resource(cib, name)
        if resource is None:
            _set(_node(cib, name), "instance_attributes", "maintenance", "true")
        else:
            _set(resource, "meta_attributes", "maintenance", "true")


def _prefer(cib: Element, pacemaker: Pacemaker, before: Running, id_: str, node: str) -> None:
    """Adds the constraint of `crm_resource --move`, which replaces earlier ones of the same resource."""
    top, (first, *_) = pacemaker.top(id_), pacemaker.members_of(id_)
    clone = pacemaker.clone_of(id_) or pacemaker.holders.get(top)
    is_promotable = clone is not None and clone.promotable
    if clone and clone.kind != "group" and not is_promotable and len(before.on.get(first, ())) > 1:
        where = ", ".join(before.on[first])
        raise InputError(f"{id_} can't be moved: it runs on {where}", todo="Name a resource that runs on one node.")
    constraints = section(cib, "configuration/constraints")
    replaced = (f"cli-prefer-{top}", f"cli-ban-{top}-on-{node}")
    remove(each for each in constraints.iterfind("rsc_location") if each.get("id") in replaced)
    words = {"id": f"cli-prefer-{top}", "rsc": top, "node": node, "score": "INFINITY"}
    etree.SubElement(constraints, "rsc_location", words | ({"role": "Master"} if is_promotable else {}))


def _not_moved(pacemaker: Pacemaker, change: Change, after: Running) -> Iterator[str]:
    for id_, node in zip(change.names, change.to, strict=True):
        for member in pacemaker.members_of(id_)[:1]:
            now = after.promoted.get(member) or after.on.get(member, ())
            if node not in now:
                yield f"{id_} can't run on {node}. It {'stays on ' + ', '.join(now) if now else 'is stopped'}."


def _unmanaged(scheduler: Scheduler, names: tuple[str, ...], before: Running) -> Iterator[str]:
    """The services that Pacemaker leaves alone during maintenance."""
    members = {member for name in names for member in scheduler.pacemaker.members_of(name)}
    alone = [
        service.name
        for service in scheduler.services
        if not names or any(id_ in members or {*before.on.get(id_, ())} & {*names} for id_ in service.primitives)
    ]
    if alone:
        where = f" on {', '.join(names)}" if names and not members else ""
        yield (
            f"Until maintenance ends, Pacemaker doesn't monitor, restart or move {', '.join(alone)}{where}. "
            "A service that fails meanwhile stays down."
        )


def _node(cib: Element, name: str) -> Element:
    nodes = section(cib, "configuration/nodes")
    found = next((each for each in nodes if each.get("uname") == name), None)
    if found is None:  # a remote or guest node without attributes
        found = etree.SubElement(nodes, "node", {"id": name, "uname": name, "type": "remote"})
    return found


def _resource(cib: Element, name: str) -> Element | None:
    return next((each for each in cib.iterfind("configuration/resources//*") if each.get("id") == name), None)


def _set(holder: Element, kind: str, name: str, text: str) -> None:
    """Sets an attribute in the first block of this kind, and removes it from the others."""
    remove(pair for pair in holder.iterfind(f"{kind}/nvpair") if pair.get("name") == name)
    block = next((each for each in holder.findall(kind) if each.find("rule") is None and not each.get("id-ref")), None)
    if block is None:
        id_ = f"quorate-{holder.get('id', holder.tag)}-{kind}"
        block = etree.Element(kind, {"id": id_})
        holder.insert(0, block)
    etree.SubElement(block, "nvpair", {"id": f"{block.get('id')}-quorate-{name}", "name": name, "value": text})
