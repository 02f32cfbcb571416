"""Pacemaker's status of the cluster: parses `crm_mon` and the CIB of each host, and decides whose status counts.

After a split, every partition has a coordinator and a status of its own. The partition with quorum is right: it fences
the other nodes. Its coordinator (DC) has the latest status, so that one is used if the coordinator answers.
"""

import functools
from collections.abc import Mapping
from dataclasses import dataclass, field

from lxml import etree

from quorate.hosts.facts import HostState, Request

COROSYNC, PACEMAKER = "corosync.service", "pacemaker.service"
DAEMONS = (COROSYNC, PACEMAKER)
"""The systemd units of the cluster itself."""

STATUS = Request(cluster=frozenset({"crm_mon"}))
STATUS_AND_CIB = Request(cluster=frozenset({"crm_mon", "cib"}))
ACTIVE_ROLES = ("Started", "Promoted")
STEADY_ROLES = (*ACTIVE_ROLES, "Unpromoted", "Stopped")
NOT_INSTALLED = 127
PARSER = etree.XMLParser(remove_blank_text=True, resolve_entities=False)

Element = etree._Element


@dataclass(frozen=True)
class Member:
    """A node in Pacemaker's status."""

    online: bool = False
    """It is a cluster member and runs Pacemaker."""
    standby: bool = False
    unclean: bool = False
    maintenance: bool = False

    @property
    def is_in_planned_work(self) -> bool:
        """An operator has set it to standby or maintenance."""
        return self.standby or self.maintenance


@dataclass(frozen=True)
class Instance:
    """An instance of a resource on one node. Without a node it is stopped."""

    id: str
    node: str
    role: str
    """Started, Stopped, Promoted or Unpromoted; or the action in progress, such as Starting."""
    failed: bool
    blocked: bool
    managed: bool
    disabled: bool = False
    """`target-role=Stopped`, which an operator has set."""


@dataclass(frozen=True)
class Failure:
    """A failed action in Pacemaker's history."""

    operation: str
    """RESOURCE_ACTION_INTERVAL, such as `database-mariadb_monitor_5000`."""
    node: str
    reason: str


@dataclass(frozen=True)
class Ban:
    """A location constraint that currently keeps a resource off a node."""

    id: str
    resource: str
    node: str


@dataclass(frozen=True)
class ClusterStatus:
    """The status that Pacemaker reports on one host."""

    host: str
    coordinator: str | None = None
    has_quorum: bool = False
    members: Mapping[str, Member] = field(default_factory=dict)
    instances: tuple[Instance, ...] = ()
    failures: tuple[Failure, ...] = ()
    bans: tuple[Ban, ...] = ()
    options: Mapping[str, str] = field(default_factory=dict)
    """Cluster properties by the names that `crm_mon` uses."""
    attributes: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """Node attributes, by node."""
    cib: Element | None = field(default=None, repr=False)
    """None if the request didn't include it, or the host didn't return it."""

    @property
    def online(self) -> frozenset[str]:
        """The online nodes."""
        return frozenset(name for name, member in self.members.items() if member.online)

    def is_in_maintenance(self, node: str) -> bool:
        """Pacemaker starts, stops and recovers nothing there."""
        return self.options.get("maintenance-mode") == "true" or self.members.get(node, Member()).maintenance

    def active_on(self, primitive: str) -> frozenset[str]:
        """The nodes on which a resource, or an instance of it, is started or promoted, and hasn't failed."""
        found = (each for each in self.instances if each.id == primitive and each.role in ACTIVE_ROLES)
        return frozenset(each.node for each in found if each.node and not each.failed)


def best_status(answers: Mapping[str, HostState]) -> ClusterStatus | None:
    """The status that counts. Without any quorum, that of any coordinator; None if Pacemaker answers on no host."""
    monitors = {host: found for host, answer in answers.items() if (found := _document(answer, "crm_mon")) is not None}
    cibs = {host: _document(answers[host], "cib") for host in monitors}

    def rank(host: str) -> tuple[bool, ...]:
        current = _attributes(monitors[host].find("summary/current_dc"))
        return (
            current.get("present") == "true",
            current.get("with_quorum") == "true",
            cibs[host] is not None,
            current.get("name") == host,
        )

    if not monitors:
        return None
    best = max(monitors, key=rank)
    return _parse(best, monitors[best], cibs[best])


