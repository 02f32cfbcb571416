"""The first content of a replicated volume, and changes of DRBD's configuration.

DRBD connects the two blank sides. One side gets the file system and the service's first data. An interrupted
initialisation starts again from the beginning, as long as no side has the tag `quorate.initialised`. The tags are set
last, and the cluster gets no configuration that uses the volume before that.
"""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.errors import HostError
from quorate.hosts import CommandTimedOut, Host, Hosts
from quorate.hosts.facts import DrbdState, Request
from quorate.hosts.waiting import Patience
from quorate.node.inspection import disks as inspect_disks
from quorate.progress import Say
from quorate.services.parts import Volume
from quorate.steps import marks
from quorate.steps.host.files import DRBD_FOLDER
from quorate.steps.step import ClusterStep, Phase, View
from quorate.steps.storage import volumes
from quorate.steps.storage.devices import GROUP
from quorate.steps.storage.volumes import INITIALISED, must_be_blank, run_locked

CONNECT_TIMEOUT = 60.0
START_TIMEOUT = 180.0
SYNC_TIMEOUT = 4 * 3600.0
INITIALISE_TIMEOUT = 600.0

GROUP_FILESYSTEM = "32m"
"""The size of the file system in a volume group, whose remaining space belongs to the service."""

MAKE_FILESYSTEM = {
    # Without discarding: DRBD passes a discard on to both disks, which may then return different data for blocks that
    # were never written. `drbdadm verify` would report these as differences.
    "ext4": ("mkfs.ext4", "-q", "-F", "-E", "nodiscard"),
    "xfs": ("mkfs.xfs", "-q", "-f", "-K"),
}


@dataclass(frozen=True)
class Initialise(ClusterStep):
    """Connects both sides, and creates the file system and the service's first data."""

    volume: Volume
    phase: ClassVar[Phase] = Phase.REPLICATION

    @property
    def title(self) -> str:
        return f"initialise volume {self.volume.name}"

    def requests(self) -> Mapping[str, Request]:
        """LVM on both sides."""
        return {host: volumes.volume_request(self.volume, host) for host in self.volume.hosts}

    def differs(self, view: View) -> str | None:
        """Due if no side is initialised."""
        return None if volumes.is_initialised(self.volume, view) else "it has no data yet"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Does all of this, after any interrupted attempt."""
        volume = self.volume
        first, second = [await hosts.host(name) for name in volume.hosts]
        both = (first, second)
        for host in both:
            await must_be_blank(host, volume)
            await release(host, volume)
        await asyncio.gather(*(run_locked(host, "drbdadm", "adjust", volume.name) for host in both))
        side = await connected(first, volume)
        if "UpToDate" not in (side.disk, side.peer_disk):
            say("both sides contain only zeros, so they need no first synchronisation")
            await run_locked(first, "drbdadm", "new-current-uuid", "--clear-bitmap", f"{volume.name}/0")
        await up_to_date(first, volume, say)

        await run_locked(first, "drbdadm", "primary", volume.name)
        if volume.group:
            say(f"{first.name}: volume group {volume.group} on {volume.device}")
            await create_group(first, volume)
        device = volume.filesystem_device
        say(f"{first.name}: {volume.filesystem} on {device}")
        await run_locked(first, *MAKE_FILESYSTEM[volume.filesystem], device, timeout=INITIALISE_TIMEOUT)
        for host in both:
            await host.run("mkdir", "-p", "--", volume.mountpoint)
        await run_locked(first, "mount", "-t", volume.filesystem, device, volume.mountpoint)
        await run_locked(first, "chown", "--", volume.owner, volume.mountpoint)
        for command in volume.initialise:
            say(f"{first.name}: {command[0]}")
            await run_locked(first, *command, timeout=INITIALISE_TIMEOUT)
        await release(first, volume)  # umount flushes
        await up_to_date(first, volume, say)
        for host in both:
            await run_locked(host, "lvchange", "--addtag", INITIALISED, f"{GROUP}/{volume.name}")
        for host in both:
            await run_locked(host, "drbdadm", "down", volume.name)


@dataclass(frozen=True)
class Adjust:
    """Makes a running DRBD read its changed configuration, and reconnects a volume that has disconnected from its peer.

    DRBD disconnects for good when two primaries have met. To reconnect is safe. If one side has all data of the other,
    DRBD updates the other. If each side has data that the other lacks, DRBD disconnects again, because its
    configuration never discards data. `quorate status` shows that split brain.
    """

    host: str
    volumes: tuple[Volume, ...]
    phase: ClassVar[Phase] = Phase.REPLICATION
    title: ClassVar[str] = "adjust DRBD to its configuration"

    def requests(self) -> Mapping[str, Request]:
        """Marks of changed files and new disks. The state of DRBD is always known."""
        return {self.host: marks.REQUEST}

    def differs(self, view: View) -> str | None:
        """A changed file, a new disk that isn't attached, or a lost connection."""
        state = view[self.host]
        if marks.unread_files("drbd") in state.pending:
            return f"a file in {DRBD_FOLDER} has changed"
        sides = {each.name: side for each in self.volumes if (side := state.drbd.get(each.minor))}
        diskless = [name for name, side in sides.items() if side.disk == "Diskless"]
        if new := [name for name in diskless if marks.new_disk(name) in state.pending]:
            return f"not attached: the new disk of {', '.join(new)}"
        disconnected = [name for name, side in sides.items() if side.connection == "StandAlone"]
        return f"disconnected from the peer: {', '.join(disconnected)}" if disconnected else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Adjusts every active device. The others read their files when they start."""
        host = await hosts.host(self.host)
        for volume in self.volumes:
            if volume.minor in view[self.host].drbd:
                await run_locked(host, "drbdadm", "adjust", volume.name)
        await marks.remove(host, marks.unread_files("drbd"))


@dataclass(frozen=True)
class Synchronise(ClusterStep):
    """Waits until a new disk has all data. It is the last step, because that may take hours."""

    volume: Volume
    phase: ClassVar[Phase] = Phase.SYNCHRONISATION

    @property
    def title(self) -> str:
        return f"wait until both copies of {self.volume.name} are current"

    def requests(self) -> Mapping[str, Request]:
        """The mark of a new disk."""
        return dict.fromkeys(self.volume.hosts, marks.REQUEST)

    def _marked(self, view: View) -> list[str]:
        return [host for host in self.volume.hosts if marks.unsynchronised(self.volume.name) in view[host].pending]

    def differs(self, view: View) -> str | None:
        """Due if a host has the mark."""
        marked = self._marked(view)
        return f"{' and '.join(marked)} has a new disk" if marked else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Waits, and removes the mark."""
        for name in self._marked(view):
            host = await hosts.host(name)
            if not await reaches(host, self.volume, lambda side: side is not None, START_TIMEOUT):
                raise HostError(
                    f"DRBD hasn't started the new disk of {self.volume.name}",
                    where=name,
                    todo="`quorate status` shows the reason. Solve it, then run `quorate apply` again.",
                )
            await up_to_date(host, self.volume, say)
            await marks.remove(host, marks.unsynchronised(self.volume.name))


