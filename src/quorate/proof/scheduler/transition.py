"""Applies a transition of the scheduler to a CIB, with the same result as `crm_simulate --simulate`.

The scheduler alone makes the decisions. This module records them: each action succeeds, in the order of the graph, and
adds its entry to the status section. crm_simulate copies and compares the whole CIB for each action, which takes longer
than the decision with a hundred resources. The behaviour follows lib/pacemaker/pcmk_graph_consumer.c and
pcmk_simulate.c of Pacemaker. Tests compare both. In addition, fencing and unfencing are recorded as Pacemaker's
controller does (daemons/controld/controld_fencing.c). Without that, the scheduler would repeat them forever.
"""

import hashlib
import re
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from xml.sax.saxutils import escape

from lxml import etree

from quorate.proof.evidence.pacemaker import Element
from quorate.proof.scheduler.editing import remove

MIGRATION = frozenset({"migrate_to", "migrate_from"})
"""The two halves of a live migration, on the old and the new node."""
_RELOAD = frozenset({"reload", "reload-agent"})
"""These change parameters of a running resource. Pacemaker records them like a start."""
ORDINARY = frozenset({"start", "stop", "promote", "demote", "monitor", "notify", "cancel"}) | MIGRATION | _RELOAD
"""Actions that only add an entry to the history of a resource."""
WITHOUT_TRACE = frozenset({"delete"})
"""Actions that crm_simulate prints, but doesn't apply."""
CLEAR = "clear_failcount"
"""Deletes a fail count, usually because the resource has other parameters now. crm_simulate doesn't apply this either.

It follows every injected failure, which has no parameters, and says nothing about the recovery. So it is left out.
"""
FENCE = "stonith"
_PASSED_OVER = frozenset({"id", "crm_feature_set", "op-digest", "on_node", "on_node_uuid", "pcmk_external_ip"})
_QUOTES = {'"': "&quot;"}
_TRANSITION = "00000000-0000-0000-0000-000000000000"


class Unusual(Exception):
    """The graph has an action that only crm_simulate can apply."""


@dataclass(frozen=True)
class Action:
    """An action of the cluster. `what` is start, stop, promote ..., or without a resource fence or self-fence."""

    what: str
    resource: str
    node: str

    def __str__(self) -> str:
        return f"{self.what} {self.resource} on {self.node}" if self.resource else f"{self.what} {self.node}"


def carry_out(graph: Element, cib: Element) -> tuple[Action, ...]:
    """Applies a transition graph to a CIB and returns the actions in order. After Unusual, the CIB is unusable.

    Args:
        graph: the output of `crm_simulate --save-graph`.
        cib: a CIB with a status section. It is modified.
    """
    status = cib.find("status")
    if status is None:
        raise Unusual("the CIB has no status section")
    states = {str(state.get("uname")): state for state in status.iterfind("node_state")}
    for action in in_order(graph):
        _record(action, states, status)
    return planned(graph)


def planned(graph: Element) -> tuple[Action, ...]:
    """The actions of a transition graph in order. Raises Unusual."""
    return tuple(found for action in in_order(graph) if (found := _described(action)))


def in_order(graph: Element) -> Iterator[Element]:
    """The actions in the order of their start: each after all actions that it waits for."""
    waiting = [
        (
            [str(each.get("id")) for each in synapse.iterfind("inputs/trigger/*")],
            list(synapse.iterfind("action_set/*")),
        )
        for synapse in graph.iterfind("synapse")
    ]
    done: set[str] = set()
    while waiting:
        later = []
        for inputs, actions in waiting:
            if done.issuperset(inputs):
                yield from actions
                done.update(str(each.get("id")) for each in actions)
            else:
                later.append((inputs, actions))
        if len(later) == len(waiting):
            raise Unusual("the transition has a cycle")
        waiting = later


def primitive_of(id_: str) -> str:
    """The primitive of a clone instance: its ID without the number."""
    return re.sub(r":\d+$", "", id_)


