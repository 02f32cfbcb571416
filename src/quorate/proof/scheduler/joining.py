"""The state of a node that has just joined the cluster."""

from collections.abc import Mapping

from quorate.proof.evidence.history import attributes_of
from quorate.proof.evidence.pacemaker import FOREVER, Element, score
from quorate.proof.scheduler.editing import MEMBER, node_state
from quorate.proof.scheduler.healthy import FAILURES, PROMOTION

OF_FAILURES = (FAILURES, "last-failure-")
_OF_A_MOMENT = ("shutdown", "terminate", "probe_complete", "standby", "maintenance")
"""Attributes that a node loses when it restarts."""


def joined(name: str, id_: str, attributes: Mapping[str, str], status: Element) -> Element:
    """The state of a node that has just joined: no resource runs on it, and no failure is known.

    Its promotion scores are below those of all other nodes. Agents raise them only when a replica is up to date, and
    until then an active instance has no reason to move.
    """
    others = [attributes_of(each) for each in status.iterfind("node_state") if each.get("uname") != name]
    kept = {attribute: text for attribute, text in attributes.items() if not is_lost(attribute)}
    for attribute in kept:
        known = [value for each in others if 0 < (value := score(each.get(attribute), 0)) < FOREVER]
        if attribute.startswith(PROMOTION) and known:
            kept[attribute] = f"{max(min(known) - 1, 1):g}"
    return node_state({"id": id_, "uname": name} | MEMBER, kept)


def is_lost(attribute: str) -> bool:
    """Whether a node loses this attribute when it restarts."""
    return attribute.startswith((*OF_FAILURES, *_OF_A_MOMENT))
