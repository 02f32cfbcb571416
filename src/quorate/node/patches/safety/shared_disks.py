"""Keeps an automatic evacuation from replacing a server's disk. Nova creates a missing disk from the server's image,
and deletes the real one when its node returns.

The cluster file proves nothing: a node may have refused or missed a change. So there are two checks:

- A node has the trait `SHARED_DISKS` in Placement only while libvirt shows no local disk there.
- The target looks for each disk in its store before it changes anything.

An operator can still evacuate a server with a local disk, for example from a node that is lost.
"""

from collections.abc import Iterator
from importlib import import_module
from typing import Any

from quorate.node.evacuation.stages import ACCOUNT, SHARED_DISKS
from quorate.node.inspection import domains
from quorate.node.patches.targets import wraps


@wraps("nova.virt.libvirt.driver", "LibvirtDriver.update_provider_tree(self, provider_tree, nodename, allocations)")
def _report(update: Any, self: Any, tree: Any, node: str, allocations: Any = None) -> None:
    is_shared = _has_shared_store(self) and not any(map(domains.has_local_disk, _documents(self)))
    (tree.add_traits if is_shared else tree.remove_traits)(node, SHARED_DISKS)
    update(self, tree, node, allocations=allocations)


@wraps("nova.compute.manager", "ComputeManager._do_rebuild_instance(self, context, instance, ...)")
def _rebuild_with_disks(rebuild: Any, self: Any, context: Any, instance: Any, *arguments: Any, **options: Any) -> None:
    is_automatic = instance.host != self.host and (context.user_name, context.project_name) == ACCOUNT
    if is_automatic and (names := unshared(self.driver, context, instance)):
        raise import_module("nova.exception").InvalidSharedStorage(
            f"The store of {self.host} lacks this server's {names[0]}. Its data stays on {instance.host}."
        )
    rebuild(self, context, instance, *arguments, **options)


def unshared(driver: Any, context: Any, instance: Any) -> list[str]:
    """The disks of a server that this node doesn't find in a shared store."""
    return [
        name
        for name in _own_disks(context, instance)
        if not _has_shared_store(driver) or not driver.image_backend.by_name(instance, name).exists()
    ]


def _has_shared_store(driver: Any) -> bool:
    return bool(driver.image_backend.backend().is_shared_block_storage())


def _documents(driver: Any) -> Iterator[str]:
    """The XML of each domain."""
    libvirt = import_module("libvirt")
    for guest in driver._host.list_guests(only_running=False):
        try:
            yield guest.get_xml_desc()
        except libvirt.libvirtError as error:
            if error.get_error_code() != libvirt.VIR_ERR_NO_DOMAIN:
                raise


def _own_disks(context: Any, instance: Any) -> list[str]:
    """Nova's names for the root disk and the ephemeral disks, unless they are volumes."""
    devices = instance.get_bdms()
    has_volume_as_root = import_module("nova.compute.utils").is_volume_backed_instance(context, instance, devices)
    ephemeral = sum(map(import_module("nova.block_device").new_format_is_ephemeral, devices))
    return [*(() if has_volume_as_root else ("disk",)), *(f"disk.eph{number}" for number in range(ephemeral))]
