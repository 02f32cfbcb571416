"""Gives a reinstalled compute node its UUID back, from Nova's database. Without it nova-compute refuses to start.

A node with servers keeps that refusal. It would start them with new, empty disks.
"""

from importlib import import_module
from typing import Any

from quorate.node.interrupted.in_nova import log, objects
from quorate.node.patches.targets import wraps


@wraps("nova.compute.manager", "ComputeManager._ensure_existing_node_identity(self, service_ref)")
def _restore(check: Any, self: Any, service: Any) -> None:
    identity = import_module("nova.virt.node")
    if identity.read_local_node_uuid() is None:
        context = import_module("nova.context").get_admin_context()
        nodes = objects().ComputeNodeList.get_all_by_host(context, self.host)
        if servers := objects().InstanceList.get_uuids_by_host(context, self.host):
            log().error("This host has lost its state. Evacuate or delete its servers: %s", " ".join(servers))
        elif len(nodes) == 1:
            identity.write_local_node_uuid(nodes[0].uuid)
    check(self, service)
