"""Moves a replica of a volume to another host.

DRBD 8.4 has exactly one peer, so the new host can't be synchronised beside the old one. The order keeps the outage to
one switch-over, and the time with one current copy to that of the synchronisation:

1. The new host gets packages, files, a logical volume and DRBD metadata. Nothing else changes.
2. If the volume is active on the host that leaves, it switches over to the one that stays (`Prepare`).
3. The cluster's configuration bans the volume from the old host (`Configure`). Pacemaker stops it there. From here on a
   promotion of the old copy is impossible.
4. The staying host replaces its peer, and DRBD copies the data while clients write (`ReplacePeer`).

The DRBD file of the staying host is written in the last step, not with the other files. The fence-peer
handler gets the peer's name from this file. With a wrong name it would judge a host that isn't the peer, and could
permit a second primary.

The old copy keeps its data, as a last resort if the staying host is lost before the synchronisation ends. Two things
prevent that it is ever taken for current. The staying host gets a new generation identifier: otherwise both copies may
have the same one, if neither was primary when they separated, and DRBD would connect them later without copying
anything. And the old copy gets the tag `quorate.replaced`: on a return, the host gets new metadata and all data.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar

from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Host, Hosts
from quorate.hosts.facts import Request
from quorate.hosts.idle import wait_until_idle
from quorate.progress import Say
from quorate.services.blocks.replicated_filesystem import clone_id
from quorate.services.parts import Volume
from quorate.steps import marks
from quorate.steps.host.files import DRBD_FOLDER, WriteFile
from quorate.steps.host.files import write as write_file
from quorate.steps.obstacle import Obstacle
from quorate.steps.step import ClusterStep, Phase, View
from quorate.steps.storage import replication, volumes
from quorate.steps.storage.devices import GROUP
from quorate.steps.storage.replication import Synchronise

BUSY_RATE = 40 * 1024**2
"""DRBD's rate on a volume in use, in bytes per second (`c-min-rate`)."""
SWITCH_TIMEOUT = 300.0
MOVE_LIFETIME = "PT10M"
"""The lifetime of the constraint for a switch-over, in ISO 8601, in case `apply` is interrupted."""
TIMEOUT, STOP_TIMEOUT = 60.0, 180.0


@dataclass(frozen=True)
class Move:
    """A replica that moves from one host to another."""

    staying: str
    leaving: str
    joining: str


def move(volume: Volume, view: View) -> Move | None:
    """The move that is due: a host with data whose DRBD has another peer than the design."""
    for staying, joining in (volume.hosts, volume.hosts[::-1]):
        pair = view[staying].drbd_hosts.get(volume.name, frozenset())
        if staying in pair and joining not in pair and volumes.has_data(volume, staying, view):
            return Move(staying, next(iter(pair - {staying})), joining)
    return None


def is_active_on(volume: Volume, host: str, view: View) -> bool:
    """The volume is primary on a host. Of a host that left the cluster file, its peer knows that."""
    if host in view:
        side = view[host].drbd.get(volume.minor)
        return side is not None and side.role == "Primary"
    sides = (view[peer].drbd.get(volume.minor) for peer in volume.hosts)
    return any(side is not None and side.peer_role == "Primary" for side in sides)


@dataclass(frozen=True)
class WriteResource(WriteFile):
    """DRBD's file of a volume. `ReplacePeer` writes it if the peer changes."""

    volume: Volume = field(kw_only=True)

    def differs(self, view: View) -> str | None:
        """The difference, unless the peer changes."""
        moving = move(self.volume, view)
        return None if moving and moving.staying == self.host else super().differs(view)


def write(step: WriteFile, all_volumes: Sequence[Volume]) -> WriteFile:
    """The step for a file; for DRBD's file of a volume a `WriteResource`."""
    for volume in all_volumes:
        if step.path == f"{DRBD_FOLDER}{volume.name}.res":
            return WriteResource(**vars(step), volume=volume)
    return step


