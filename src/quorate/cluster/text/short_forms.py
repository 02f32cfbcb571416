"""Expands the short forms of a cluster file, before its values are checked. Findings still point to what is written."""

from typing import Any

from quorate.cluster.findings import Path, Problem, quoted, suggestion
from quorate.cluster.keys.values import kind
from quorate.cluster.text import ranges
from quorate.cluster.text.document import Document

HOSTS = {"nodes": "ctl1 ctl2 ctl3", "compute-nodes": "cmp1 cmp2"}
"""Sections that may also be a list of names, with an example."""
GROUPS = "compute-groups"


def expand(document: Document) -> None:
    """Changes the document's data. Raises ClusterFileError if it would become too large."""
    for section in HOSTS:
        _names_as_mapping(document, section)
    ranges.expand(document, HOSTS)
    _groups(document)
    _pdus_as_mappings(document)


def _groups(document: Document) -> None:
    """Gives each compute node the values of its group."""
    groups = document.mapping(GROUPS)
    for name in document.mapping("compute-nodes"):
        path = ("compute-nodes", name)
        if type(written := document.mapping(*path).get("group")) not in (str, int):
            continue
        if (group := str(written)) in groups:
            _inherit(document, document.mapping(*path), path, (GROUPS, group))
        else:
            what, todo = f"the group {quoted(group)} isn't declared under `{GROUPS}`", suggestion(group, groups)
            document.find(Problem("undeclared-group", (*path, "group"), what, todo=todo))


def _inherit(document: Document, own: dict[str, Any], path: Path, source: Path) -> None:
    """Adds the keys that a host lacks. Dependencies, such as `{all: [a, b]}`, count as one value."""
    for key, value in document.mapping(*source).items():
        if key not in own or (own[key] is None and isinstance(value, dict)):
            own[key] = document.copy(value, (*source, key), (*path, key))
        elif isinstance(own[key], dict) and key not in ("power", "needs", "via"):
            _inherit(document, own[key], (*path, key), (*source, key))


def _names_as_mapping(document: Document, section: str) -> None:
    """Turns `nodes: [a, b]` into `nodes: {a: , b: }`."""
    names = document.data.get(section)
    if isinstance(names, str) and ranges.is_range(names):
        names = [document.copy(names, (section,), (section, 0))]
    if not isinstance(names, list):
        return
    nodes: dict[str, None] = {}
    for index, name in enumerate(names):
        path: Path = (section, index)
        if not isinstance(name, str):
            todo = "Write a list of names (`[ctl1, ctl2]`), or a mapping (`ctl1: {...}`) without `-`."
            what = f"this is {kind(name)}, but must be the name of a node"
            document.find(Problem("wrong-type", path, what, todo=todo))
            document.broken.add((section,))
        elif name in nodes:
            document.find(
                Problem("duplicate-node", path, f"{quoted(name)} is listed twice", todo="List each node once.")
            )
        else:
            nodes[name] = None
            document.keys[(section, name)] = document.values[path]
    document.data[section] = nodes


def _pdus_as_mappings(document: Document) -> None:
    """Turns `pdus: {n1-a: feed-a}` into `pdus: {n1-a: {power: feed-a}}`."""
    for rack in document.mapping("facility", "racks"):
        pdus = document.mapping("facility", "racks", rack, "pdus")
        for pdu, power in pdus.items():
            if not isinstance(power, str | list):
                continue
            path: Path = ("facility", "racks", rack, "pdus", pdu)
            pdus[pdu] = {"power": document.copy(power, path, (*path, "power"))}
