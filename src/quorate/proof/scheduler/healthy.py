"""The CIB of a healthy cluster: all nodes online, no failures, promotion scores as the agents set them."""

import copy
import re
from collections.abc import Collection, Iterator

from lxml import etree

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.history import attributes_of
from quorate.proof.evidence.kinds import PINGS
from quorate.proof.evidence.pacemaker import Element, is_true, value
from quorate.proof.lint.fence_devices import watchdog_fencing_active
from quorate.proof.lint.queries import PROMOTED, monitors
from quorate.proof.scheduler.coordinator import elect
from quorate.proof.scheduler.editing import MEMBER, node_state, remove, section
from quorate.proof.scheduler.transition import enter
from quorate.services.blocks.links import DEAD, PREFIX

SCHEMA = "pacemaker-3.9"
"""The latest schema that Pacemaker 2.1 and 3.0 both accept. Newer CIBs are passed under this name."""
FEATURES = "3.1.0"
"""From Pacemaker 2.0. Below 3.0.13, or without a value, Pacemaker expects other names for fail counts."""
THRESHOLD = "migration-threshold"
FAILURES = "fail-count-"
PROMOTION = "master-"
"""The start of the attributes with promotion scores."""
DEAD_REMOTE = "quorate-dead-"
"""The start of the ID of the constraint that keeps a remote node away."""
_NEWER = re.compile(r"pacemaker-(3\.\d{2,}|[4-9]\.\d+)")


def configured(evidence: Evidence, pacemaker: Pacemaker) -> tuple[Element, dict[str, str]]:
    """The CIB without its status, in a form that every scheduler accepts, and the IDs of all nodes by name."""
    cib = copy.deepcopy(pacemaker.document)
    remove(cib.iterfind("status"))
    if _NEWER.fullmatch(pacemaker.schema):
        cib.set("validate-with", SCHEMA)
    for name in ("dc-uuid", "cib-last-written"):
        if name in cib.attrib:
            del cib.attrib[name]
    cib.set("crm_feature_set", FEATURES)
    cib.set("have-quorum", "1")
    _drop_unresolved(cib, pacemaker)
    # No resource runs unknown to the cluster, and probes of 100 resources on 16 nodes would take minutes.
    _set_property(cib, "enable-startup-probes", "false")
    if watchdog_fencing_active(pacemaker):
        _set_property(cib, "have-watchdog", "true")  # as the cluster does when it starts
    for name in ("admin_epoch", "epoch", "num_updates"):
        cib.set(name, cib.get(name) or "0")
    nodes = section(cib, "configuration/nodes")
    ids = {str(node.get("uname")): str(node.get("id")) for node in nodes.iterfind("node")}
    for number, name in enumerate((name for name in evidence.nodes if name not in ids), start=1001):
        ids[name] = str(number)
        etree.SubElement(nodes, "node", {"id": ids[name], "uname": name})
    return cib, ids


def with_healthy_status(evidence: Evidence, pacemaker: Pacemaker) -> Element:
    """The CIB with the status of a healthy cluster that hasn't started any resource yet."""
    cib, ids = configured(evidence, pacemaker)
    status = etree.SubElement(cib, "status")
    tickets = etree.SubElement(status, "tickets")
    for ticket in dict.fromkeys(name for name, *_ in pacemaker.tickets):
        etree.SubElement(tickets, "ticket_state", {"id": ticket, "granted": "true"})
    attributes = healthy_attributes(pacemaker)
    observed = _observed(pacemaker)
    for name, node_id in ids.items():
        if name in pacemaker.nodes and pacemaker.nodes[name].kind != "member":
            continue
        status.append(node_state({"id": node_id, "uname": name} | MEMBER, observed.get(name, {}) | attributes))
    elect(cib)
    for name in dict.fromkeys((*pacemaker.remotes, *pacemaker.guests())):
        status.append(node_state({"id": name, "uname": name, "remote_node": "true", "in_ccm": "true"}, attributes))
    return cib


