"""Small changes of a CIB's XML."""

from collections.abc import Iterable, Mapping

from lxml import etree

from quorate.proof.evidence.pacemaker import Element

MEMBER = {"in_ccm": "true", "crmd": "online", "join": "member", "expected": "member"}
"""The attributes of a full member in `node_state`."""


def section(cib: Element, path: str) -> Element:
    """The status, or a required section of the configuration."""
    found = cib.find(path)
    assert found is not None, f"the reader or the scheduler adds {path}"
    return found


def remove(elements: Iterable[Element]) -> None:
    """Removes elements from their parents."""
    for each in list(elements):
        next(each.iterancestors()).remove(each)


def node_state(state: Mapping[str, str], attributes: Mapping[str, str]) -> Element:
    """The state of a running node without resources, with the attributes that agents would set."""
    made, id_ = etree.Element("node_state", dict(state)), state["id"]
    transient = etree.SubElement(made, "transient_attributes", {"id": id_})
    pairs = etree.SubElement(transient, "instance_attributes", {"id": f"status-{id_}"})
    for number, (name, text) in enumerate(attributes.items()):
        etree.SubElement(pairs, "nvpair", {"id": f"status-{id_}-{number}", "name": name, "value": text})
    etree.SubElement(etree.SubElement(made, "lrm", {"id": id_}), "lrm_resources")
    return made
