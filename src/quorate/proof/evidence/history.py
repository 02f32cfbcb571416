"""Reads recorded failures from the status section of a CIB."""

import re
from dataclasses import dataclass
from datetime import UTC, datetime

from quorate.proof.evidence.documents import Spot
from quorate.proof.evidence.pacemaker import FOREVER, Element, Pacemaker, score

RESULTS = {
    1: "error",
    2: "invalid parameter",
    3: "not supported by the agent",
    4: "insufficient privileges",
    5: "agent or program not installed",
    6: "wrong configuration",
    7: "not running",
    8: "promoted, though it shouldn't be",
    9: "promoted, but failed",
}
"""Exit statuses of resource agents (Pacemaker Administration, "OCF Return Codes")."""
_STATES = {2: "timed out", 4: "error", 5: "error", 6: "error", 7: "agent or program not installed", 9: "invalid action"}
"""Values of `op-status` for actions without a usable exit status."""
_FOUND_BY_PROBE = (0, 7, 8, 190)
"""Results of a probe that only say where a resource runs."""


@dataclass(frozen=True)
class Failure:
    """A failed action that the cluster still remembers."""

    resource: str
    """The primitive."""
    action: str
    node: str
    result: str
    """The meaning of its exit status, with the agent's own words."""
    since: datetime | None
    count: float
    """How often the resource has failed on this node. FOREVER if Pacemaker gave up at once."""
    spot: Spot


def failures(pacemaker: Pacemaker) -> tuple[Failure, ...]:
    """The recorded failures, one for each resource, action and node."""
    found: dict[tuple[str, str, str], Failure] = {}
    for state in pacemaker.document.iterfind("status/node_state"):
        node = str(state.get("uname") or "")
        counts = fail_counts(state)
        for history in state.iterfind("lrm/lrm_resources/lrm_resource"):
            resource = re.sub(r":\d+$", "", str(history.get("id")))
            for entry in history.iterfind("lrm_rsc_op"):
                if resource in pacemaker.primitives and (result := _result(entry)):
                    action = str(entry.get("operation"))
                    line = entry.sourceline if isinstance(entry.sourceline, int) else 0
                    spot = Spot(pacemaker.source, line, str(entry.get("id")))
                    failure = Failure(resource, action, node, result, _since(entry), counts.get(resource, 0), spot)
                    found[(resource, action, node)] = failure
    return tuple(found.values())


def _result(entry: Element) -> str:
    """The meaning of a failed action's result. Empty if the action succeeded or hasn't ended."""
    code, state = _number(entry, "rc-code"), _number(entry, "op-status")
    key = str(entry.get("transition-key") or "").split(":")
    expected = int(key[2]) if len(key) > 3 and key[2].isdigit() else 0
    is_probe = entry.get("operation") == "monitor" and (entry.get("interval") or "0") == "0"
    if state in (-1, 1) or (state not in _STATES and (code == expected or (is_probe and code in _FOUND_BY_PROBE))):
        return ""
    meaning = _STATES[2] if state == 2 else RESULTS.get(code) or _STATES.get(state, f"exit status {code}")
    reason = str(entry.get("exit-reason") or "").strip()
    return f"{meaning} ({reason[:120]})" if reason else meaning


def _since(entry: Element) -> datetime | None:
    changed = _number(entry, "last-rc-change")
    return datetime.fromtimestamp(changed, UTC) if 0 < changed < 1 << 35 else None


def _number(element: Element, name: str) -> int:
    text = str(element.get(name) or "")
    return int(text) if re.fullmatch(r"-?\d{1,12}", text) else 0


def fail_counts(state: Element) -> dict[str, float]:
    """The fail count of each resource on a node: the sum over its actions."""
    found: dict[str, float] = {}
    for name, text in attributes_of(state).items():
        if match := re.fullmatch(r"fail-count-(.+?)(:\d+)?(#\w+_\d+)?", name):
            found[match[1]] = min(found.get(match[1], 0) + score(text), FOREVER)
    return found


def attributes_of(state: Element) -> dict[str, str]:
    """The attributes that a node has until it restarts."""
    pairs = state.iterfind("transient_attributes/instance_attributes/nvpair")
    return {str(pair.get("name")): str(pair.get("value") or "") for pair in pairs}