def _set_property(cib: Element, name: str, text: str) -> None:
    remove(cib.iterfind(f"configuration/crm_config//nvpair[@name='{name}']"))
    properties = cib.find("configuration/crm_config/cluster_property_set")
    if properties is None:
        config = section(cib, "configuration/crm_config")
        properties = etree.SubElement(config, "cluster_property_set", {"id": "cib-bootstrap-options"})
    pair = {"id": f"quorate-assumed-{name}", "name": name, "value": text}
    etree.SubElement(properties, "nvpair", pair)


def _drop_unresolved(cib: Element, pacemaker: Pacemaker) -> None:
    """Removes constraints on missing resources. They have no effect, but the schema rejects them."""
    for constraint in cib.findall("configuration/constraints/*"):
        names = [constraint.get(each) for each in ("rsc", "with-rsc", "first", "then")]
        names += [ref.get("id") for ref in constraint.iterfind("resource_set/resource_ref")]
        if any(name and not pacemaker.has(name) for name in names):
            remove([constraint])


def with_everything_started(cib: Element, pacemaker: Pacemaker, answer: Element) -> Element:
    """The CIB after all planned actions of the scheduler have succeeded.

    crm_simulate needs half a minute to apply them for 16 nodes with 100 resources. Its next run corrects anything that
    is missing or wrong here.
    """
    cib = copy.deepcopy(cib)
    states = {str(state.get("uname")): state for state in cib.iterfind("status/node_state")}
    for number, action in enumerate(answer.iterfind("actions/rsc_action"), start=1):
        wanted = action.get("action")
        instance = str(action.get("resource"))
        id_ = instance.partition(":")[0]
        node = states.get(str(action.get("node") or action.get("dest")))
        if wanted not in ("start", "promote") or node is None or id_ not in pacemaker.primitives:
            continue
        clone = pacemaker.clone_of(id_)
        unique = clone is not None and is_true(value(clone.options, "globally-unique"))
        resources = node.find("lrm/lrm_resources")
        if resources is not None and action.get("blocked") != "true":
            name, where = instance if unique else id_, str(node.get("uname"))
            _record(pacemaker, resources, name, where, number, promoted=wanted == "promote")
    return cib


def _record(pacemaker: Pacemaker, resources: Element, name: str, node: str, number: int, *, promoted: bool) -> None:
    """Writes the history of a healthy resource on a node: a start or promotion, and successful monitors."""
    primitive = pacemaker.primitives[name.partition(":")[0]]
    words = primitive.agent.split(":")
    kind = {"id": name, "class": words[0], "type": words[-1]} | ({"provider": words[1]} if len(words) == 3 else {})
    remove(each for each in resources if each.get("id") == name)  # a promotion replaces the start
    history = etree.SubElement(resources, "lrm_resource", kind)
    given = {key: pair.value for key, pair in primitive.parameters.items()}
    first = "promote" if promoted else "start"
    enter(history, name, first, node=node, call=2 * number, transition=number, code=0, parameters=given)
    for operation in monitors(primitive):
        if (operation.role.lower() in PROMOTED) is promoted:
            enter(
                history,
                name,
                "monitor",
                node=node,
                call=2 * number + 1,
                transition=number,
                code=8 if promoted else 0,
                parameters=given | {"CRM_meta_timeout": str(round(pacemaker.timeout(operation) * 1000))},
                interval=round(operation.interval * 1000),
            )


def without_thresholds(cib: Element, pacemaker: Pacemaker, failing: Collection[str] = ()) -> Element | None:
    """The CIB with `migration-threshold=0` for all resources that don't fail; None if that is unsafe.

    Those in `failing` and those with a recorded failure keep theirs. Zero disables the threshold, which has no effect
    without failures. But it saves a third of the time: otherwise Pacemaker 2.1 searches for failures of each resource
    on each node with regular expressions.
    """
    failing = {*failing, *_have_failed(cib)}
    if any((clone := pacemaker.clone_of(id_)) is not None and clone.kind == "bundle" for id_ in failing):
        return None  # a failure in a bundle counts for its container
    own = {id_: pacemaker.meta(id_, THRESHOLD) for id_ in failing}
    cib = copy.deepcopy(cib)
    configuration = section(cib, "configuration")
    for block in configuration.iter("meta_attributes"):
        written = block.findall(f"nvpair[@name='{THRESHOLD}']")
        shared = block.get("id-ref") or any(pair.get("id-ref") for pair in block.iterfind("nvpair"))
        if shared or (written and block.find("rule") is not None):
            return None
        remove(written)
    defaults = configuration.find("rsc_defaults")
    if defaults is None:
        defaults = etree.SubElement(configuration, "rsc_defaults")
    _set_threshold(defaults, "0")
    for primitive in configuration.iter("primitive"):
        if (id_ := str(primitive.get("id"))) in own:
            _set_threshold(primitive, own[id_] or "INFINITY")
    return cib


