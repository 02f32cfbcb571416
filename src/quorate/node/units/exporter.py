#!/usr/bin/python3 -IS
"""Answers each HTTP request with this host's metrics for Prometheus: `exporter SETTINGS`.

It needs root for Pacemaker, so it never interprets a request. Answers are reused for `FRESH` seconds: many requests
take no processor time from the cluster. The settings are those of `quorate.design.monitoring`.
"""

from __future__ import annotations

import contextlib
import json
import re
import socket
import subprocess
import sys
import time
from xml.etree import ElementTree

from quorate.node.evacuation.properties import OPTED_OUT
from quorate.node.health import conditions, members
from quorate.node.health.conditions import Condition
from quorate.node.inspection import domains, host, reserves
from quorate.node.inspection.files import read

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterable, Iterator, Mapping
    from typing import Any

    Sample = tuple[str, dict[str, str], float]

FRESH = 5.0
REQUEST_TIMEOUT = 1.0
IP_FREEBIND = 15
HEADER = b"HTTP/1.0 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\nContent-Length: %d\r\n\r\n"
CONDITIONS = {
    "quorum": "This node's partition has quorum.",
    "member_online": "A controller is a member of this node's partition.",
    "member_in_service": "A controller is neither in standby nor in maintenance.",
    "fence_device_up": "Fencing is enabled, and a device of a controller has passed its last test.",
    "resource_up": "A resource is active on at least one node.",
    "resource_complete": "A resource runs with all its instances, and Pacemaker manages them.",
    "link_up": "A link of Corosync to a member is connected.",
    "replica_healthy": "Both replicas of a volume are UpToDate.",
    "galera_healthy": "This node's Galera server has all data, and executes statements.",
    "unit_active": "A unit that systemd should keep running is active.",
    "part_healthy": "A part of the cloud is known to work, such as a host's store, tunnels or uplink.",
}
METRICS = CONDITIONS | {
    "ready": "All conditions hold on this node.",
    "part_outage": "Some users aren't served because of this part.",
    "part_unknown": "The state of this part can't be seen from this node.",
    "store_used_bytes": "The data in a pool of Ceph, or in an NFS export.",
    "store_available_bytes": "The data that it can still take.",
    "canary_age_seconds": "The time since the canary's last run.",
    "canary_step_seconds": "The duration of a step in that run.",
    "failed_actions": "Failed actions in Pacemaker's history.",
    "compute_problems": "Compute nodes that are silent, in recovery, or have a failing fence device.",
    "hypervisor_up": "libvirt has listed the servers of this compute node.",
    "server_running": "A server runs on this compute node, and isn't paused.",
    "servers_running": "Running servers.",
    "servers_unprotected": "Those that would stop with their compute node, and haven't opted out.",
    "backup_interval_seconds": "The time between scheduled backups.",
    "backup_success_timestamp_seconds": "The latest success of a task of the schedule, or 0.",
    "backup_attempt_timestamp_seconds": "This node's last attempt at a task of the schedule.",
    "backup_failed": "That attempt has failed.",
    "certificate_expiry_timestamp_seconds": "When the first certificate in a file expires.",
    "filesystem_used_bytes": "Used space.",
    "filesystem_available_bytes": "Space that services can still use.",
}


def samples(settings: Mapping[str, Any], answer: Mapping[str, Any]) -> Iterator[Sample]:
    """All metrics, from an answer of `host`."""
    found = [
        *_pacemaker(settings, answer["said"]["crm_mon"]),
        *_node(settings, answer),
        *of_parts(_parts(settings, answer)),
    ]
    yield from found
    yield "ready", {}, all(value for name, _, value in found if name in CONDITIONS)
    if report := read(settings["protection"]):  # only with `evacuate`, on the node with the API address
        yield from _servers(json.loads(report))
    if settings["backup_every"]:
        yield "backup_interval_seconds", {}, settings["backup_every"]
    for task, path in settings["backups"].items():
        try:
            result = json.loads(read(path))
        except ValueError:
            result = {}
        yield "backup_success_timestamp_seconds", {"task": task}, result.get("latest", 0)
        yield "backup_attempt_timestamp_seconds", {"task": task}, result.get("tried", 0)
        yield "backup_failed", {"task": task}, bool(result.get("problem"))
    for path, end in reserves.expiries(settings["certificates"]).items():
        yield "certificate_expiry_timestamp_seconds", {"file": path}, end
    for point, (used, available) in reserves.space(settings["folders"]).items():
        yield "filesystem_used_bytes", {"mountpoint": point}, used
        yield "filesystem_available_bytes", {"mountpoint": point}, available


def _parts(settings: Mapping[str, Any], answer: Mapping[str, Any]) -> Iterator[Condition]:
    """The same as in `status`. Only a node with a working database reports the services of Nova and Cinder."""
    if settings["has_monitor"]:
        yield from conditions.read() or [Condition("monitor", "", answer["hostname"], conditions.UNKNOWN)]
    if settings["request"]["broker"]:
        listens = any(answer["listeners"].values())
        yield members.broker(answer["hostname"], listens, answer["members"], settings["brokers"], answer["leaderless"])
    if (rows := (answer.get("sql") or {}).get("rows")) is not None:

        def table(kind: str) -> dict[str, Any]:
            return {row[1]: row[-1] for row in rows if row[0] == kind}

        states = members.in_nova(settings["compute_nodes"], table("hypervisor"), table("mapped"))
        yield from members.compute_nodes(states, table("servers"))
        yield from members.cinder(settings["cinder"], table("cinder"))


