"""The CIB of the cluster in its recorded state: what runs where, failures, standby, attributes of the nodes.

A record may show a broken moment, for example a node that has just failed. The next failure would then take down most
services, whatever the design. So predictions start when the absent nodes have returned. `Start` states that.
"""

import contextlib
import copy
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.history import attributes_of
from quorate.proof.evidence.pacemaker import Element, is_true, score, value
from quorate.proof.scheduler.coordinator import elect
from quorate.proof.scheduler.editing import MEMBER, section
from quorate.proof.scheduler.healthy import configured, healthy_attributes
from quorate.proof.scheduler.joining import OF_FAILURES, joined
from quorate.proof.scheduler.transition import last_call, primitive_of

MOST_EASTERN = timedelta(hours=14)
"""The time zone that is furthest ahead."""


@dataclass(frozen=True)
class Start:
    """The state from which predictions start."""

    is_recorded: bool = False
    """Otherwise all nodes are online, nothing has failed, and the scheduler places the resources."""
    returned: tuple[str, ...] = ()
    """Nodes that were absent in the record and are online here."""
    unusable: str = ""
    """Why a recorded state isn't used."""


def with_recorded_status(evidence: Evidence, pacemaker: Pacemaker) -> tuple[Element, Start] | None:
    """The CIB with its own status section, and with all nodes online. None if it records no running node."""
    recorded = pacemaker.document.find("status")
    if recorded is None:
        return None
    cib, ids = configured(evidence, pacemaker)
    status = copy.deepcopy(recorded)
    cib.append(status)
    states = {_name(state, ids): state for state in status.iterfind("node_state")}
    members = {name: id_ for name, id_ in ids.items() if _is_member(pacemaker, name)}
    present = {name: state for name, state in states.items() if name in members and is_online(state)}
    if not any(state.find("lrm/lrm_resources/lrm_resource") is not None for state in present.values()):
        return None
    for name, state in present.items():
        for key, text in (MEMBER | {"uname": name}).items():
            state.set(key, text)
        _name_by_operation(state)
        _complete_operations(state)
        _merge_instances(state, pacemaker)
    cib.set("dc-uuid", pacemaker.document.get("dc-uuid") or "")
    elect(cib, lost=states.keys() - present.keys())
    absent = tuple(name for name in members if name not in present)
    for name in absent:
        if name in states:
            status.remove(states[name])
        status.append(joined(name, members[name], _expected(pacemaker, present), status))
    if not cib.get("execution-date") and (known := time_of(pacemaker.document)):
        cib.set("execution-date", str(known))
    return cib, Start(is_recorded=True, returned=absent)


def time_of(cib: Element) -> int:
    """When a CIB was recorded: the latest time in it, in seconds since 1970, or 0. Failures expire by this time.

    The time of the last change has an unknown time zone. The earliest time that it can mean counts.
    """
    times = [str(each.get("last-rc-change")) for each in cib.iterfind("status//lrm_rsc_op")]
    known = [int(each) for each in times if each.isdigit()]
    with contextlib.suppress(ValueError):
        written = datetime.strptime(str(cib.get("cib-last-written")), "%a %b %d %H:%M:%S %Y").replace(tzinfo=UTC)
        known.append(round((written - MOST_EASTERN).timestamp()))
    return max(known, default=0)


def with_fenced_returned(cib: Element, before: Element) -> tuple[str, ...]:
    """Lets nodes join again that Pacemaker has fenced because of the recorded state. Returns their names.

    `before` is the CIB before that, where all nodes were online.
    """
    status = section(cib, "status")
    online = {str(each.get("uname")): each for each in before.iterfind("status/node_state[@crmd='online']")}
    fenced = {name: each for each in status if (name := str(each.get("uname"))) in online and not is_online(each)}
    for name, state in fenced.items():
        status.remove(state)
        status.append(joined(name, str(state.get("id")), attributes_of(online[name]), status))
    return tuple(fenced)


def is_online(state: Element) -> bool:
    """Whether a `node_state` shows a full member that isn't leaving. Since Pacemaker 2.1.7 it has times, not words."""
    words = {each: state.get(each) or "" for each in ("in_ccm", "crmd", "join")}
    is_in = is_true(words["in_ccm"]) or score(words["in_ccm"], 0) > 1
    is_up = words["crmd"] == "online" or score(words["crmd"], 0) > 1
    leaving = score(attributes_of(state).get("shutdown"), 0) > 0
    return is_in and is_up and words["join"] in ("", "member") and not leaving


def _expected(pacemaker: Pacemaker, present: Mapping[str, Element]) -> dict[str, str]:
    """The attributes of a node about which the record says nothing: those of most other nodes."""
    expected = healthy_attributes(pacemaker)
    asked = {str(each.get("attribute")) for each in pacemaker.document.iterfind("configuration//expression")}
    seen = [attributes_of(state) for state in present.values()]
    for name in sorted(asked | expected.keys()):
        if values := Counter(each[name] for each in seen if name in each):
            expected[name] = values.most_common(1)[0][0]
    return expected


def _name(state: Element, ids: Mapping[str, str]) -> str:
    """The node of a state. Some have only its ID."""
    known = next((name for name, id_ in ids.items() if id_ == state.get("id")), "")
    return str(state.get("uname") or known)


def _is_member(pacemaker: Pacemaker, name: str) -> bool:
    return name not in pacemaker.nodes or pacemaker.nodes[name].kind == "member"


def _name_by_operation(state: Element) -> None:
    """Gives the failure counts of Pacemaker 1 their present names, which include the operation."""
    for pair in state.iterfind("transient_attributes/instance_attributes/nvpair"):
        name = str(pair.get("name"))
        if name.startswith(OF_FAILURES) and "#" not in name:
            pair.set("name", f"{name}#monitor_0")


def _complete_operations(state: Element) -> None:
    """Lets all operations succeed that were in progress when the CIB was saved.

    The scheduler would wait for them forever. A resource that was starting would count as stopped, and one that was
    stopping would never run elsewhere.
    """
    for history in state.iterfind("lrm/lrm_resources/lrm_resource"):
        last = last_call(history)
        for operation in history.findall("lrm_rsc_op[@op-status='-1']"):
            last += 1
            key = str(operation.get("transition-key"))  # ACTION:TRANSITION:EXPECTED STATUS:ID
            code = key.split(":")[2] if key.count(":") > 2 else "0"
            done = {"op-status": "0", "rc-code": code, "call-id": str(last), "transition-magic": f"0:{code};{key}"}
            for name, text in done.items():
                operation.set(name, text)


def _merge_instances(state: Element, pacemaker: Pacemaker) -> None:
    """Gives the histories of interchangeable clone instances their present names, which have no numbers.

    With those of an old release, a node may have several. The latest one counts. crm_simulate adds results to another
    one, and would find two instances there.
    """
    for resources in state.iterfind("lrm/lrm_resources"):
        for history in sorted(resources, key=last_call, reverse=True):
            old = str(history.get("id"))
            name = primitive_of(old)
            clone = pacemaker.clone_of(name) if name != old else None
            if clone is None or is_true(value(clone.options, "globally-unique")):
                continue
            if score(value(clone.options, "clone-node-max"), 1) != 1:
                continue
            if any(each.get("id") == name for each in resources):
                resources.remove(history)
                continue
            for each in history.iter("*"):
                for key, text in each.attrib.items():
                    if str(text).startswith(old):
                        each.set(key, f"{name}{str(text).removeprefix(old)}")
