"""A node's copy of a server: its domain and its folder. Nothing here deletes a disk of an existing server."""

import shutil
from importlib import import_module
from pathlib import Path
from typing import Any

DISKS = ("disk", "disk.local", "disk.eph*")
"""Nova's files with a user's data."""


def folders(server: Any) -> tuple[Path, Path]:
    """The usual one, and its name on the source of a resize."""
    path = import_module("nova.virt.libvirt.utils").get_instance_path(server)
    return Path(path), Path(f"{path}_resize")


def has_local_disk(server: Any) -> bool:
    """Whether this node has one."""
    return any(map(_has_disk, folders(server)))


def remove(manager: Any, context: Any, server: Any) -> None:
    """Stops and undefines the domain. The folder would block a live migration to this node."""
    devices = manager._get_instance_block_device_info(context, server)
    # Without the type of its connection, Nova can't disconnect a volume, and would keep the domain.
    volumes = devices["block_device_mapping"]
    volumes[:] = [each for each in volumes if each["connection_info"].get("driver_volume_type")]
    manager.driver.destroy(context, server, server.get_network_info(), devices, destroy_disks=bool(server.deleted))
    if not has_local_disk(server):
        for each in folders(server):
            shutil.rmtree(each, ignore_errors=True)


def take_back(server: Any) -> None:
    """Gives the folder its usual name again, on the source of a resize."""
    usual, renamed = folders(server)
    if renamed.exists() and not _has_disk(usual):
        shutil.rmtree(usual, ignore_errors=True)
        renamed.rename(usual)


def _has_disk(folder: Path) -> bool:
    return any(any(folder.glob(pattern)) for pattern in DISKS)
