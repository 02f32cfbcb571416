"""Limits the removal of a server's folder by Nova's option `ensure_libvirt_rbd_instance_dir_cleanup`.

The option is meant for a server that has left the node. But it also empties the folder at each start and hard reboot,
with the console's log and any separate kernel. And it doesn't look whether the folder has a disk.
"""

from importlib import import_module
from typing import Any

from quorate.node.interrupted import copies


def install() -> None:
    """Call this before the service starts."""
    driver = import_module("nova.virt.libvirt.driver").LibvirtDriver
    clean = driver._cleanup

    def cleanup(self: Any, context: Any, instance: Any, *arguments: Any, **options: Any) -> None:
        is_reboot = not options.get("destroy_secrets", True)
        if not options.get("cleanup_instance_disks") and (is_reboot or copies.has_local_disk(instance)):
            options["cleanup_instance_dir"] = False
        clean(self, context, instance, *arguments, **options)

    driver._cleanup = cleanup
