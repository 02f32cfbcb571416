"""The disk of a replicated volume on one host: volume group, logical volume, zeros and DRBD metadata.

LVM tags record the progress. LVM commits them to disk with its own metadata, so a tag proves that its step is complete.

    quorate.volume        Quorate has created the logical volume (set in the same commit)
    quorate.zeroed        every byte was overwritten with zeros, and flushed
    quorate.metadata      the DRBD metadata was created
    quorate.initialised   it contains the service's data, or receives it from the peer; never initialise it again
    quorate.replaced      another host has replaced this copy (`moving`). Its data stays, and its DRBD metadata is never
                          used again

Both sides are zeroed before DRBD creates its metadata. So they are identical, need no first synchronisation, and
`drbdadm verify` finds no difference from the first day. If the peer is initialised already, as after the replacement of
a disk, the new side isn't zeroed: DRBD overwrites all of it.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.errors import Refused
from quorate.hosts import Host, Hosts, Result, pacemaker
from quorate.hosts.facts import HostState, LogicalVolume, Request
from quorate.progress import Say
from quorate.services.parts import Volume
from quorate.steps import locks, marks
from quorate.steps.obstacle import Obstacle
from quorate.steps.step import Phase, View
from quorate.steps.storage import devices
from quorate.steps.storage.devices import GROUP

OURS = "quorate.volume"
ZEROED = "quorate.zeroed"
METADATA = "quorate.metadata"
INITIALISED = "quorate.initialised"
REPLACED = "quorate.replaced"

ZEROING_RATE = 20 * 1024**2  # bytes per second, for the slowest disks


def backing_size(volume: Volume) -> int:
    """The size of the logical volume in bytes, in whole extents: the data, and DRBD's internal metadata of one bit per
    4 KiB.
    """
    needed = volume.size + volume.size // 32768 + devices.HEADER
    return -(-needed // devices.EXTENT) * devices.EXTENT


def logical(volume: Volume, host: str, view: View) -> LogicalVolume | None:
    """The logical volume on a host, if it exists."""
    lvm = view[host].lvm
    group = lvm.groups.get(GROUP) if lvm else None
    return group.volumes.get(volume.name) if group else None


def tags(volume: Volume, host: str, view: View) -> frozenset[str]:
    """The progress on a host."""
    found = logical(volume, host, view)
    return found.tags if found else frozenset()


def has_data(volume: Volume, host: str, view: View) -> bool:
    """A host has the volume's data, or receives it from the peer. An old copy that was replaced doesn't count."""
    found = tags(volume, host, view)
    return INITIALISED in found and REPLACED not in found


def is_initialised(volume: Volume, view: View) -> bool:
    """Either side contains data."""
    return any(has_data(volume, host, view) for host in volume.hosts)


def volume_request(volume: Volume, host: str) -> Request:
    """The facts that all steps of a volume need about a host."""
    return Request(devices=frozenset({volume.backing[host]}), modules=frozenset({"drbd"}), volume_group=GROUP)


async def run_locked(host: Host, *argv: str, timeout: float = 120) -> Result:
    """Runs a command on a volume. It waits for any that an interrupted `apply` has left running."""
    return await locks.run_locked(host, "volumes", *argv, timeout=timeout)


async def must_be_blank(host: Host, volume: Volume) -> None:
    """Checks again, directly before something is overwritten, that the volume has no data, or only an old copy."""
    found = await host.run("lvs", "--noheadings", "--options", "lv_tags", f"{GROUP}/{volume.name}")
    current = found.stdout.strip().split(",")
    if INITIALISED in current and REPLACED not in current:
        raise Refused(f"volume {volume.name} contains data now, so it isn't initialised again", where=host.name)


@dataclass(frozen=True)
class CreateGroup:
    """Creates the volume group on the data device."""

    cluster: str
    host: str
    device: str
    phase: ClassVar[Phase] = Phase.VOLUMES

    @property
    def title(self) -> str:
        return f"create volume group {GROUP} on {self.device}"

    def requests(self) -> Mapping[str, Request]:
        """The device and LVM."""
        return {self.host: Request(devices=frozenset({self.device}), volume_group=GROUP)}

    def differs(self, view: View) -> str | None:
        """Due if the group is missing."""
        lvm = view[self.host].lvm
        return None if lvm and GROUP in lvm.groups else "missing"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Creates the group. `pvcreate` would ask before it wipes a signature. It gets no answer, so it never wipes
        one.
        """
        host, device = await hosts.host(self.host), view[self.host].devices[self.device]
        if device is None or not devices.is_ours(device, self.cluster, self.host):
            uuid = devices.physical_uuid(self.cluster, self.host)
            await run_locked(host, "pvcreate", "--norestorefile", "--uuid", uuid, self.device)
        # If a disk was pulled out while the host ran, the kernel keeps its volumes and thereby the name of the group,
        # although LVM doesn't know them any more. A volume in use can't be removed.
        remove = ("-exec", "dmsetup", "remove", "{}", "+")
        await run_locked(host, "find", "/dev/mapper", "-name", f"{GROUP}-[!-]*", *remove)
        await run_locked(host, "vgcreate", "--addtag", devices.group_tag(self.cluster), GROUP, self.device)


