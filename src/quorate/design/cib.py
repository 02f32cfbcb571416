"""Pacemaker's configuration (CIB): generates it from a design, and merges it into that of a running cluster.

Quorate doesn't own the whole CIB. Pacemaker stores nodes and states in it, operators move resources and add their own,
and fence-peer handlers add constraints. So one tag in the CIB lists all elements that Quorate has declared:

    <tag id="quorate"> <obj_ref id="database-mariadb"/> ... </tag>

`merge` changes or removes only the elements in this list, and elements with the id of a declared one (cluster
properties: with the name). Everything else stays, above all the constraints of fence-peer handlers. Such a constraint
may be the only thing that prevents the promotion of an outdated replica.
"""

import copy
import dataclasses
import re
from collections.abc import Container, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet

from lxml import etree

from quorate.design.model import Design
from quorate.services.parts import (
    AttributeRule,
    Clone,
    Colocation,
    Constraint,
    Location,
    Operation,
    Order,
    Primitive,
    Resource,
)

SCHEMA = "pacemaker-3.9"
"""The newest schema that both Pacemaker 2.1 and 3.0 support."""
SCHEMA_3 = "pacemaker-4.0"
"""The newest one of Pacemaker 3.0.0.

Each program that evaluates the CIB first tries all newer schemas than its own. On a lab node, that takes 0.3 s of
`crm_mon` and of each decision of the scheduler, also during a failover.
"""
PACEMAKER_3, FEATURES_3 = (3,), (3, 20)
"""The version of Pacemaker 3.0.0 and its `crm_feature_set`. The oldest release in a cluster decides on the latter."""

TAG = "quorate"
PROPERTY_SET = "cib-bootstrap-options"
"""The set that Pacemaker evaluates first, and that all tools write to. Its other entries aren't Quorate's."""
DEFAULTS_SET = "quorate-defaults"
TOPOLOGY = "fencing-topology"

PROBE = Operation("monitor", timeout=60)
"""With it, Pacemaker checks whether a resource runs on a node where it shouldn't.

Without this operation a probe has the timeout of the most frequent monitor. A node that boots may need longer, and
Pacemaker then assumes that the resource runs there, too.
"""

ON_PRIMARY = {"multiple-active": "stop_unexpected"}
"""For resources on a volume's primary. If one seems to run on two nodes, Pacemaker stops only the instance on the wrong
node (since 2.1.3).

By default it stops both, so a failed probe on a node that boots would interrupt the healthy service. Two instances
can't damage data, because DRBD allows only one primary. The right node announces a duplicate address again.

Other resources keep the default. Without a primary, Pacemaker may choose the node with the failed probe. With this
option it would assume that the resource runs there, and not start it.
"""

Element = etree._Element


def configuration(design: Design) -> Element:
    """`<configuration>` with only the elements that the design declares."""
    properties = _pairs("quorate", design.properties)
    defaults = _xml("meta_attributes", {"id": DEFAULTS_SET}, _pairs(DEFAULTS_SET, design.resource_defaults))
    on_primary = {each.resource for each in design.constraints if isinstance(each, Colocation) and each.with_role}
    resources = [_resource(resource, on_primary) for resource in design.resources]
    constraints = [_constraint(constraint) for constraint in design.constraints]
    levels = list(_levels(design))
    declared = [*properties, *resources, *constraints, *levels, defaults]
    references = [_xml("obj_ref", {"id": element.get("id")}) for element in declared]
    return _xml(
        "configuration",
        {},
        [
            _xml("crm_config", {}, [_xml("cluster_property_set", {"id": PROPERTY_SET}, properties)]),
            _xml("nodes", {}),
            _xml("resources", {}, resources),
            _xml("constraints", {}, constraints),
            *([_xml(TOPOLOGY, {}, levels)] if levels else []),
            _xml("tags", {}, [_xml("tag", {"id": TAG}, references)]),
            _xml("rsc_defaults", {}, [defaults]),
        ],
    )


