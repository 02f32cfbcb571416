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


def virsh(*words: str) -> str:
    """The output of a command that only reads."""
    command = ("virsh", "--readonly", "--connect=qemu:///system", *words)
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


def sizes(server: "dict[str, Any]") -> dict[str, int]:
    """The GiB of a running server's volumes. They are rounded up, because encryption takes some space."""
    if not server["is_running"] or not server["volumes"]:
        return {}
    stats = dict(re.findall(r"block\.(\d+\.\w+)=(.*)", virsh("domstats", "--block", "--nowait", server["id"])))
    capacities = {stats[key]: stats.get(key.replace("name", "capacity"), 0) for key in stats if key.endswith(".name")}
    return {volume: math.ceil(int(capacities.get(device, 0)) / 2**30) for volume, device in server["volumes"].items()}


if __name__ == "__main__":
    described = (describe(virsh("dumpxml", each)) for each in virsh("list", "--all", "--uuid").split())
    print(json.dumps([each | {"sizes": sizes(each)} for each in described if each]))