@dataclass(frozen=True)
class _OnOneSide:
    """A step for a volume on one of its hosts."""

    host: str
    volume: Volume
    phase: ClassVar[Phase] = Phase.VOLUMES

    def requests(self) -> Mapping[str, Request]:
        """LVM on both sides."""
        return {host: volume_request(self.volume, host) for host in self.volume.hosts}


class CreateVolume(_OnOneSide):
    """Creates the logical volume, or activates it."""

    @property
    def title(self) -> str:
        return f"create logical volume {GROUP}/{self.volume.name}"

    def requests(self) -> Mapping[str, Request]:
        """LVM."""
        return {self.host: volume_request(self.volume, self.host)}

    def differs(self, view: View) -> str | None:
        """Due if the volume is missing or inactive."""
        found = logical(self.volume, self.host, view)
        if found is None:
            return "missing"
        return None if found.active else "inactive"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Creates the volume and its tag in one commit, or activates the volume."""
        host = await hosts.host(self.host)
        if logical(self.volume, self.host, view):
            await run_locked(host, "lvchange", "--activate", "y", f"{GROUP}/{self.volume.name}")
            return
        size, name = f"{backing_size(self.volume)}b", self.volume.name
        unchanged = ("--wipesignatures", "n", "--zero", "n")  # the next step zeroes all of it
        await run_locked(host, "lvcreate", *unchanged, "--addtag", OURS, "--size", size, "--name", name, GROUP)


class Zero(_OnOneSide):
    """Overwrites a logical volume with zeros, if neither side contains data."""

    @property
    def title(self) -> str:
        return f"fill {GROUP}/{self.volume.name} with zeros"

    def differs(self, view: View) -> str | None:
        """Due if it was never completed, and no side is initialised."""
        if is_initialised(self.volume, view) or ZEROED in tags(self.volume, self.host, view):
            return None
        return "the disk may contain old data"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Writes zeros, flushes them, and then sets the tag."""
        host, path = await hosts.host(self.host), self.volume.logical_volume
        await must_be_blank(host, self.volume)
        await run_locked(host, "blkdiscard", "--zeroout", path, timeout=120 + backing_size(self.volume) / ZEROING_RATE)
        await run_locked(host, "sync", path, timeout=300)
        await run_locked(host, "lvchange", "--addtag", ZEROED, f"{GROUP}/{self.volume.name}")