def initial(design: Design, pacemaker: Iterable[str] = (), nodes: Mapping[str, int] | None = None) -> Element:
    """The CIB for a cluster without one. Its epoch is higher than that of a node that starts with an empty CIB.

    `pacemaker` has the package versions of all nodes, if they are known. `nodes` has their IDs in Corosync.

    Pacemaker would add the nodes by itself, but often after its fencer has read the CIB. Without its own node there,
    the fencer of 3.0.0 ignores each device that isn't started (`steps.pacemaker.fencer`).
    """
    entries = [_xml("node", {"id": str(nodeid), "uname": name}) for name, nodeid in (nodes or {}).items()]
    sections = [_xml("configuration", {}, [_xml("nodes", {}, entries)]), _xml("status", {})]
    is_new = min(map(_numbers, pacemaker), default=()) >= PACEMAKER_3
    version = {"validate-with": SCHEMA_3 if is_new else SCHEMA, "admin_epoch": "0", "epoch": "1", "num_updates": "0"}
    return merge(_xml("cib", version, sections), design)


first = initial
"""Its name in an earlier release."""


def owned(cib: Element) -> frozenset[str]:
    """The ids of the elements that Quorate has declared in this CIB."""
    return frozenset(str(ref.get("id")) for ref in cib.iterfind(f"configuration/tags/tag[@id='{TAG}']/obj_ref"))


def merge(current: Element, design: Design) -> Element:
    """A copy of the current CIB in which Quorate's elements match the design.

    Elements that already match stay untouched and in their place, so merging again changes nothing.
    """
    cib = copy.deepcopy(current)
    cib.set("validate-with", _schema(current))
    ours = owned(cib) | {TAG}
    live = _child(cib, "configuration")
    wanted = configuration(design)
    if live.find(TOPOLOGY) is not None:  # it may have levels to remove
        _child(wanted, TOPOLOGY)
    for section in list(wanted):
        holder = _child(live, section.tag)
        declared = list(section)
        if section.tag == "crm_config":
            holder = _child(holder, "cluster_property_set", PROPERTY_SET)
            declared = list(declared[0])
        _merge_children(holder, declared, ours)
    return cib


def _schema(current: Element) -> str:
    """The newest schema that all nodes support, or a newer one that the CIB has already."""
    features = _numbers(current.get("crm_feature_set"))
    return max(SCHEMA_3 if features >= FEATURES_3 else SCHEMA, current.get("validate-with") or "", key=_numbers)


def _numbers(version: str | None) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", version or "")))


def _merge_children(holder: Element, declared: Iterable[Element], ours: AbstractSet[str]) -> None:
    """Makes an element's children match the declared ones, without changing those of others."""
    missing = {_identity(element): element for element in declared}
    for child in list(holder.iterchildren(etree.Element)):
        wanted = missing.pop(_identity(child), None)
        if wanted is None:
            if child.get("id") in ours:
                holder.remove(child)
        elif not _same(child, wanted):
            holder.replace(child, wanted)
    holder.extend(missing.values())


def _identity(element: Element) -> str | None:
    """What identifies an element: its id, or the name of a cluster property."""
    return element.get("name") if element.tag == "nvpair" else element.get("id")


def _same(one: Element, other: Element) -> bool:
    children, others = _content(one), _content(other)
    return (
        one.tag == other.tag
        and sorted(one.attrib.items()) == sorted(other.attrib.items())
        and len(children) == len(others)
        and all(map(_same, children, others))
    )


def _content(element: Element) -> list[Element]:
    """The children, without empty sets of meta attributes. `crm_resource --restart` leaves such a set behind."""
    return [each for each in element.iterchildren(etree.Element) if each.tag != "meta_attributes" or len(each)]


def _child(parent: Element, tag: str, id_: str | None = None) -> Element:
    """The child with this tag and id. Adds it if it is missing."""
    for child in parent.iterchildren(tag):
        if child.get("id") == id_:
            return child
    child = _xml(tag, {"id": id_})
    parent.append(child)
    return child


def _resource(resource: Resource, on_primary: Container[str]) -> Element:
    match resource:
        case Clone():
            children = [*_meta(resource.id, resource.meta), _primitive(resource.primitive)]
            return _xml("clone", {"id": resource.id}, children)
        case Primitive():
            more = ON_PRIMARY if resource.id in on_primary else {}
            return _primitive(dataclasses.replace(resource, meta={**more, **resource.meta}))