@dataclass(frozen=True)
class Prepare(ClusterStep):
    """Ensures that the host that keeps its replica has a current copy and is active, before the other replica stops."""

    volume: Volume
    nodes: tuple[str, ...]
    phase: ClassVar[Phase] = Phase.CONFIGURATION

    @property
    def title(self) -> str:
        return f"prepare the move of a replica of {self.volume.name}"

    def requests(self) -> Mapping[str, Request]:
        """LVM on all nodes, as any may have the data. The state of DRBD is always known."""
        return dict.fromkeys(self.nodes, Request(volume_group=GROUP))

    def differs(self, view: View) -> str | None:
        """Due with every move."""
        moving = move(self.volume, view)
        if moving is None:
            return None
        return self.outage(view) or f"{moving.staying} keeps its replica, which must be current"

    def outage(self, view: View) -> str | None:
        """The effect on clients, as a clause; None if the active node keeps its replica."""
        moving, name = move(self.volume, view), self.volume.name
        if moving is None or not is_active_on(self.volume, moving.leaving, view):
            return None
        return (
            f"{name} is active on {moving.leaving}, which loses its replica, so it switches over to {moving.staying}; "
            f"{name} is unreachable for the time of one switch-over"
        )

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Checks the copy. Moves the promoted role, and waits until everything that depends on it runs again."""
        moving, volume = move(self.volume, view), self.volume
        assert moving
        host = await hosts.host(moving.staying)
        await current(host, volume)
        if not is_active_on(volume, moving.leaving, view):
            return
        resource = ("--resource", clone_id(volume.name))
        preference = ("--move", "--promoted", "--node", moving.staying, "--lifetime", MOVE_LIFETIME)
        await host.run("crm_resource", *resource, *preference)
        try:
            await wait_until_idle(host, SWITCH_TIMEOUT)
        finally:
            await host.run("crm_resource", *resource, "--clear")
        side = await replication.replica(host, volume)
        if side is None or side.role != "Primary":
            raise Refused(
                f"{volume.name} didn't switch over to this host, so {moving.leaving} keeps its replica",
                where=moving.staying,
                todo="`quorate status` shows the reason. Solve it, then run `quorate apply` again.",
            )


@dataclass(frozen=True)
class ReplacePeer(ClusterStep):
    """Gives the host that keeps its replica the new peer. DRBD then copies the data."""

    volume: Volume
    files: Mapping[str, WriteFile]
    """DRBD's file of the volume, by host."""
    phase: ClassVar[Phase] = Phase.CONFIGURATION

    @property
    def title(self) -> str:
        return f"move a replica of {self.volume.name}"

    def requests(self) -> Mapping[str, Request]:
        """Those of `Prepare`."""
        return {}

    def differs(self, view: View) -> str | None:
        """The hosts, and the time with one current copy."""
        moving = move(self.volume, view)
        if moving is None:
            return None
        size, seconds = self.volume.size / 1024**3, self.volume.size / BUSY_RATE
        duration = f"{seconds:.0f} s" if seconds < 120 else f"{seconds / 60:.0f} min"
        return (
            f"from {moving.leaving} to {moving.joining}; until all {size:.1f} GiB are copied, {moving.staying} has the "
            f"only current copy: {duration} at {BUSY_RATE // 1024**2} MiB/s"
        )

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Replaces the peer after Pacemaker has stopped the old one."""
        moving, volume = move(self.volume, view), self.volume
        assert moving
        host = await hosts.host(moving.staying)
        old = await hosts.host(moving.leaving) if moving.leaving in view else None
        await stopped(host, old, volume, moving)
        await current(host, volume)
        if old and volumes.logical(volume, moving.leaving, view):
            await volumes.run_locked(old, "lvchange", "--addtag", volumes.REPLACED, f"{GROUP}/{volume.name}")
        await volumes.run_locked(host, "drbdadm", "disconnect", volume.name)
        await volumes.run_locked(host, "drbdadm", "new-current-uuid", f"{volume.name}/0")
        await self.files[moving.staying].do(hosts, view, say)
        await volumes.run_locked(host, "drbdadm", "adjust", volume.name)
        await marks.remove(host, marks.unread_files("drbd"))
        await replication.connected(host, volume)
        say(f"{moving.staying} copies {volume.name} to {moving.joining}. {moving.leaving} keeps its old copy, unused")


async def current(host: Host, volume: Volume) -> None:
    """Waits until the host has a current copy: after a start of the cluster, DRBD needs a moment.

    Raises:
        Refused: it has none.
    """
    if await replication.reaches(host, volume, lambda side: side is not None and side.disk == "UpToDate", TIMEOUT):
        return
    side = await replication.replica(host, volume)
    raise Refused(
        f"the copy of {volume.name} on this host isn't current ({side.disk if side else 'DRBD is down'}), so the other "
        "replica can't be moved",
        where=host.name,
        todo="`quorate status` shows both copies. Run `quorate apply` again when this one is UpToDate.",
    )


async def stopped(host: Host, old: Host | None, volume: Volume, moving: Move) -> None:
    """Waits until DRBD is down on the old host, and its peer knows that. Raises HostError."""
    if (old is None or await replication.reaches(old, volume, lambda side: side is None, STOP_TIMEOUT)) and (
        await replication.reaches(host, volume, lambda side: not side or side.peer_role == "Unknown", STOP_TIMEOUT)
    ):
        return
    raise HostError(
        f"{volume.name} still runs on {moving.leaving}, so its replica can't be moved",
        where=moving.leaving,
        todo="`quorate status` shows the reason. Stop it there, then run `quorate apply` again.",
    )


def after_configuration(
    design: Design, secret: Callable[[str], bytes]
) -> Iterator[ReplacePeer | replication.Synchronise]:
    """The steps after Pacemaker's configuration has changed."""
    for volume in design.volumes:
        path = f"{DRBD_FOLDER}{volume.name}.res"
        found = {host: [file for file in design.hosts[host].files if file.path == path] for host in volume.hosts}
        yield ReplacePeer(volume, {host: write_file(host, file, secret) for host, [file] in found.items()})
        yield Synchronise(volume)


def outages(all_volumes: Sequence[Volume], view: View) -> Iterator[str]:
    """The outages that moves will cause, each a sentence."""
    for volume in all_volumes:
        if outage := Prepare(volume, ()).outage(view):
            yield f"{outage}."


def obstacles(all_volumes: Sequence[Volume], view: View) -> Iterator[Obstacle]:
    """Volumes whose data is on none of their hosts."""
    for volume in all_volumes:
        elsewhere = [host for host in view if host not in volume.hosts and volumes.has_data(volume, host, view)]
        if elsewhere and not volumes.is_initialised(volume, view):
            yield Obstacle(
                elsewhere[0],
                f"the data of volume {volume.name} is on {' and '.join(elsewhere)}, and `on` in the cluster file names "
                f"{' and '.join(volume.hosts)}",
                "Replicas move one at a time. Keep one of the hosts that have the data, run `quorate apply`, and then "
                "replace the other one.",
            )
