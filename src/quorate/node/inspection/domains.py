"""Lists the servers that libvirt has on this compute node, as JSON on stdout. Changes nothing."""

import json
import math
import re
import subprocess
import xml.etree.ElementTree as ET

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from typing import Any

NAME = re.compile(r"instance-([0-9a-f]{8,})")
"""Nova names a domain after the number of its row."""
PAUSED = "3"
"""VIR_DOMAIN_PAUSED."""


def virsh(*words: str, seconds: int = 100) -> str:
    """The output of a command that only reads."""
    command = ("timeout", str(seconds), "virsh", "--readonly", "--connect=qemu:///system", *words)
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def describe(document: str) -> "dict[str, Any] | None":
    """The server in a domain's XML; None if it isn't one of Nova."""
    domain = ET.fromstring(document)  # noqa: S314  libvirt has written it
    if not (name := NAME.fullmatch(domain.findtext("name", ""))):
        return None
    disks = {target.get("dev"): disk for disk in domain.iterfind("devices/disk") for target in disk.iterfind("target")}
    return {
        "id": domain.findtext("uuid"),
        "name": domain.findtext("metadata/{*}instance/{*}name", ""),
        "number": int(name[1], 16),
        "is_running": "id" in domain.attrib,
        "volumes": {disk.findtext("serial"): device for device, disk in disks.items() if disk.findtext("serial")},
        "ports": [port.get("uuid") for port in domain.iterfind("metadata/{*}instance/{*}ports/{*}port")],
        "layered": [device for device, disk in disks.items() if disk.find("backingStore/source") is not None],
    }


def has_local_disk(document: str) -> bool:
    """Whether a server of Nova has a disk that is neither a volume nor in a network store."""
    domain = ET.fromstring(document)  # noqa: S314  libvirt has written it
    disks = domain.iterfind("devices/disk[@device='disk']") if NAME.fullmatch(domain.findtext("name", "")) else ()
    return any(disk.get("type") != "network" and not disk.findtext("serial") for disk in disks)


def with_state(server: "dict[str, Any]", stats: str) -> "dict[str, Any]":
    """Adds the output of `virsh domstats`. Sizes are GiB, rounded up, because encryption takes some space."""
    found = dict(re.findall(r"^ +([\w.]+)=(.*)", stats, re.MULTILINE))
    capacities = {found[key]: found.get(key.replace("name", "capacity"), 0) for key in found if key.endswith(".name")}
    sizes = {volume: math.ceil(int(capacities.get(device, 0)) / 2**30) for volume, device in server["volumes"].items()}
    return server | {"sizes": sizes if server["is_running"] else {}, "is_paused": found.get("state.state") == PAUSED}


def executing() -> "list[str]":
    """The UUIDs of the domains that can write to their disks. Raises OSError and CalledProcessError."""
    return virsh("list", "--state-running", "--uuid", seconds=4).split()


def servers() -> "list[dict[str, Any]]":
    """Describes all domains with one process of virsh. Fails if one is missing in its output and still exists."""
    listed = virsh("list", "--all", "--uuid").split()
    text = virsh(
        "; ".join([*(f"dumpxml {each}" for each in listed), "domstats --state --block --nowait --list-active"])
    )
    documents = {
        ET.fromstring(each).findtext("uuid"): each  # noqa: S314  libvirt has written it
        for each in re.findall(r"^<domain .*?^</domain>", text, re.MULTILINE | re.DOTALL)
    }
    if (lacking := {*listed} - documents.keys()) and lacking.intersection(virsh("list", "--all", "--uuid").split()):
        raise SystemExit("libvirt hasn't described all its domains")
    of_stats = re.findall(
        r"^Domain: 'instance-([0-9a-f]+)'\n((?: .*\n)*)", text.rpartition("</domain>")[2], re.MULTILINE
    )
    stats = {int(number, 16): lines for number, lines in of_stats}
    return [with_state(each, stats.get(each["number"], "")) for each in map(describe, documents.values()) if each]


if __name__ == "__main__":
    print(json.dumps(servers()))
