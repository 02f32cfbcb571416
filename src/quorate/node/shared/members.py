"""The members of Pacemaker's cluster."""

import subprocess
from xml.etree import ElementTree


def can_be_spared(name: str) -> bool:
    """Whether all other nodes are known to be in service. Otherwise the rest could lose its majority."""
    command = ("timeout", "20", "crm_mon", "--output-as=xml", "--exclude=all", "--include=nodes")
    if (done := subprocess.run(command, capture_output=True)).returncode:
        return False
    nodes = ElementTree.fromstring(done.stdout).iterfind("nodes/node")  # noqa: S314  Pacemaker has written it
    return {(each.get("online"), each.get("standby")) for each in nodes if each.get("name") != name} == {
        ("true", "false")
    }
