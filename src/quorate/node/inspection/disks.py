"""Disks, LVM and DRBD of a node, for `host`."""

from __future__ import annotations

import contextlib
import json
import os
import re
import stat

from quorate.node.inspection.files import entries, read
from quorate.node.shared import proc_drbd

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Sequence
    from typing import Any


EDGE = 1024 * 1024  # bytes at each end of a device that must be zero for a blank device
NOT_CONNECTED = ("StandAlone", "WFConnection")
"""States of DRBD in which the copies may differ. Their generation identifiers show which one is newer."""
LVM_FIELDS = "pv_name,vg_name,vg_tags,vg_free,lv_name,lv_size,lv_tags,lv_active"


def free(*paths: str) -> dict[str, int]:
    """By path: free bytes. Of several paths on one file system, only the first is included."""
    found: dict[int, tuple[str, int]] = {}
    for path in paths:
        about = os.statvfs(path)
        found.setdefault(os.stat(path).st_dev, (path, about.f_bavail * about.f_frsize))
    return dict(found.values())


def mounted(paths: Sequence[str]) -> dict[str, str]:
    """By path: the type of the file system that is mounted there; empty if none is."""
    if not paths:
        return {}
    # proc(5): the fifth field is the mount point, and the type follows a single hyphen.
    rows = (line.partition(" - ") for line in read("/proc/self/mountinfo").splitlines())
    types = {left.split()[4]: right.split()[0] for left, _, right in rows}
    return {path: types.get(path, "") for path in paths}


def device(path: str, probed: dict[str, Any]) -> dict[str, Any] | None:
    """A block device, with its content and its uses; None if it doesn't exist."""
    real = os.path.realpath(path)
    try:
        about = os.stat(real)
    except OSError:
        return None
    if not stat.S_ISBLK(about.st_mode):
        return {"real": real, "block": False}
    name = os.path.basename(real)
    signature: dict[str, str] = {}
    if probed["status"] == 0:
        pairs = dict(line.partition("=")[::2] for line in probed["stdout"].splitlines())
        signature = {key: pairs[key] for key in ("TYPE", "PTTYPE", "LABEL", "UUID") if key in pairs}
    found = {
        "real": real,
        "block": True,
        "bytes": int(read(f"/sys/class/block/{name}/size") or 0) * 512,
        "read_only": read(f"/sys/class/block/{name}/ro").strip() == "1",
        "signature": signature,
        # blkid(8): 2 means no signature, 8 several contradictory ones
        "ambiguous": probed["status"] not in (0, 2),
        "mounted": mounts(f"{os.major(about.st_rdev)}:{os.minor(about.st_rdev)}", real),
        "holders": sorted(entries(f"/sys/class/block/{name}/holders")),
        "partitions": sorted(entry for entry in entries(f"/sys/class/block/{name}") if entry.startswith(name)),
        "blank": None,
    }
    if not signature:
        with contextlib.suppress(OSError):
            found["blank"] = blank(real)
    return found


def mounts(number: str, path: str) -> list[str]:
    """The mount points of a device; "swap" if it is used as swap space."""
    found = [fields[4] for fields in map(str.split, read("/proc/self/mountinfo").splitlines()) if fields[2] == number]
    if any(line.split()[0] == path for line in read("/proc/swaps").splitlines()):
        found.append("swap")
    return found


def blank(path: str) -> bool:
    """Whether the first and the last MiB of a device contain only zeros."""
    with open(path, "rb", buffering=0) as stream:
        end = stream.seek(0, os.SEEK_END)
        for start in (0, max(0, end - EDGE)):
            stream.seek(start)
            left = min(EDGE, end)
            while left > 0:
                block = stream.read(min(65536, left))
                if not block or block.count(0) != len(block):
                    return False
                left -= len(block)
    return True


def lvm(result: dict[str, Any]) -> dict[str, Any] | None:
    """The volume groups, with tags and logical volumes; None if LVM isn't installed."""
    if result["status"] == 127:
        return None
    if result["status"] != 0:
        return {"error": result["stderr"].strip() or f"pvs ended with status {result['status']}"}
    groups: dict[str, Any] = {}
    for row in json.loads(result["stdout"])["report"][0]["pvseg" if '"pvseg"' in result["stdout"] else "pv"]:
        if not row["vg_name"]:
            continue
        empty = {"tags": words(row["vg_tags"]), "free": int(row["vg_free"]), "volumes": {}}
        group = groups.setdefault(row["vg_name"], empty)
        if row["lv_name"]:
            group["volumes"][row["lv_name"]] = {
                "bytes": int(row["lv_size"]),
                "tags": words(row["lv_tags"]),
                "active": row["lv_active"] == "active",
            }
    return {"groups": groups}


def words(text: str) -> list[str]:
    """Splits a comma-separated list."""
    return [word for word in text.split(",") if word]


def drbd(text: str) -> dict[str, Any]:
    """From /proc/drbd: the version, and the fields of `hosts.facts.DrbdState` for each active minor number."""
    fields = ("connection", "role", "peer_role", "disk", "peer_disk", "percent", "out_of_sync")
    devices = {
        minor: {name: getattr(device, name) for name in fields}
        for minor, device in proc_drbd.devices(text).items()
        if device.connection != proc_drbd.UNCONFIGURED
    }
    return {"version": proc_drbd.version(text), "devices": devices}


def drbd_hosts(folder: str) -> dict[str, list[str]]:
    """By DRBD resource: the two hosts in its file, drbd.conf(5). The file also has a secret, which isn't returned."""
    found = {}
    for name in entries(folder):
        text = read(f"{folder}/{name}") if name.endswith(".res") else ""
        if resource := re.search(r"^resource (\S+)", text, re.MULTILINE):
            found[resource[1]] = re.findall(r"^\s*on (\S+) \{", text, re.MULTILINE)
    return found
