"""Gives a reinstalled compute node its UUID back, from Nova's database. Without it nova-compute refuses to start.

A node with servers keeps that refusal. It would start them with new, empty disks.
"""

from importlib import import_module
from typing import Any


def install() -> None:
    """Changes nova-compute's check of its identity."""
    manager = import_module("nova.compute.manager").ComputeManager
    identity, objects = import_module("nova.virt.node"), import_module("nova.objects")
    log, check = import_module("oslo_log.log").getLogger("nova-compute"), manager._ensure_existing_node_identity

    def restore(self: Any, service: Any) -> None:
        if identity.read_local_node_uuid() is None:
            context = import_module("nova.context").get_admin_context()
            nodes = objects.ComputeNodeList.get_all_by_host(context, self.host)
            if servers := objects.InstanceList.get_uuids_by_host(context, self.host):
                log.error("This host has lost its state. Evacuate or delete its servers: %s", " ".join(servers))
            elif len(nodes) == 1:
                identity.write_local_node_uuid(nodes[0].uuid)
        check(self, service)

    manager._ensure_existing_node_identity = restore
