"""Reads the sections of `pcs config`, from pcs 0.9 to 0.12. Alerts are left out: no check needs them."""

import re
from collections.abc import Iterable, Iterator

from quorate.proof.evidence.listings import builder, pcs_constraints, schema
from quorate.proof.evidence.listings.builder import UNKNOWN, Builder, NotUnderstood, element, matched, options
from quorate.proof.evidence.listings.outline import Item, tree
from quorate.proof.evidence.listings.paste import Line, Word, unquoted
from quorate.proof.evidence.pacemaker import Element

_HEADING = re.compile(
    r"(Cluster Name|Cluster Properties|Corosync Nodes|Pacemaker Nodes|UID/GID):.*"
    r"|(Resources|Stonith Devices|Fencing Levels|Alerts|Tags|Quorum|Node Attributes|(Resources|Operations) Defaults"
    r"|(Location|Order|Ordering|Colocation|Ticket)( Set)? Constraints):"
)
_NOTHING = re.compile(r"No (defaults set|\w+ defined)")
_RESOURCES = {"Resource": "primitive", "Group": "group", "Clone": "clone", "Master": "master", "Bundle": "bundle"}
_SETS = {
    "Attributes": "instance_attributes",
    "Meta Attrs": "meta_attributes",
    "Meta Attributes": "meta_attributes",
    "Utilization": "utilization",
}
_DEFAULTS = {"Resources Defaults": "rsc_defaults", "Operations Defaults": "op_defaults"}


def read(cib: Builder, lines: Iterable[Line]) -> None:
    """Adds all sections to the CIB. Raises NotUnderstood for a text without indentation."""
    sections = _sections(cib, lines)
    # Corosync's nodes may be the addresses of Pacemaker's.
    has_nodes = any(each.label == "Pacemaker Nodes" and each.all_words for each in sections)
    for section in sections:
        if section.label != "Corosync Nodes" or not has_nodes:
            with cib.attempt(*section.span):
                _section(cib, section)
    name = next((each for each in sections if each.label == "Cluster Name" and each.text), None)
    if name and cib.section("crm_config").find("*/nvpair[@name='cluster-name']") is None:
        pair = element("nvpair", name.number, {"name": "cluster-name", "value": name.text})
        cib.section("crm_config").append(element("cluster_property_set", name.number, {}, [pair]))
    if not any(each.label == "Node Attributes" for each in sections):
        for test in cib.section("constraints").iter("expression"):
            if test.get("operation") in ("eq", "ne") and not test.get("attribute", "").startswith("#"):
                why = "pcs doesn't show the node attribute in this rule, so predictions may be wrong"
                cib.note(why, builder.line_of(test))


def _sections(cib: Builder, lines: Iterable[Line]) -> list[Item]:
    found: list[tuple[Line, list[Line]]] = []
    for line in lines:
        if _HEADING.fullmatch(line.text):
            found.append((line, []))
        elif _NOTHING.fullmatch(line.text):
            continue
        elif found and line.indent > found[-1][0].indent:
            found[-1][1].append(line)
        elif found and not found[-1][1] and Item(line).label in _RESOURCES:
            raise NotUnderstood(f"line {line.number} has lost its indentation, which shows the members of groups")
        else:
            cib.note("it belongs to no section", line.number)
    return [Item(heading, tree(body)) for heading, body in found]


def _section(cib: Builder, section: Item) -> None:
    label = section.label
    if label in ("Pacemaker Nodes", "Corosync Nodes"):
        for word in section.all_words:
            with cib.attempt(word.line):
                cib.add_node(element("node", word.line, {"uname": word.text}))
    elif label == "Cluster Properties":
        cib.section("crm_config").append(_set(cib, "cluster_property_set", section, "cib-bootstrap-options"))
    elif label in _DEFAULTS and section.children and section.children[0].label not in _SETS:
        cib.section(_DEFAULTS[label]).append(_set(cib, "meta_attributes", section, f"{_DEFAULTS[label]}-options"))
    elif label == "Quorum":
        if section.all_words:
            raise NotUnderstood("quorum options and the quorum device are read only from corosync.conf")
    elif label != "Alerts":
        for item in section.children:
            with cib.attempt(*item.span):
                _item(cib, label, item)


def _item(cib: Builder, section: str, item: Item) -> None:
    if section in ("Resources", "Stonith Devices"):
        # pcs 0.11 shows a fence device in a clone or group in both sections.
        if section == "Resources" or item.text.partition(" ")[0] not in cib.resources:
            _resource(cib, item)
    elif section.endswith("Constraints"):
        pcs_constraints.read(cib, "rsc_" + section.split()[0].lower().removesuffix("ing"), item)
    elif section in _DEFAULTS and item.label in _SETS:
        cib.section(_DEFAULTS[section]).append(_set(cib, "meta_attributes", item))
    elif section == "Fencing Levels" and item.label in ("Target", "Node"):
        cib.section("fencing-topology").extend(list(_levels(item)))
    elif section == "Tags":
        members = [element("obj_ref", word.line, {"id": word.text}) for word in item.all_words[1:]]
        cib.section("tags").append(element("tag", item.number, {"id": item.text}, members))
    elif section == "Node Attributes":
        name, pairs = matched(r"(\S+):(.*)", item.line.text).groups()
        node = cib.add_node(element("node", item.number, {"uname": name, "type": "remote"}))  # members are known
        node.append(_set(cib, "instance_attributes", Item(Line(item.number, 0, pairs), item.children)))
    else:
        raise NotUnderstood(UNKNOWN)


