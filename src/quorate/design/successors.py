"""Quorate's own resource agents that replace others in clusters of earlier releases.

Each recognises a resource that its predecessor has started. So a running resource can get the new agent without a stop:
`quorate.steps.pacemaker.agents` does that.
"""

import copy
from collections.abc import Mapping
from dataclasses import dataclass

from lxml import etree

from quorate.design.model import Design
from quorate.services.blocks import floating_address, replicated_filesystem

Element = etree._Element


@dataclass(frozen=True)
class Successor:
    """The agent that replaces another one."""

    agent: str
    dropped: frozenset[str]
    """Parameters of the other agent that this one doesn't have."""


SUCCESSORS: Mapping[str, Successor] = {
    "ocf:linbit:drbd": Successor(replicated_filesystem.DRBD, frozenset()),
    "ocf:heartbeat:IPaddr2": Successor(floating_address.AGENT, frozenset({"arp_count_refresh"})),
    "ocf:heartbeat:Filesystem": Successor(replicated_filesystem.MOUNT, frozenset({"run_fsck"})),
}


def outdated(cib: Element, design: Design) -> list[str]:
    """The design's resources that have the predecessor of their agent in this CIB."""
    return [id_ for id_, _, _ in _outdated(cib, design)]


def with_successors(cib: Element, design: Design) -> Element:
    """A copy of the CIB in which these resources have the new agent. Nothing else about them changes."""
    cib = copy.deepcopy(cib)
    for _, primitive, successor in _outdated(cib, design):
        _, provider, type_ = successor.agent.split(":")
        primitive.attrib.update({"provider": provider, "type": type_})
        for parameters in primitive.findall("instance_attributes"):
            for parameter in parameters.findall("nvpair"):
                if parameter.get("name") in successor.dropped:
                    parameters.remove(parameter)
    return cib


def _outdated(cib: Element, design: Design) -> list[tuple[str, Element, Successor]]:
    """These resources, each with its primitive in the CIB."""
    agents = {resource.primitive.id: (resource.id, resource.primitive.agent) for resource in design.resources}
    found = []
    for primitive in cib.iterfind("configuration/resources//primitive"):
        id_, agent = agents.get(str(primitive.get("id")), ("", ""))
        current = ":".join(str(primitive.get(name)) for name in ("class", "provider", "type"))
        successor = SUCCESSORS.get(current)
        if successor and successor.agent == agent:
            found.append((id_, primitive, successor))
    return found