async def create_group(host: Host, volume: Volume) -> None:
    """Creates the volume group on the device, and in it the logical volume for the file system."""
    await run_locked(host, "wipefs", "--all", "--force", volume.device)  # an interrupted attempt
    # Only Pacemaker activates it.
    await run_locked(host, "vgcreate", "--setautoactivation", "n", volume.group, volume.device)
    created = ("--wipesignatures", "n", "--size", GROUP_FILESYSTEM, "--name", volume.name, volume.group)
    await run_locked(host, "lvcreate", *created)


async def release(host: Host, volume: Volume) -> None:
    """Unmounts a volume and makes it secondary, in case an earlier attempt has left it mounted or primary."""
    source = f"--source={volume.filesystem_device}"
    mounted = await host.run("findmnt", "--noheadings", "--output=TARGET", source, check=False)
    for target in mounted.stdout.splitlines():
        await run_locked(host, "umount", "--", target.strip())
    if volume.group:
        # `vgchange` fails if an interrupted attempt has left an incomplete group. The device mapper doubles hyphens.
        active = ("-name", f"{volume.group.replace('-', '--')}-[!-]*", "-exec", "dmsetup", "remove", "{}", "+")
        await run_locked(host, "find", "/dev/mapper", *active)
    side = await replica(host, volume)
    if side and side.role == "Primary":
        await run_locked(host, "drbdadm", "secondary", volume.name)


async def replica(host: Host, volume: Volume) -> DrbdState | None:
    """DRBD's current state of a volume on a host; None if it isn't active there."""
    text = (await host.run("cat", "/proc/drbd", check=False)).stdout
    found = inspect_disks.drbd(text)["devices"].get(str(volume.minor))
    return DrbdState(**found) if found else None


async def reaches(host: Host, volume: Volume, condition: Callable[[DrbdState | None], bool], timeout: float) -> bool:
    """Waits until DRBD's state on a host meets a condition. False: it doesn't within `timeout` seconds."""
    async for _ in Patience(timeout, 0.3):
        if condition(await replica(host, volume)):
            return True
    return False


async def connected(host: Host, volume: Volume) -> DrbdState:
    """Waits until both sides are connected."""
    try:
        await host.run("drbdadm", "wait-connect", volume.name, timeout=CONNECT_TIMEOUT)
    except CommandTimedOut:
        peer = next(name for name in volume.hosts if name != host.name)
        raise HostError(
            f"volume {volume.name} can't connect to DRBD on {peer}: no answer within {CONNECT_TIMEOUT:g} s",
            where=host.name,
            todo=f"Check that the replication network between {host.name} and {peer} allows TCP port {volume.port}.",
        ) from None
    side = await replica(host, volume)
    if side is None or side.connection in ("StandAlone", "WFConnection"):
        state = side.connection if side else "Unconfigured"
        raise HostError(
            f"volume {volume.name} doesn't connect to its peer ({state})",
            where=host.name,
            todo="`journalctl -k` on this host shows DRBD's reason.",
        )
    return side


async def up_to_date(host: Host, volume: Volume, say: Say) -> None:
    """Waits until both sides are equal. After an interruption, DRBD may have to copy data first."""
    shown = -10.0
    async for _ in Patience(SYNC_TIMEOUT, 0.3):
        side = await replica(host, volume)
        if side and side.disk == side.peer_disk == "UpToDate":
            return
        if side is None or side.connection in ("StandAlone", "WFConnection"):
            side = await connected(host, volume)
        if side.percent is not None and side.percent >= shown + 10:
            shown = side.percent
            say(f"{volume.name}: {side.percent:.0f} % synchronised")
    raise HostError(f"volume {volume.name} is still not in sync", where=host.name)
