"""Whether a block device is safe to use: only if it is blank, or if it belongs to this cluster.

By default the device is the partition with the label `quorate-data`. That label is the operator's permission. Even
then, nothing is overwritten that isn't blank.

A device belongs to the cluster if it is an LVM physical volume with the UUID that is derived from the names of cluster
and host. LVM writes the UUID to the first sectors before anything else. So an interrupted `pvcreate` is recognised, and
a host with a new system finds its old data.
"""

import hashlib
import itertools
from collections.abc import Iterator

from quorate.hosts.facts import DeviceState, HostState
from quorate.steps.obstacle import Obstacle

GROUP = "quorate"
"""The name of the volume group on every host."""
EXTENT = 4 * 1024**2
HEADER = 1024**2
"""The space that LVM uses at the start of a physical volume."""


def group_tag(cluster: str) -> str:
    """The tag that names the volume group's cluster, lvm(8)."""
    return f"quorate.cluster={cluster}"


def physical_uuid(cluster: str, host: str) -> str:
    """The UUID of a host's physical volume, in LVM's format."""
    digest = hashlib.sha256(f"quorate/{cluster}/{host}".encode()).hexdigest()
    cuts = [0, 6, 10, 14, 18, 22, 26, 32]
    return "-".join(digest[start:end] for start, end in itertools.pairwise(cuts))


def is_ours(device: DeviceState, cluster: str, host: str) -> bool:
    """The device is the physical volume that Quorate created, or began to create, for this cluster on this host."""
    return device.signature.get("TYPE") == "LVM2_member" and device.signature.get("UUID") == physical_uuid(
        cluster, host
    )


def obstacles(cluster: str, path: str, needed: int, state: HostState) -> Iterator[Obstacle]:
    """Reasons not to use the device. `needed` is its minimum size in bytes."""

    def obstacle(what: str, todo: str) -> Obstacle:
        return Obstacle(state.host, f"{path}: {what}", todo)

    device = state.devices.get(path)
    if device is None:
        yield obstacle(
            "this device doesn't exist",
            f"Write another device into `data` of {state.host} in the cluster file. Or label a partition, "
            "which then is /dev/disk/by-partlabel/LABEL: sfdisk --part-label DISK NUMBER LABEL",
        )
        return
    if not device.block:
        yield obstacle(
            "this isn't a block device", f"Write a block device into `data` of {state.host} in the cluster file."
        )
        return
    name = "" if device.real == path else f" ({device.real})"
    erase = f"if nothing on it is needed, erase it on {state.host}: blkdiscard --force --zeroout {path}"
    lvm = state.lvm
    group = lvm.groups.get(GROUP) if lvm else None
    if lvm and lvm.error:
        yield Obstacle(state.host, f"LVM returns an error: {lvm.error}", "Repair LVM. `pvs` shows the same error.")
    if group and group_tag(cluster) not in group.tags:
        tags = ", ".join(sorted(group.tags)) or "none"
        yield Obstacle(
            state.host,
            f"volume group `{GROUP}` doesn't belong to this cluster (its tags: {tags})",
            f"If nothing on it is needed, run on this host: vgremove {GROUP}",
        )
        return
    if is_ours(device, cluster, state.host):
        return
    if group:
        yield obstacle(
            f"this cluster's volume group `{GROUP}` is on another device",
            f"Write the device that `pvs` shows into `data` of {state.host}.",
        )
    elif device.read_only:
        yield obstacle(f"it is read-only{name}", "Choose another device, or make it writable.")
    elif device.mounted or device.holders:
        use = [f"mounted on {place}" for place in device.mounted] + [f"used by {holder}" for holder in device.holders]
        yield obstacle(f"it is in use{name}: {', '.join(use)}", "Choose another device, or stop using this one.")
    elif device.partitions or "PTTYPE" in device.signature:
        parts = ", ".join(device.partitions) or "none"
        yield obstacle(
            f"it is partitioned{name} ({device.signature.get('PTTYPE', 'unknown table')}; partitions: {parts})",
            f"Choose one of its partitions. Or, {erase}",
        )
    elif device.signature or device.ambiguous:
        kind = device.signature.get("TYPE", "several signatures")
        label = f", labelled {device.signature['LABEL']!r}" if "LABEL" in device.signature else ""
        yield obstacle(
            f"it contains unknown data{name}: {kind}{label}",
            erase[0].upper() + erase[1:],
        )
    elif not device.blank:
        yield obstacle(
            f"it may contain data{name}: it has no known signature, but its first or last MiB isn't zero",
            erase[0].upper() + erase[1:],
        )
    elif device.bytes < needed:
        yield obstacle(
            f"it is too small{name}: {device.bytes // 1024**2} MiB, and {-(-needed // 1024**2)} MiB are needed",
            "Choose a larger device, or a smaller `size`.",
        )
