"""Keeps a live migration from a node with AppArmor away from nodes without it.

libvirt refuses such a target. Nova doesn't know that, and would fail after it has begun.
"""

from importlib import import_module
from typing import Any

from quorate.node.evacuation.stages import APPARMOR


def install() -> None:
    """Lets nova-compute report what libvirt says. Call this before the service starts."""
    driver = import_module("nova.virt.libvirt.driver").LibvirtDriver
    update = driver.update_provider_tree

    def update_provider_tree(self: Any, tree: Any, node: str, allocations: Any = None) -> None:
        model, _version = self._host.get_connection().getSecurityModel()
        (tree.add_traits if model == "apparmor" else tree.remove_traits)(node, APPARMOR)
        update(self, tree, node, allocations=allocations)

    driver.update_provider_tree = update_provider_tree


def guard_migrations() -> None:
    """Lets the conductor ask the scheduler for a node with the source's trait."""
    task = import_module("nova.conductor.tasks.live_migrate").LiveMigrationTask
    describe = task._get_request_spec_for_select_destinations

    def request(self: Any, *arguments: Any, **options: Any) -> Any:
        found = describe(self, *arguments, **options)
        if APPARMOR in self.report_client.get_provider_traits(self.context, self._source_cn.uuid).traits:
            found.root_required.add(APPARMOR)
        return found

    task._get_request_spec_for_select_destinations = request