class CreateMetadata(_OnOneSide):
    """Creates the DRBD metadata on one side."""

    @property
    def title(self) -> str:
        return f"create DRBD metadata of {self.volume.name}"

    def differs(self, view: View) -> str | None:
        """Due if this side isn't initialised, and its metadata is missing or its peer contains data."""
        own = tags(self.volume, self.host, view)
        if has_data(self.volume, self.host, view):
            return None
        if is_initialised(self.volume, view):
            return f"its peer contains data, and this side has {'an old copy' if REPLACED in own else 'none yet'}"
        return None if {ZEROED, METADATA} <= own else "missing"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Creates the metadata. With an initialised peer, this side becomes its replica, and DRBD copies the data."""
        host = await hosts.host(self.host)
        await must_be_blank(host, self.volume)
        joins, own = is_initialised(self.volume, view), tags(self.volume, self.host, view)
        if REPLACED in own or not (joins and METADATA in own):
            await run_locked(host, "drbdadm", "create-md", "--force", self.volume.name)
        joined: tuple[str, ...] = ()
        if joins:
            await marks.make(host, marks.new_disk(self.volume.name), marks.unsynchronised(self.volume.name))
            joined = ("--addtag", INITIALISED, "--deltag", REPLACED)
        await run_locked(host, "lvchange", "--addtag", METADATA, *joined, f"{GROUP}/{self.volume.name}")


def obstacles(cluster: str, volumes: tuple[Volume, ...], view: View) -> Iterator[Obstacle]:
    """Reasons not to touch the devices of the volumes."""
    for host in sorted({host for volume in volumes for host in volume.hosts}):
        if view[host].python:  # otherwise it isn't inspected yet
            yield from host_obstacles(cluster, volumes, view[host])
    for volume in volumes:
        yield from _volume_obstacles(volume, view)


def host_obstacles(cluster: str, volumes: tuple[Volume, ...], state: HostState) -> Iterator[Obstacle]:
    """Those of the reasons that one host shows: its devices and its kernel."""
    needed: dict[str, int] = {}
    for volume in volumes:
        if state.host in volume.hosts:
            device = volume.backing[state.host]
            needed[device] = needed.get(device, devices.EXTENT) + backing_size(volume) + devices.EXTENT
    for device, size in needed.items():
        yield from devices.obstacles(cluster, device, size, state)
    if not needed:
        return
    if not state.modules.get("drbd", True):
        yield Obstacle(
            state.host,
            "its kernel has no DRBD module",
            "Boot Debian's standard kernel (linux-image-amd64). The cloud kernel has no DRBD.",
        )
    elif state.drbd_version and not state.drbd_version.startswith("8.4"):
        yield Obstacle(
            state.host,
            f"DRBD {state.drbd_version} is loaded, but Quorate needs 8.4, the version in Debian's kernel",
            "Remove the other module (package drbd-dkms) and reboot.",
        )


def notices(volumes: tuple[Volume, ...], view: View) -> Iterator[str]:
    """Volumes that are larger than in the cluster file, each a sentence."""
    for volume in volumes:
        needed = backing_size(volume)
        larger = {host: found.bytes for host in volume.hosts if (found := logical(volume, host, view))}
        if larger and (actual := min(larger.values())) > needed:
            yield (
                f"Volume {volume.name} has {actual // 1024**2} MiB on {' and '.join(larger)}, and the cluster file "
                f"needs {needed // 1024**2} MiB. It keeps its size, because Quorate never shrinks a volume. Restore "
                "the old `size` in the cluster file."
            )


def _volume_obstacles(volume: Volume, view: View) -> Iterator[Obstacle]:
    for host in volume.hosts:
        found = logical(volume, host, view)
        if found and REPLACED in found.tags and not is_initialised(volume, view):
            yield Obstacle(
                host,
                f"logical volume {GROUP}/{volume.name} is an old copy that another host has replaced, and no host in "
                "`on` has a current one",
                f"If nothing on it is needed, run on this host: lvremove {GROUP}/{volume.name}",
            )
        if found and OURS not in found.tags:
            yield Obstacle(
                host,
                f"logical volume {GROUP}/{volume.name} wasn't created by Quorate: it lacks the tag {OURS}",
                f"If nothing on it is needed, run on this host: lvremove {GROUP}/{volume.name}",
            )
        elif found and found.bytes < backing_size(volume):
            yield Obstacle(
                host,
                f"logical volume {GROUP}/{volume.name} has {found.bytes} bytes, but the cluster file needs "
                f"{backing_size(volume)}",
                "`apply` doesn't resize volumes. Use lvextend and `drbdadm resize`, or restore the old `size`.",
            )
    known = {host: pacemaker.managed_drbd_resources(view[host]) for host in volume.hosts if view[host].lvm}
    managed = [host for host, names in known.items() if volume.name in names]
    if managed and not is_initialised(volume, view):
        yield Obstacle(
            managed[0],
            f"the cluster manages volume {volume.name}, but neither host has an initialised disk for it",
            "If both disks were replaced, put one back. To start without data, remove the volume from Pacemaker first.",
        )