def _described(action: Element) -> Action | None:
    """An action of the graph. None for those that change nothing."""
    operation, node = str(action.get("operation")), str(action.get("on_node"))
    match action.tag:
        case "pseudo_event":  # also the fencing of a guest node, which is lost with its host
            return None
        case "crm_event" | "rsc_op" if operation in (CLEAR, "notify"):
            return None
        case "crm_event" if operation == FENCE:
            return None if _is_unfencing(action) else Action("fence", "", node)
        case "crm_event":
            return Action(operation, "", node)
        case "rsc_op" if operation in ORDINARY | WITHOUT_TRACE:
            if (resource := action.find("primitive")) is not None:
                return Action(operation, primitive_of(str(resource.get("id"))), node)
    raise Unusual(f"{action.tag}: {operation} on {node}")


def _record(action: Element, states: dict[str, Element], status: Element) -> None:
    """Records the success of an action in the status section."""
    operation, resource = str(action.get("operation")), action.find("primitive")
    if action.tag == "crm_event" and operation == FENCE:
        if _is_unfencing(action):
            _unfence(action, _state_of(action, states, status))
        else:
            _fence(states, str(action.get("on_node")))
    elif action.tag == "pseudo_event" and operation == FENCE:  # a guest node starts again without resources
        state = states.get(str(action.get("on_node")))
        for histories in () if state is None else state.iterfind("lrm/lrm_resources"):
            histories.clear()
    elif action.tag == "rsc_op" and operation in ORDINARY and resource is not None:
        _enter(action, resource, _state_of(action, states, status))


def _state_of(action: Element, states: dict[str, Element], status: Element) -> Element:
    """The state of the action's node. A remote node that hasn't run anything yet gets one."""
    node = str(action.get("on_node"))
    if node not in states:
        is_remote = bool(action.get("router_node"))
        id_ = node if is_remote else str(action.get("on_node_uuid"))
        states[node] = etree.SubElement(status, "node_state", {"id": id_, "uname": node})
        if is_remote:
            states[node].set("remote_node", "true")
    return states[node]


def _is_unfencing(action: Element) -> bool:
    """Whether the action is unfencing (`on`) of a node that starts."""
    attributes = action.find("attributes")
    return attributes is not None and attributes.get("CRM_meta_stonith_action") == "on"


def _fence(states: Mapping[str, Element], node: str) -> None:
    """Marks the node as off and removes its history and attributes."""
    if node not in states:
        raise Unusual(f"{node} is fenced but has no state")
    state = states[node]
    state.attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"})
    if state.get("remote_node") == "true":
        _let_reconnect(states, node)
    remove((*state.findall("lrm"), *state.findall("transient_attributes")))


def _let_reconnect(states: Mapping[str, Element], remote: str) -> None:
    """Lets Pacemaker connect to a remote node again that has been fenced.

    It waits until the controller has recorded the fencing, and until the failure of the connection is older than its
    `reconnect_interval`.
    """
    states[remote].set("node_fenced", "1")
    for state in states.values():
        remove(state.iterfind(f"lrm/lrm_resources/lrm_resource/lrm_rsc_op[@id='{remote}_last_failure_0']"))


def _unfence(action: Element, state: Element) -> None:
    """Records that a node has been unfenced, as Pacemaker's controller does.

    crm_simulate doesn't, so its next transition unfences the node again and restarts what depends on it.
    """
    given = action.find("attributes")
    assert given is not None, "unfencing is one of them"
    texts = {"#node-unfenced": "1"}
    texts |= {f"#digests-{each}": given.get(f"CRM_meta_digests_{each}", "") for each in ("all", "secure")}
    pairs = state.find("transient_attributes/instance_attributes")
    if pairs is None:
        id_ = str(state.get("id"))
        holder = etree.SubElement(state, "transient_attributes", {"id": id_})
        pairs = etree.SubElement(holder, "instance_attributes", {"id": f"status-{id_}"})
    for name, text in texts.items():
        remove(pairs.iterfind(f"nvpair[@name='{name}']"))
        etree.SubElement(pairs, "nvpair", {"id": f"{pairs.get('id')}-{name[1:]}", "name": name, "value": text})