def quorate_status(answers: Mapping[str, HostState]) -> ClusterStatus | None:
    """The status of the partition with quorum; None if there is none, or no host of it answers."""
    status = best_status(answers)
    return status if status and status.has_quorum else None


def missing_reason(answer: HostState) -> str:
    """Why a host has no status, as a clause; empty if it has one."""
    if _document(answer, "crm_mon") is not None:
        return ""
    if not answer.python:
        return "python3 isn't installed"
    output = answer.outputs.get("crm_mon")
    if output is None or output.status == NOT_INSTALLED:
        return "Pacemaker isn't installed"
    return "Pacemaker doesn't run"


def managed_drbd_resources(answer: HostState) -> frozenset[str]:
    """The DRBD resources that Pacemaker manages according to the host's own CIB."""
    cib = _document(answer, "cib")
    pairs = cib.iterfind(".//resources//nvpair[@name='drbd_resource']") if cib is not None else ()
    return frozenset(str(pair.get("value")) for pair in pairs)


def actions_in_progress(monitor: str) -> list[str]:
    """The actions except monitors that run now, such as `Starting messaging-broker`, from crm_mon's output in XML."""
    elements = etree.fromstring(monitor.encode(), PARSER).iterfind("resources//resource")
    instances = [each for element in elements for each in _instances(element)]
    return [f"{each.role} {each.id}" for each in instances if each.role not in STEADY_ROLES]


def _document(answer: HostState, tool: str) -> Element | None:
    output = answer.outputs.get(tool)
    if output is None or output.status != 0:
        return None
    return _parsed(output.stdout)


@functools.lru_cache(maxsize=16)
def _parsed(text: str) -> Element | None:
    """Each step of a plan asks for the same documents. So they are shared: change only copies."""
    try:
        return etree.fromstring(text.encode(), PARSER)
    except etree.XMLSyntaxError:
        return None


def _parse(host: str, monitor: Element, cib: Element | None) -> ClusterStatus:
    current = _attributes(monitor.find("summary/current_dc"))
    bans = map(_attributes, monitor.iterfind("bans/ban"))
    return ClusterStatus(
        host,
        coordinator=current.get("name"),
        has_quorum=current.get("with_quorum") == "true",
        members={node["name"]: _member(node) for node in map(_attributes, monitor.iterfind("nodes/node"))},
        instances=tuple(each for element in monitor.iterfind("resources//resource") for each in _instances(element)),
        failures=tuple(_failure(_attributes(failure)) for failure in monitor.iterfind("failures/failure")),
        bans=tuple(Ban(ban["id"], ban["resource"], ban["node"]) for ban in bans),
        options=_attributes(monitor.find("summary/cluster_options")),
        attributes=_node_attributes(monitor),
        cib=cib,
    )


def _attributes(element: Element | None) -> dict[str, str]:
    return {str(key): str(value) for key, value in element.items()} if element is not None else {}


def _node_attributes(monitor: Element) -> dict[str, dict[str, str]]:
    found: dict[str, dict[str, str]] = {}
    for node in monitor.iterfind("node_attributes/node"):
        values = {str(each.get("name")): str(each.get("value")) for each in node.iterfind("attribute")}
        found.setdefault(str(node.get("name")), {}).update(values)
    return found


def _member(node: Mapping[str, str]) -> Member:
    # A member without Pacemaker is reported as online, pending and in standby.
    online = node.get("online") == "true" and node.get("pending") != "true"
    return Member(
        online,
        standby=online and node.get("standby") == "true",
        unclean=node.get("unclean") == "true",
        maintenance=node.get("maintenance") == "true",
    )


def _instances(element: Element) -> list[Instance]:
    resource = _attributes(element)
    return [
        Instance(
            id=resource["id"].partition(":")[0],
            node=node,
            role=resource.get("role") or "Unknown",
            failed=resource.get("failed") == "true",
            blocked=resource.get("blocked") == "true",
            managed=resource.get("managed") != "false",
            disabled=resource.get("target_role", "").lower() == "stopped",
        )
        for node in [str(node.get("name")) for node in element.iterfind("node")] or [""]
    ]


def _failure(failure: Mapping[str, str]) -> Failure:
    operation = failure.get("op_key") or f"{failure.get('id')} {failure.get('task')}"
    reason = failure.get("exitreason") or failure.get("exitstatus") or "failed"
    return Failure(operation, failure.get("node", ""), reason)