def of_parts(parts: Iterable[Condition]) -> Iterator[Sample]:
    """The metrics of these conditions."""
    for each in parts:
        labels = {"kind": each.kind, "name": each.name, "host": each.host}
        yield "part_healthy", labels, not each.is_fault
        yield "part_outage", labels, each.state == conditions.DOWN
        yield "part_unknown", labels, each.state == conditions.UNKNOWN
        yield from ((name, {"name": each.name}, value) for name, value in each.figures.items())


def _of_hypervisor() -> Iterator[Sample]:
    """Prometheus compares these lists. Nova doesn't know of a second copy."""
    try:
        running = domains.executing()
    except (OSError, subprocess.CalledProcessError):
        yield "hypervisor_up", {}, False
    else:
        yield "hypervisor_up", {}, True
        yield from (("server_running", {"server": each}, 1) for each in running)


def measured(settings: Mapping[str, Any]) -> Iterator[Sample]:
    """The metrics of a controller, of a compute node, or of a host that is both."""
    if "request" in settings:
        yield from samples(settings, host.answer(settings["request"]))
    if settings.get("has_servers"):
        yield from _of_hypervisor()


def _servers(report: Mapping[str, Any]) -> Iterator[Sample]:
    survey = report["servers"] or {}
    yield "compute_problems", {}, len(report["problems"]) + len(survey.get("fencing", ()))
    if survey:
        yield "servers_running", {}, survey["running"]
        yield "servers_unprotected", {}, sum(why != OPTED_OUT for why in survey["unprotected"].values())


def _pacemaker(settings: Mapping[str, Any], said: Mapping[str, Any]) -> Iterator[Sample]:
    """Without quorum, this node's view of the others means nothing."""
    root = ElementTree.fromstring("<none/>" if said["status"] else said["stdout"])  # noqa: S314
    has_quorum = root.find("summary/current_dc[@with_quorum='true']") is not None
    yield "quorum", {}, has_quorum
    if not has_quorum:
        return
    nodes = {each.get("name"): each.attrib for each in root.iterfind("nodes/node")}
    for name in settings["members"]:
        flags = {key for key, value in nodes.get(name, {}).items() if value == "true"}
        yield "member_online", {"member": name}, "online" in flags and not flags & {"pending", "unclean"}
        yield "member_in_service", {"member": name}, "pending" in flags or not flags & {"standby", "maintenance"}
    running: dict[str, list[dict[str, str]]] = {}
    for each in root.iterfind("resources//resource[@failed='false']"):
        if each.get("role") in ("Started", "Promoted", "Unpromoted"):
            running.setdefault(each.attrib["id"].partition(":")[0], []).append(each.attrib)
    off = (f"summary/cluster_options[@{word}-enabled='false']" for word in ("stonith", "fencing"))
    fences = all(root.find(each) is None for each in off)
    for device, name in settings["fence_devices"].items():
        yield "fence_device_up", {"member": name, "device": device}, fences and device in running
    for resource, wanted in settings["instances"].items():
        own = running.get(resource, [])
        yield "resource_up", {"resource": resource}, any(each["role"] != "Unpromoted" for each in own)
        yield "resource_complete", {"resource": resource}, sum(each["managed"] == "true" for each in own) >= wanted
    yield "failed_actions", {}, len(root.findall("failures/failure"))


def _node(settings: Mapping[str, Any], answer: Mapping[str, Any]) -> Iterator[Sample]:
    for number, text in re.findall(r"^nodeid: (\d+).*((?:\n\s+LINK.*)*)", answer["said"]["links"]["stdout"], re.M):
        for link, state in re.findall(r"LINK: (\d+)(.*)", text):
            yield (
                "link_up",
                {"member": answer["corosync_nodes"].get(number, number), "link": link},
                " connected" in state,
            )
    for volume, minor in settings["volumes"].items():
        side = answer["drbd"]["devices"].get(minor, {})
        yield "replica_healthy", {"service": volume}, side.get("disk") == side.get("peer_disk") == "UpToDate"
    if settings["request"]["galera"]:
        yield "galera_healthy", {"service": "database"}, answer["galera"].get("healthy", False)
    active = {name for name, unit in answer["units"].items() if unit["active"] == "active"}
    for unit, beside in settings["units"].items():
        if not beside or beside in active:
            yield "unit_active", {"unit": unit}, unit in active


def exposition(found: Iterator[Sample]) -> str:
    """The samples in Prometheus's text format."""
    lines: dict[str, list[str]] = {}
    for name, labels, value in found:
        pairs = ",".join(f"{key}={json.dumps(text, ensure_ascii=False)}" for key, text in labels.items())
        head = f"# HELP quorate_{name} {METRICS[name]}\n# TYPE quorate_{name} gauge\n"
        lines.setdefault(name, [head]).append(f"quorate_{name}{pairs and f'{{{pairs}}}'} {value + 0}\n")
    return "".join(map("".join, lines.values()))


def main(path: str) -> None:
    """Answers for ever."""
    settings, body, made = json.loads(read(path)), b"", -FRESH
    with socket.socket() as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
        server.bind((settings["address"], settings["port"]))
        server.listen()
        while True:
            client, _ = server.accept()
            client.settimeout(REQUEST_TIMEOUT)
            with client:
                if time.monotonic() - made > FRESH:
                    body = exposition(measured(settings)).encode()
                    made = time.monotonic()
                with contextlib.suppress(OSError):
                    client.recv(65536)
                    client.sendall(HEADER % len(body) + body)


if __name__ == "__main__":
    main(*sys.argv[1:])
