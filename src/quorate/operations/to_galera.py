"""Moves the database from its DRBD volume into a Galera cluster, after a change of `replicated_by`.

Clients are cut off once. More data only prolongs the copy before that:

1. The hosts get everything that doesn't affect the old server. Files that it would read in a failover are held back.
2. The node with the active server copies all data to the disk of a new one, while clients continue
   (`quorate.node.backups.final_copy`).
3. The database's address stops. So no client can write any more, on any node. Then the copy is completed.
4. The volume stops, and leaves Pacemaker's configuration. This is the decision. If anything fails before, clients get
   the old database back, and the next run makes a new copy. Afterwards the old one can't start again.
5. The hosts get the files that were held back, and the new servers start. The first one has the copy. The others get
   their data from it.

The hosts show how far this has come, so an interrupted run continues. The old volume is set aside (`aside`).
"""

import asyncio
import contextlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import ClassVar

from quorate import node
from quorate.cluster.model import Cluster
from quorate.design.firewall import FILTERS, RULES
from quorate.design.firewall import UNIT as FIREWALL
from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Host, Hosts, pacemaker
from quorate.hosts.facts import HostState, Request
from quorate.hosts.idle import wait_until_idle
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.hosts.streams import Stream, stream
from quorate.node.backups import final_copy
from quorate.progress import Say
from quorate.services import front
from quorate.services.blocks import backup_schedule
from quorate.services.blocks.replicated_filesystem import clone_id
from quorate.services.database import galera, mariadb
from quorate.steps.data import databases
from quorate.steps.host.files import WriteFile
from quorate.steps.obstacle import Obstacle
from quorate.steps.pacemaker import staging
from quorate.steps.pacemaker.cluster import APPLY_PATCH, Configure
from quorate.steps.pacemaker.managed import RELOADED
from quorate.steps.step import ClusterStep, Phase, Step, View

HELD = frozenset(
    {
        mariadb.SETTINGS,
        mariadb.UNIT_SETTINGS,
        backup_schedule.SETTINGS,
        RULES,
        FILTERS,
        # HAProxy would take the database's address and port from the old server.
        front.CONFIGURATION,
    }
)
"""Files with other content for the new servers."""
VOLUME = clone_id(mariadb.NAME)
COPIED = f"{galera.DATA}/{final_copy.SUBFOLDER}/{final_copy.POSITION}"
"""Exists if the copy is complete, and hasn't been moved to its place."""
LOCK = "/run/quorate-final-copy.lock"
PROGRAM = node.program("backups/final_copy")
STALL_TIMEOUT = 3600.0
"""Seconds without progress after which the copy has failed."""
STOP_TIMEOUT = 180.0
SPARE = 1.1
"""The free space that each host needs, as a multiple of the used space on the volume."""
REQUEST = pacemaker.STATUS_AND_CIB | Request(files=frozenset({galera.POSITION, COPIED}))
OUTAGE = (
    "clients of the database are cut off once: from the end of the copy until the first Galera node has started. This "
    "doesn't take longer with more data"
)


def managed(view: View) -> frozenset[str] | None:
    """The resources in Pacemaker's configuration. None while no cluster runs."""
    status = pacemaker.quorate_status(view)
    if status is None or status.cib is None:
        return None
    return frozenset(str(each.get("id")) for each in status.cib.iterfind("configuration/resources/*"))


def has_volume(view: View) -> bool | None:
    """Whether Pacemaker manages the database's volume. None while no cluster runs."""
    resources = managed(view)
    return None if resources is None else VOLUME in resources


def hosts_with(path: str, view: View) -> list[str]:
    """The hosts with a file."""
    return [host for host, state in view.items() if state.files.get(path)]


def is_ahead(view: View) -> bool:
    """Whether the move, or a part of it, is still to be done."""
    if not any(mariadb.NAME in state.drbd_hosts for state in view.values()) or hosts_with(galera.POSITION, view):
        return False
    return has_volume(view) is not False or bool(hosts_with(COPIED, view))