def _resource(cib: Builder, item: Item) -> str:
    """Adds a resource, and returns its ID."""
    if item.label not in _RESOURCES:
        raise NotUnderstood(UNKNOWN)
    id_, agent = matched(r"(\S+)(?: +\((.*)\))?", item.text).groups("")
    found = {**options(Item(Line(item.number, 0, agent)).words), "id": id_}
    resource = cib.add_resource(element(_RESOURCES[item.label], item.number, found))
    for child in item.children:
        with cib.attempt(*child.span):
            _part(cib, resource, child)
    return id_


def _part(cib: Builder, resource: Element, item: Item) -> None:
    tag = item.label.lower().replace(" ", "-")
    if item.label in _SETS:
        resource.append(_set(cib, _SETS[item.label], item))
    elif item.label in _RESOURCES and resource.tag != "primitive":
        cib.adopt(resource, _resource(cib, item))
    elif tag == "operations" and resource.tag == "primitive":
        operations = _child(resource, tag, item.number)
        for each in [Item(item.line), *item.children] if item.text else item.children:
            with cib.attempt(*each.span):
                operations.append(_operation(each))
    elif resource.tag == "bundle" and tag in (*schema.CONTAINERS, "network"):
        resource.append(element(tag, item.number, options(item.all_words)))
    elif resource.tag == "bundle" and tag in ("port-mapping", "storage-mapping"):
        mappings = [element(tag, each.number, _with_id(each.all_words)) for each in item.children]
        _child(resource, "network" if tag == "port-mapping" else "storage", item.number).extend(mappings)
    elif tag != "description":
        raise NotUnderstood(UNKNOWN)


def _child(parent: Element, tag: str, line: int) -> Element:
    if (found := parent.find(tag)) is None:
        parent.append(found := element(tag, line))
    return found


def _with_id(words: list[Word]) -> dict[str, str]:
    """From `NAME=VALUE ... (ID)`."""
    if words and (match := re.fullmatch(r"\((.+)\)", words[-1].text)):
        return {**options(words[:-1]), "id": match[1]}
    return options(words)


def _operation(item: Item) -> Element:
    """From `monitor interval=10 (ID)`, or from `monitor: ID` with the options below."""
    name, id_ = matched(r"([\w-]+)(?::(?: ([^\s=]+))?)?(?: .*)?", item.text).groups()
    return builder.operation(item.number, {"name": name, "id": id_, **_with_id(item.all_words[2 if id_ else 1 :])})


def _set(cib: Builder, tag: str, item: Item, id_: str | None = None) -> Element:
    """From a label with pairs, or from a label with an ID and the pairs below it."""
    words = item.words
    if words and not words[0].is_pair:
        made = element(tag, item.number, {"id": words[0].text, **options(words[1:])})
    else:
        made = element(tag, item.number, {"id": id_}, _pairs(cib, words))
    for child in item.children:
        if child.label == "Rule":
            made.insert(0, pcs_constraints.rule(child))
        elif child.label.startswith("Secret "):  # cibsecret keeps these values outside the CIB
            names = [Word(f"{word.pair[0]}=lrm://", word.line) for each in child.children for word in each.words[:1]]
            made.extend(_pairs(cib, names))
        elif old := re.fullmatch(r"([^\s=:]+):(?: +(.*))?", child.line.text):
            made.append(element("nvpair", child.number, {"name": old[1], "value": unquoted(old[2] or "")}))
            for each in child.children:
                cib.note(UNKNOWN, *each.span)
        else:
            made.extend(_pairs(cib, child.all_words))
    return made


def _pairs(cib: Builder, words: list[Word]) -> list[Element]:
    """The pairs in words. Early releases don't quote a value with spaces."""
    groups: list[list[Word]] = []
    for word in words:
        if word.is_pair or not groups or groups[-1][0].line != word.line:
            groups.append([])
        groups[-1].append(word)
    found = []
    for group in groups:
        with cib.attempt(line := group[0].line):
            name, value = builder.pair(Word(" ".join(word.text for word in group), line))
            found.append(element("nvpair", line, {"name": name, "value": value}))
    return found


def _levels(item: Item) -> Iterator[Element]:
    """The fencing levels of a target. Before pcs 0.11, only its characters show that it is a pattern."""
    name, is_attribute, value = item.text.partition("=")
    if "(regexp)" in item.line.text or not re.fullmatch(r"#?[\w.-]+", name):
        target = {"target-pattern": item.text}
    else:
        target = {"target-attribute": name, "target-value": value} if is_attribute else {"target": name}
    for child in item.children:
        index, devices = matched(r"Level (\d+)(?: -|:) (.+)", " ".join(word.text for word in child.all_words)).groups()
        yield element(
            "fencing-level", child.number, target | {"index": index, "devices": re.sub("[ ,]+", ",", devices)}
        )