def _primitive(primitive: Primitive) -> Element:
    kind, *provider, type_ = primitive.agent.split(":")
    children = _meta(primitive.id, primitive.meta)
    if primitive.parameters:
        set_id = f"{primitive.id}-parameters"
        children.append(_xml("instance_attributes", {"id": set_id}, _pairs(set_id, primitive.parameters)))
    operations = [_operation(primitive.id, operation) for operation in (*primitive.operations, PROBE)]
    children.append(_xml("operations", {}, operations))
    return _xml(
        "primitive",
        {"id": primitive.id, "class": kind, "provider": provider[0] if provider else None, "type": type_},
        children,
    )


def _operation(resource: str, operation: Operation) -> Element:
    return _xml(
        "op",
        {
            "id": f"{resource}-{operation.name}-{operation.interval}s",
            "name": operation.name,
            "interval": f"{operation.interval}s",
            "timeout": f"{operation.timeout}s",
            "role": operation.role,
            "on-fail": operation.on_fail,
        },
    )


def _constraint(constraint: Constraint) -> Element:
    match constraint:
        case Location(id=id_, resource=resource, node=node, score=score, probed=probed):
            discovery = None if probed else "never"
            return _xml(
                "rsc_location",
                {"id": id_, "rsc": resource, "node": node, "score": score, "resource-discovery": discovery},
            )
        case AttributeRule():
            return _attribute_rule(constraint)
        case Colocation(id=id_, resource=resource, with_resource=other, with_role=role, score=score):
            return _xml(
                "rsc_colocation",
                {"id": id_, "rsc": resource, "with-rsc": other, "with-rsc-role": role, "score": score},
            )
        case Order():
            return _xml(
                "rsc_order",
                {
                    "id": constraint.id,
                    "first": constraint.first,
                    "first-action": constraint.first_action,
                    "then": constraint.then,
                    "then-action": constraint.then_action,
                    "kind": constraint.kind,
                    "symmetrical": None if constraint.symmetrical else "false",
                },
            )


def _levels(design: Design) -> Iterator[Element]:
    """For each node with outlets: first its BMC, then all outlets. Pacemaker switches all off before any is on."""
    for bmc in (each for each in design.fence_devices if not each.outlet):
        outlets = [each.resource.id for each in design.fence_devices if each.target == bmc.target and each.outlet]
        for index, devices in (("1", bmc.resource.id), ("2", ",".join(outlets))) if outlets else ():
            id_ = f"fencing-level-{index}-{bmc.target}"
            yield _xml("fencing-level", {"id": id_, "target": bmc.target, "index": index, "devices": devices})


def _attribute_rule(constraint: AttributeRule) -> Element:
    expressions: dict[str, str | None] = {constraint.operation: constraint.value}
    if constraint.operation == "ne":
        expressions["not_defined"] = None
    rule = {
        "id": constraint.rule,
        "role": constraint.role,
        "score": constraint.score,
        "boolean-op": "or" if len(expressions) > 1 else None,
    }
    children = [
        _xml(
            "expression",
            {
                "id": f"{constraint.rule}-{operation}",
                "attribute": constraint.attribute,
                "operation": operation,
                "value": value,
            },
        )
        for operation, value in expressions.items()
    ]
    return _xml("rsc_location", {"id": constraint.id, "rsc": constraint.resource}, [_xml("rule", rule, children)])


def _meta(owner: str, meta: Mapping[str, str]) -> list[Element]:
    set_id = f"{owner}-meta"
    return [_xml("meta_attributes", {"id": set_id}, _pairs(set_id, meta))] if meta else []


def _pairs(prefix: str, values: Mapping[str, str]) -> list[Element]:
    return [_xml("nvpair", {"id": f"{prefix}-{name}", "name": name, "value": value}) for name, value in values.items()]


def _xml(tag: str, attributes: Mapping[str, str | None], children: Iterable[Element] = ()) -> Element:
    """An element. Attributes with the value None are omitted."""
    element = etree.Element(tag, {name: value for name, value in attributes.items() if value is not None})
    element.extend(children)
    return element
