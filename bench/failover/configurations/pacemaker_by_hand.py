"""What clusters of Pacemaker, DRBD and `ocf:heartbeat:mysql` that are configured by hand have in common.

The steps are those of an operator: write the files, start the cluster, create the volume and the database on it, and
load the resources with crmsh. DRBD's first synchronisation is skipped, as both disks are new.

The resources have these names: `p_drbd`, `p_fs`, `p_ip`, `p_mysql`.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass

from bench.failover.configuration import STANDBY
from bench.shared import state
from bench.shared.cluster_files import render
from bench.shared.place import Place
from bench.shared.waiting import clear_failures, reach, require

from quorate import live
from quorate.drill.audit.phases import Signs, completed
from quorate.drill.faults import Fault
from quorate.errors import HostError
from quorate.hosts import NewFile
from quorate.progress import Progress, Say
from quorate.site import Site

VOLUME = "mysql"
DATA = "/var/lib/mysql"
LOGS = "/var/log/mysql"
SERVER = "p_mysql"
SERVER_OPTIONS = "--skip-name-resolve"
"""The lab has no name server. On a real site it answers, and a look-up doesn't delay a new connection."""
START_LIMIT = 300.0
"""Seconds for each step that has to wait for the cluster."""


@dataclass(frozen=True)
class PacemakerByHand:
    """Implements `Configuration`."""

    title: str
    totem: tuple[str, ...]
    """The options in the section `totem` of corosync.conf."""
    resources: Callable[[Site], str]
    """Returns the resources in crmsh's language."""
    fence_devices: tuple[str, ...] = ()
    counterpart: str = "quorate-drbd"
    cluster_file: str = "database.yaml"
    packages: tuple[str, ...] = ("crmsh",)
    server: str = SERVER
    planned: Fault = STANDBY

    def set_up(self, site: Site, progress: Progress) -> None:
        """Configures the nodes, starts the cluster, and waits until nothing is missing."""

        async def set_up() -> None:
            async with site.hosts() as hosts:
                place = Place(site, hosts)
                await self.configure(place, progress)
                with progress.phase("Wait until nothing is missing") as say:
                    await require(lambda: self.missing(place), START_LIMIT, say)
                    await self.tidy(place)

        asyncio.run(set_up())

    async def configure(self, place: Place, progress: Progress) -> None:
        """Configures the nodes and starts the cluster. Pacemaker then starts the resources. Raises HostError."""
        site, nodes = place.site, tuple(place.site.cluster.nodes)
        with progress.phase("Files"):
            await asyncio.gather(*(place.put(node, *self._files(site)) for node in nodes))
            await place.run(nodes, "install", "--directory", "--owner=mysql", LOGS)
        with progress.phase("Starting the cluster"):
            await place.start(nodes, "corosync.service", "pacemaker.service")
        with progress.phase("DRBD and an empty database") as say:
            await _create_volume(place, say)
        with progress.phase("Wait until all nodes are online") as say:
            await reach(lambda: _absent(place), START_LIMIT, say)
        with progress.phase("Resources"):
            first = await place.hosts.host(nodes[0])
            # Forced: crmsh asks on a terminal if it has doubts, and there is none.
            command = ("crm", "--force", "configure", "load", "update", "-")
            await first.run(*command, input=self.resources(site), timeout=300)

    def _files(self, site: Site) -> tuple[NewFile, ...]:
        return (
            NewFile("/etc/corosync/corosync.conf", render("corosync.conf", site, self.totem).encode()),
            NewFile("/etc/corosync/authkey", site.secret("corosync-authkey"), mode=0o400),
            NewFile(f"/etc/drbd.d/{VOLUME}.res", render("mysql.res", site).encode()),
        )

    def signs(self, site: Site) -> Signs:
        """The messages in the journals that end each phase of a failover."""
        return {
            "promoted": completed("promote", "p_drbd"),
            "mounted": completed("start", "p_fs"),
            "address": completed("start", "p_ip"),
            "database answers": completed("start", SERVER),
        }

    async def active(self, place: Place) -> str:
        """The node on which Pacemaker runs MariaDB. Raises HostError if there is none."""
        for node in (await live.read(place.hosts, place.site.design)).started(SERVER):
            return node
        raise HostError("MariaDB is started on no node")

    async def missing(self, place: Place) -> list[str]:
        """Nodes that aren't members, resources that don't run, and sides of DRBD that aren't in sync."""
        seen = await live.read(place.hosts, place.site.design)
        expected = ("p_fs", "p_ip", SERVER, *self.fence_devices)
        return [
            *state.absent(seen),
            *state.unsteady(seen),
            *(f"{name} isn't started" for name in expected if not seen.started(name)),
            *state.unsynchronised(seen),  # the volume of the cluster file also has minor 0
        ]

    async def tidy(self, place: Place) -> None:
        """Clears failed actions and failure counts. Otherwise a resource could be banned after its third failure."""
        await clear_failures(place, lambda: self.missing(place))


async def _create_volume(place: Place, say: Say) -> None:
    """Creates DRBD's metadata, a file system, and a database on it. Pacemaker's agents start DRBD afterwards."""
    volume = place.site.design.volumes[0]
    await place.run(volume.hosts, "modprobe", "drbd")
    await place.run(volume.hosts, "drbdadm", "create-md", "--force", VOLUME)
    await place.run(volume.hosts, "drbdadm", "up", VOLUME)
    first = volume.hosts[:1]
    await reach(lambda: _unconnected(place), START_LIMIT, say)
    await place.run(first, "drbdadm", "new-current-uuid", "--clear-bitmap", f"{VOLUME}/0")
    await place.run(first, "drbdadm", "primary", VOLUME)
    await place.run(first, "mkfs.ext4", "-q", volume.device)
    await place.run(first, "mount", volume.device, DATA)
    await place.run(first, "chown", "mysql:mysql", DATA)
    for command in volume.initialise:
        await place.run(first, *command, timeout=180)
    await place.run(first, "umount", DATA)
    await place.run(first, "drbdadm", "secondary", VOLUME)
    await place.run(volume.hosts, "drbdadm", "down", VOLUME)


async def _unconnected(place: Place) -> list[str]:
    sides = (await live.read(place.hosts, place.site.design)).replicas["database"].items()
    return [f"DRBD on {name} is {side.connection}" for name, side in sides if side.connection != "Connected"]


async def _absent(place: Place) -> list[str]:
    return state.absent(await live.read(place.hosts, place.site.design))
