"""Keeps a live migration from a node with AppArmor away from nodes without it.

libvirt refuses such a target. Nova doesn't know that, and would fail after it has begun.
"""

from typing import Any

from quorate.node.evacuation.stages import APPARMOR
from quorate.node.patches.targets import wraps


@wraps("nova.virt.libvirt.driver", "LibvirtDriver.update_provider_tree(self, provider_tree, nodename, allocations)")
def report(update: Any, self: Any, tree: Any, node: str, allocations: Any = None) -> None:
    """Lets nova-compute report what libvirt says."""
    model, _version = self._host.get_connection().getSecurityModel()
    (tree.add_traits if model == "apparmor" else tree.remove_traits)(node, APPARMOR)
    update(self, tree, node, allocations=allocations)


@wraps("nova.conductor.tasks.live_migrate", "LiveMigrationTask._get_request_spec_for_select_destinations(self, ...)")
def guard_migrations(describe: Any, self: Any, *arguments: Any, **options: Any) -> Any:
    """Lets the conductor ask the scheduler for a node with the source's trait."""
    found = describe(self, *arguments, **options)
    if APPARMOR in self.report_client.get_provider_traits(self.context, self._source_cn.uuid).traits:
        found.root_required.add(APPARMOR)
    return found