@dataclass(frozen=True)
class MoveDatabase(ClusterStep):
    """Replaces the volume by the new servers."""

    design: Design
    held: tuple[WriteFile, ...]
    """The steps that write `HELD`."""
    phase: ClassVar[Phase] = Phase.MOVE
    title: ClassVar[str] = "move the database from its volume into a Galera cluster"

    def requests(self) -> Mapping[str, Request]:
        """The cluster's configuration, and the files that show the progress."""
        return dict.fromkeys(self.design.hosts, REQUEST)

    def differs(self, view: View) -> str | None:
        """The effect on clients."""
        if not is_ahead(view):
            return None
        return "the copy is complete; an earlier run was interrupted" if has_volume(view) is False else OUTAGE

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Continues where an earlier run was interrupted: before the decision from the beginning."""
        if has_volume(view) is False:
            [name] = hosts_with(COPIED, view)
        else:
            name = await self._replace_volume(hosts, say)
        await asyncio.gather(_run("adopt", hosts, name), *(self._write(hosts, view, say, each) for each in view))
        await Configure(self.design).do(hosts, await _look(hosts, self.design), say)

    async def _write(self, hosts: Hosts, view: View, say: Say, name: str) -> None:
        """Writes the files that were held back on a host, and makes running units read them."""
        for step in self.held:
            if step.host == name and step.differs(view):
                await step.do(hosts, view, say)
        host = await hosts.host(name)
        await host.run("systemctl", "daemon-reload")
        await host.run("systemctl", "restart", "--", FIREWALL)
        await host.run(*RELOADED[front.UNIT])
        await host.run("systemctl", "try-reload-or-restart", "--", front.UNIT)

    async def _replace_volume(self, hosts: Hosts, say: Say) -> str:
        """Copies the data, and removes the volume. Returns the host with the copy."""
        servers = self.design.services[mariadb.NAME].hosts
        await _give_back(hosts, servers)  # an interrupted run may have cut the clients off
        await asyncio.gather(*(_run("clear", hosts, name) for name in servers))
        host = await databases.wait_for_server(hosts, servers, say)
        size = await _require_space(host, [await hosts.host(name) for name in servers])
        try:
            async with stream(host, PROGRAM, _request("copy"), STALL_TIMEOUT) as copying:
                await _reach(final_copy.READY, copying, size, say)
                say("all but the latest changes are copied. Clients are cut off from here")
                await _stop(host, mariadb.ADDRESS)
                await self._require_one_server(hosts, host.name)
                await copying.write(b"\n")
                await _reach(final_copy.COPIED, copying, size, say)
                _, (coordinator, patch) = await asyncio.gather(copying.finish(), self._stop_volume(hosts, host))
        except BaseException:
            await _give_back(hosts, servers)
            with contextlib.suppress(HostError):
                await _run("clear", hosts, host.name)
            raise
        # If the answer to this gets lost, nothing is given back: the old database may be out of the configuration.
        await coordinator.run(*APPLY_PATCH, input=patch)
        return host.name

    async def _require_one_server(self, hosts: Hosts, name: str) -> None:
        """Checks that no other server can have acknowledged a write that the copy lacks."""
        status = pacemaker.quorate_status(await _look(hosts, self.design))
        if status is None or status.active_on(mariadb.ADDRESS) or status.active_on(mariadb.SERVER) != {name}:
            raise Refused(
                "the database has moved to another node during the copy, or its address hasn't stopped",
                where=name,
                todo="`quorate status` shows the state. Run `quorate apply` again when the database is active.",
            )

    async def _stop_volume(self, hosts: Hosts, host: Host) -> tuple[Host, str]:
        """Stops the old database. Returns the change that removes it from the cluster's configuration, and adds nothing
        yet.
        """
        await _stop(host, VOLUME)
        view = await _look(hosts, self.design)
        new = {each.id for each in self.design.resources} - (managed(view) or frozenset())
        remaining = staging.without(self.design, new | {mariadb.ADDRESS, galera.SERVERS})
        return await Configure(remaining).patch(hosts, view)


async def _look(hosts: Hosts, design: Design) -> dict[str, HostState]:
    """The cluster's state, according to the hosts that answer."""
    return states_of(await inspect_hosts(hosts, dict.fromkeys(design.hosts, pacemaker.STATUS_AND_CIB)))


async def _run(do: str, hosts: Hosts, name: str) -> None:
    """Runs an action of `final_copy` that needs nothing but its request."""
    async with stream(await hosts.host(name), PROGRAM, _request(do), STALL_TIMEOUT) as running:
        await running.finish()


async def _stop(host: Host, resource: str) -> None:
    """Stops a resource on all nodes, until `_give_back` or a change of the configuration."""
    role = ("--set-parameter=target-role", "--parameter-value=Stopped")
    await host.run("crm_resource", f"--resource={resource}", "--meta", *role)
    await wait_until_idle(host, STOP_TIMEOUT)


async def _give_back(hosts: Hosts, names: Sequence[str]) -> None:
    """Starts the old database again if this module has stopped it, through the first host that answers."""
    for name in names:
        with contextlib.suppress(HostError):
            host = await hosts.host(name)
            for resource in (VOLUME, mariadb.ADDRESS):
                role = ("--meta", "--delete-parameter=target-role")
                await host.run("crm_resource", f"--resource={resource}", *role, check=False)
            return