def _enter(action: Element, resource: Element, state: Element) -> None:
    """Adds the action to the history of its resource on its node."""
    operation = str(action.get("operation"))
    if operation == "notify":
        return  # the scheduler ignores these
    resources = state.find("lrm/lrm_resources")
    if resources is None:
        resources = etree.SubElement(etree.SubElement(state, "lrm", {"id": str(state.get("id"))}), "lrm_resources")
    history = _history_of(resource, resources)
    if history is None:
        kind = {key: str(resource.get(key)) for key in ("id", "class", "provider", "type") if resource.get(key)}
        history = etree.SubElement(resources, "lrm_resource", kind)
    name = str(history.get("id"))
    attributes = action.find("attributes")
    given = {str(key): str(text) for key, text in attributes.attrib.items()} if attributes is not None else {}
    call = last_call(history) + 1
    interval = int(given.get("CRM_meta_interval") or 0)
    code = int(given.get("CRM_meta_op_target_rc") or 0)
    node = str(state.get("uname"))
    recorded = "start" if operation in _RELOAD else operation
    entry = enter(
        history, name, recorded, node=node, call=call, transition=0, code=code, parameters=given, interval=interval
    )
    entry.set("last-rc-change", str(int(time.time())))
    if operation in MIGRATION:
        for end in ("migrate_source", "migrate_target"):
            entry.set(end, given.get(f"CRM_meta_{end}", ""))


def _history_of(resource: Element, histories: Element) -> Element | None:
    """The history of a resource on a node.

    That of an interchangeable clone instance may have the number of another one, in a CIB from an old release.
    """
    name = str(resource.get("id"))
    found = next((each for each in histories if each.get("id") == name), None)
    if found is None and resource.get("long-id"):
        return next((each for each in histories if primitive_of(str(each.get("id"))) == name), None)
    return found


def last_call(history: Element) -> int:
    """The number of the latest operation in a history."""
    return max((int(each.get("call-id") or 0) for each in history), default=0)


def enter(
    history: Element,
    name: str,
    operation: str,
    *,
    node: str,
    call: int,
    transition: int,
    code: int,
    parameters: Mapping[str, str],
    interval: int = 0,
) -> Element:
    """Adds a successful operation to the history of a resource on a node. Returns the entry.

    Args:
        history: the `lrm_resource` element.
        name: the name of the resource in the history.
        operation: start, monitor ...
        node: the node. Without it, Pacemaker 3.0 ignores the order of `call`.
        call: an increasing number. Only monitors after the start count.
        transition: the number of the action in its transition.
        code: the exit status.
        parameters: the parameters of the agent. Pacemaker compares their digest.
        interval: milliseconds; 0 for a single run.
    """
    id_ = f"{name}_{operation}_{interval}" if interval or operation in MIGRATION else f"{name}_last_0"
    key = f"{transition}:0:{code}:{_TRANSITION}"
    entries = {
        "id": id_,
        "operation_key": f"{name}_{operation}_{interval}",
        "operation": operation,
        "on_node": node,
        "crm-debug-origin": "quorate",
        "crm_feature_set": "3.15.0",
        "transition-key": key,
        "transition-magic": f"0:{code};{key}",
        "call-id": str(call),
        "rc-code": str(code),
        "op-status": "0",
        "interval": str(interval),
        "op-digest": _digest(parameters, recurring=bool(interval)),
    }
    entry = next((each for each in history if each.get("id") == id_), None)
    if entry is None:
        return etree.SubElement(history, "lrm_rsc_op", entries)
    entry.attrib.clear()
    entry.attrib.update([*entries.items()])
    return entry


def _digest(parameters: Mapping[str, str], *, recurring: bool) -> str:
    """The digest of parameters, as in pcmk__filter_op_for_digest().

    Of Pacemaker's own parameters, only the time-out of recurring operations counts.
    """
    counted = {
        key: text
        for key, text in parameters.items()
        if key not in _PASSED_OVER and (not key.startswith("CRM_meta_") or (recurring and key == "CRM_meta_timeout"))
    }
    attributes = "".join(f' {key}="{escape(text, _QUOTES)}"' for key, text in sorted(counted.items()))
    return hashlib.md5(f" <parameters{attributes}/>\n".encode(), usedforsecurity=False).hexdigest()