def _have_failed(cib: Element) -> Iterator[str]:
    """The resources with a failure count."""
    for state in cib.iterfind("status/node_state"):
        for name in attributes_of(state):
            if name.startswith(FAILURES):
                yield re.sub(r"(:\d+)?(#.*)?$", "", name.removeprefix(FAILURES))


def _set_threshold(holder: Element, threshold: str) -> None:
    block = etree.SubElement(holder, "meta_attributes", {"id": f"quorate-threshold-{holder.get('id', holder.tag)}"})
    etree.SubElement(block, "nvpair", {"id": f"{block.get('id')}-0", "name": THRESHOLD, "value": threshold})


def with_dead_links(cib: Element, links: Collection[tuple[str, str]]) -> Element:
    """The CIB with the attributes that the link monitors set for these dead links, each a node and a network."""
    cib = copy.deepcopy(cib)
    for node, network in links:
        for pairs in cib.iterfind(f"status/node_state[@uname='{node}']/transient_attributes/instance_attributes"):
            remove(pairs.iterfind(f"nvpair[@name='{PREFIX}{network}']"))
            words = {"id": f"{pairs.get('id')}-{PREFIX}{network}", "name": PREFIX + network, "value": DEAD}
            etree.SubElement(pairs, "nvpair", words)
    return cib


def with_dead_remotes(cib: Element, remotes: Collection[str]) -> Element:
    """The CIB in which no member can connect to these remote nodes."""
    cib = copy.deepcopy(cib)
    for constraints in cib.iterfind("configuration/constraints"):
        for name in remotes:
            ban = etree.SubElement(constraints, "rsc_location", {"id": DEAD_REMOTE + name, "rsc": name})
            rule = etree.SubElement(ban, "rule", {"id": f"quorate-rule-{name}", "score": "-INFINITY"})
            etree.SubElement(
                rule, "expression", {"id": f"quorate-any-{name}", "attribute": "#uname", "operation": "defined"}
            )
    return cib


def _observed(pacemaker: Pacemaker) -> dict[str, dict[str, str]]:
    """By node: the live attributes that rules evaluate, except those that report failures."""
    asked = {each.get("attribute") for each in pacemaker.document.iterfind("configuration//expression")}
    return {
        str(state.get("uname")): {
            name: text
            for name, text in attributes_of(state).items()
            if name in asked and not name.startswith((PREFIX, FAILURES))
        }
        for state in pacemaker.document.iterfind("status/node_state")
    }


def healthy_attributes(pacemaker: Pacemaker) -> dict[str, str]:
    """The attributes of a healthy node: promotion scores, the results of link monitors, and its unfencing."""
    found = {"#node-unfenced": "1"}
    for primitive in pacemaker.primitives.values():
        clone = pacemaker.clone_of(primitive.id)
        if clone and clone.promotable:
            found[PROMOTION + primitive.id] = "10000"
        if primitive.agent == "ocf:heartbeat:ethmonitor":
            name = f"ethmonitor-{value(primitive.parameters, 'interface')}"
            found[value(primitive.parameters, "name") or name] = value(primitive.parameters, "multiplier") or "1"
        if primitive.agent in PINGS:
            hosts = len((value(primitive.parameters, "host_list") or "one").split())
            multiplier = value(primitive.parameters, "multiplier") or "1"
            reached = hosts * int(multiplier) if multiplier.isdigit() else hosts
            found[value(primitive.parameters, "name") or "pingd"] = str(reached)
    return found