async def _reach(line: str, copying: Stream, size: int, say: Say) -> None:
    """Reads the messages of `final_copy` until this one. Raises HostError if the copy fails."""
    while text := (await copying.read()).decode():
        *_, last = text.split()
        if last == line:
            return
        say(f"copied {int(last) / 1024**3:.1f} of about {size / 1024**3:.1f} GiB")
    await copying.finish()


async def _require_space(active: Host, servers: Sequence[Host]) -> int:
    """Returns the size of the data. Raises Refused if a host has too little space for it."""
    used = await active.run("df", "--block-size=1", "--output=used", mariadb.DATA)
    size = int(used.stdout.split()[-1])
    for host in servers:
        await host.run("mkdir", "-p", "-m", "0700", galera.DATA)
        free = int((await host.run("df", "--block-size=1", "--output=avail", galera.DATA)).stdout.split()[-1])
        if free < size * SPARE:
            raise Refused(
                f"{galera.DATA} has {free >> 20} MiB of free space, and the database needs {int(size * SPARE) >> 20}",
                where=host.name,
                means="The database wasn't moved, and clients continue.",
                todo="Free some space, or mount a larger disk there. Then run `quorate apply` again.",
            )
    return size


def _request(do: str) -> dict[str, str]:
    about = {"folder": galera.DATA, "user": "mysql", "lock": LOCK, "socket": mariadb.SOCKET}
    return {"do": do, "statements": galera.ACCOUNTS_OF_NEW_DATABASE, **about}


def steps(design: Design, of_hosts: Iterable[Step]) -> Iterator[MoveDatabase]:
    """The step, for a database in a Galera cluster. `of_hosts` has those that write files."""
    if mariadb.NAME in design.services and design.services[mariadb.NAME].servers:
        yield MoveDatabase(
            design, tuple(each for each in of_hosts if isinstance(each, WriteFile) and each.path in HELD)
        )


def is_held_back(step: Step, all_steps: Iterable[Step], view: View) -> bool:
    """Whether a step writes a file that must keep its content until the database has moved."""
    return any(isinstance(each, MoveDatabase) and step in each.held for each in all_steps) and is_ahead(view)


def outages(all_steps: Sequence[Step], view: View) -> Iterator[str]:
    """The outage that the move will cause, as a sentence."""
    if any(isinstance(each, MoveDatabase) and each.differs(view) == OUTAGE for each in all_steps):
        yield f"{OUTAGE[0].upper()}{OUTAGE[1:]}."


def obstacles(cluster: Cluster, view: View) -> Iterator[Obstacle]:
    """Reasons why the database's data can't be used under the present `replicated_by`.

    Without these checks, the service would start with an empty database.
    """
    database = cluster.services.database
    if database is None:
        return
    positions = hosts_with(galera.POSITION, view)
    if database.replicated_by == "drbd":
        for host in positions:
            yield Obstacle(
                host,
                "the database's data is in a Galera cluster, and Quorate can't move it back onto a DRBD volume",
                f"Write `replicated_by: galera` again. If nothing in it is needed, delete {galera.DATA} on this host.",
            )
        return
    pairs = {host: state.drbd_hosts[mariadb.NAME] for host, state in view.items() if mariadb.NAME in state.drbd_hosts}
    if not pairs:
        return
    first, volume = next(iter(pairs)), has_volume(view)
    status = pacemaker.quorate_status(view)
    if missing := sorted(frozenset().union(*pairs.values()) - set(database.on)):
        yield Obstacle(
            missing[0],
            "the database's data is on this host, and `on` in the cluster file doesn't name it",
            f"Add {' and '.join(missing)} to `on` of the database. Change it again when the database has moved.",
        )
    elif volume and positions:
        yield Obstacle(
            positions[0],
            f"{galera.DATA} has data of another Galera cluster, and the database moves from its volume to there",
            "If nothing in it is needed, delete this folder.",
        )
    elif volume is False and not positions and not hosts_with(COPIED, view):
        yield Obstacle(
            first,
            "the database's data is on a DRBD volume that Pacemaker doesn't manage, so it can't be copied",
            "Write `replicated_by: drbd` and run `quorate apply`. Then change it again.",
        )
    elif volume and status and any(map(status.is_in_maintenance, status.members)):
        yield Obstacle(
            first,
            "the database moves to other hosts, but Pacemaker starts and stops nothing in maintenance",
            "End the maintenance, which `quorate status` describes.",
        )
