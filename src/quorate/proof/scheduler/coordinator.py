"""The designated controller (DC). Rules may evaluate which node it is, as `#is_dc`.

When it fails, the other nodes elect a new one. The real choice depends on how long each node has been a member. Here it
is the first one.
"""

from collections.abc import Collection

from quorate.proof.evidence import Pacemaker
from quorate.proof.evidence.pacemaker import Element

ATTRIBUTE = "#is_dc"


def is_evaluated(pacemaker: Pacemaker) -> bool:
    """Whether a rule depends on the DC. The loss of any node may then affect resources on the others."""
    return any(each.get("attribute") == ATTRIBUTE for each in pacemaker.document.iterfind("configuration//expression"))


def elect(cib: Element, lost: Collection[str] = ()) -> None:
    """Makes a member the DC if there is none, or if it is among these lost nodes."""
    members = [str(state.get("id")) for state in _members(cib) if state.get("uname") not in lost]
    if members and cib.get("dc-uuid") not in members:
        cib.set("dc-uuid", members[0])


def _members(cib: Element) -> list[Element]:
    return [state for state in cib.iterfind("status/node_state") if state.get("crmd") == "online"]
