"""The phases of a recovery and their times, from the nodes' journals. Pure.

A phase without a message in the journals has no time: nothing is estimated. The messages are those of Corosync 3.1 and
of Pacemaker 2.1 and 3.0.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from quorate.design.model import Design
from quorate.drill.audit.journals import Entry
from quorate.drill.faults.targets import Target
from quorate.services.blocks import floating_address, replicated_filesystem

KINDS = {
    replicated_filesystem.DRBD: ("promoted", "promote"),
    replicated_filesystem.MOUNT: ("mounted", "start"),
    floating_address.AGENT: ("address", "start"),
}
"""By agent: a phase of the failover, and the operation that completes it. Other agents belong to the service itself."""


@dataclass(frozen=True)
class Phase:
    """A phase of the recovery."""

    name: str
    seconds: float | None
    """Since the fault; None if it isn't in the journals."""
    node: str = ""
    """The node whose journal has the message."""
    evidence: str = ""
    """The message."""


Signs = Mapping[str, tuple[str, str]]
"""By phase: the source and the regular expression of the message that completes it."""


def fenced_message(node: str) -> str:
    """A regular expression for the controller's message that a node was fenced. `node` is one, too."""
    return rf"Peer {node} was terminated \(\w+\) by .*: (?:OK|complete)"


def node_loss_signs(nodes: Sequence[str]) -> Signs:
    """The phases that all services have in common after the loss of nodes."""
    signs = {"noticed": ("corosync", r"A processor failed, forming new configuration|A new membership .* left:")}
    for node in nodes:
        name = "fenced" if len(nodes) == 1 else f"{node} fenced"
        signs[name] = ("pacemaker-controld", fenced_message(re.escape(node)))
    return signs


def service_failure_signs(target: Target) -> Signs:
    """The common phase after the failure of a service: a monitor notices it."""
    if not target.resources:
        return {}
    ids = "|".join(map(re.escape, target.resources))
    return {"noticed": ("pacemaker-controld", rf"Result of monitor operation for ({ids})(:\d+)? on \S+: (?!OK\b|ok\b)")}


def takeover_signs(design: Design, name: str) -> Signs:
    """The phases of a service's failover: one for each resource."""
    signs: dict[str, tuple[str, str]] = {}
    primitives = {resource.id: resource.primitive for resource in design.resources}
    for resource in (primitives[id_] for id_ in design.services[name].resources):
        phase, operation = KINDS.get(resource.agent, (f"{name} answers", "start"))
        if phase in signs:
            phase = f"{resource.id} starts"
        signs[phase] = completed(operation, resource.id)
    return signs


def completed(operation: str, resource: str, node: str = r"\S+") -> tuple[str, str]:
    """The sign that an operation has succeeded on a node, a regular expression. A clone is `ID` or `ID:NUMBER`."""
    message = rf"Result of {operation} operation for {re.escape(resource)}(:\d+)? on {node}: (OK|ok)\b"
    return "pacemaker-controld", message


def find(entries: Iterable[Entry], fault: float, signs: Signs) -> list[Phase]:
    """Finds the first message of each phase."""
    entries = list(entries)
    return [first(name, entries, fault, *sign) for name, sign in signs.items()]


def first(name: str, entries: Iterable[Entry], fault: float, source: str, message: str) -> Phase:
    """Finds the first message of one phase."""
    for entry in entries:
        if entry.source == source and re.search(message, entry.message):
            return Phase(name, entry.time - fault, entry.node, entry.message)
    return Phase(name, None)
