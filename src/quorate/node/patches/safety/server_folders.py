"""Limits the removal of a server's folder by Nova's option `ensure_libvirt_rbd_instance_dir_cleanup`.

The option is meant for a server that has left the node. But it also empties the folder at each start and hard reboot,
with the console's log and any separate kernel. And it doesn't look whether the folder has a disk.
"""

from typing import Any

from quorate.node.interrupted import copies
from quorate.node.patches.targets import wraps


@wraps(
    "nova.virt.libvirt.driver",
    "LibvirtDriver._cleanup(self, context, instance, ..., "
    "cleanup_instance_dir, cleanup_instance_disks, destroy_secrets)",
)
def _cleanup(clean: Any, self: Any, context: Any, instance: Any, *arguments: Any, **options: Any) -> None:
    is_reboot = not options.get("destroy_secrets", True)
    if not options.get("cleanup_instance_disks") and (is_reboot or copies.has_local_disk(instance)):
        options["cleanup_instance_dir"] = False
    clean(self, context, instance, *arguments, **options)
