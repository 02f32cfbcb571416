"""Removes compute nodes that left the cluster file from Nova, Placement and OVN, and stops their programs.

These services may also have hypervisors that an operator has added by hand. So marks on the controllers list the
compute nodes of the cluster file (`marks`), and only those are removed. `departed` does the same for controllers.

`apply` refuses to begin while servers run there. A host that can't be reached is removed from the services, too. It
keeps its mark, because it registers itself again if it returns. `plan` and `apply` name it until then.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate.design import firewall
from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Host, Hosts
from quorate.hosts.facts import Request
from quorate.hosts.inspection import PROGRAM
from quorate.progress import Say
from quorate.services import compute
from quorate.services.blocks import watchdog
from quorate.services.compute import hypervisor
from quorate.services.database import mariadb
from quorate.services.identity import ADMIN_SECRET
from quorate.services.network import ovn
from quorate.services.network.chassis import ID_FILE, chassis_id
from quorate.steps import marks
from quorate.steps.data import databases
from quorate.steps.data.compute_nodes import change
from quorate.steps.host.units import WITHOUT_SYSV
from quorate.steps.obstacle import Obstacle
from quorate.steps.removal import leftovers
from quorate.steps.removal.departed import reached
from quorate.steps.step import ClusterStep, Phase, View

MARK = "compute:"
STOP_TIMEOUT = 120.0


def departed(design: Design, view: View) -> dict[str, tuple[str, ...]]:
    """The compute nodes that left, with their addresses."""
    found: dict[str, tuple[str, ...]] = {}
    for mark in sorted({mark for state in view.values() for mark in state.pending if mark.startswith(MARK)}):
        name, _, place = mark.removeprefix(MARK).partition("@")
        if place and name not in design.compute_hosts:
            found[name] = (*found.get(name, ()), place)
    return found


@dataclass(frozen=True)
class Remember:
    """Marks the compute nodes of the cluster file on a controller."""

    host: str
    wanted: frozenset[str]
    phase: ClassVar[Phase] = Phase.FILES
    title: ClassVar[str] = "note the compute nodes, to remove those that leave the cluster file"

    def requests(self) -> Mapping[str, Request]:
        """The marks."""
        return {self.host: marks.REQUEST}

    def differs(self, view: View) -> str | None:
        """The missing marks."""
        missing = sorted(self.wanted - view[self.host].pending)
        return ", ".join(mark.removeprefix(MARK).partition("@")[0] for mark in missing) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Writes them."""
        await marks.make(await hosts.host(self.host), *sorted(self.wanted - view[self.host].pending))


@dataclass(frozen=True)
class Remove(ClusterStep):
    """Removes compute nodes that left. Each part can be repeated, and the marks go last."""

    design: Design = field(repr=False)
    admin: bytes = field(repr=False)
    phase: ClassVar[Phase] = Phase.COMPUTE_NODES
    title: ClassVar[str] = "remove compute nodes that left the cluster file from Nova, Placement and OVN, and stop them"

    def requests(self) -> Mapping[str, Request]:
        """The marks, and the servers on each host according to Nova, which may be leaving the cluster file as well."""
        found = dict.fromkeys(self.design.hosts, marks.REQUEST)
        if mariadb.NAME in self.design.services:
            for name in self.design.services[mariadb.NAME].hosts:
                found[name] |= Request(hypervisors=databases.HYPERVISORS)
        return found

    def differs(self, view: View) -> str | None:
        """The compute nodes."""
        return ", ".join(departed(self.design, view)) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Disables the hosts in Nova before the programs stop, and deletes them afterwards: a running nova-compute
        would register itself again.
        """
        gone = departed(self.design, view)
        await self._in_nova(hosts, gone, say, delete=False)
        stopped = [name for name, places in gone.items() if await self._stop(hosts, name, places, say)]
        await self._in_nova(hosts, gone, say, delete=True)
        await self._in_ovn(hosts, gone)
        for name in self.design.hosts:
            done = [mark for mark in view[name].pending if mark.startswith(tuple(f"{MARK}{each}@" for each in stopped))]
            if done:
                await marks.remove(await hosts.host(name), *done)

    async def _in_nova(self, hosts: Hosts, gone: Mapping[str, object], say: Say, *, delete: bool) -> None:
        """Disables or deletes the hosts in Nova, Placement and Neutron."""
        if compute.NAME not in self.design.services:
            return
        agents = [name for name in gone if delete and "network" in self.design.services and not self._is_chassis(name)]
        if error := await change(self.design, self.admin, hosts, say, hosts=list(gone), delete=delete, agents=agents):
            raise HostError(
                error,
                where="Nova",
                means="The compute nodes that left the cluster file stay disabled there.",
                todo="Solve the problem, and run `quorate apply` again. Or add the compute node to the cluster file "
                "again, and run `openstack compute service set --enable HOST nova-compute`.",
            )

    async def _in_ovn(self, hosts: Hosts, gone: Mapping[str, object]) -> None:
        """Removes the chassis. Their IDs are those that `apply` has given them."""
        servers = [
            name for name, host in self.design.hosts.items() if ovn.CENTRAL in {unit.name for unit in host.units}
        ]
        if servers and (names := tuple(name for name in gone if not self._is_chassis(name))):
            host = await hosts.host(servers[0])
            await host.run(*delete_chassis(self.design.cluster, names), timeout=60)

    def _is_chassis(self, name: str) -> bool:
        """Whether it is a controller that keeps a provider network."""
        return name in self.design.hosts and any(file.path == ID_FILE for file in self.design.hosts[name].files)

    async def _stop(self, hosts: Hosts, name: str, places: tuple[str, ...], say: Say) -> bool:
        """Stops the programs, and removes the cluster's passwords, keys and settings. Returns whether that is done."""
        if name in self.design.hosts:  # `leftovers` removes the files of a controller
            host = await hosts.host(name)
            await _require_no_servers(host)
            await _disable(host, hypervisor.SERVER_UNITS if self._is_chassis(name) else hypervisor.OWN_UNITS)
            return True
        try:
            async with reached(hosts, name, places) as host:
                if await _belongs(host, self.design.cluster):
                    await _require_no_servers(host)
                    await _clean(host, say)
                else:
                    say(f"{name} is no compute node of this cluster any more, so it stays as it is")
        except HostError as error:
            say(f"{name} keeps its passwords, keys and settings: {error}")
            return False
        return True


def delete_chassis(cluster: str, names: tuple[str, ...]) -> tuple[str, ...]:
    """The command that removes compute nodes from OVN's southbound database, on a node with a server of it.

    Any server passes a change on to the leader.
    """
    words = ["ovn-sbctl", "--timeout=30", "--no-leader-only"]
    for name in names:
        chassis = chassis_id(name, cluster)
        words += ["--", "--if-exists", "chassis-del", chassis]
        words += ["--", "--if-exists", "destroy", "Chassis_Private", chassis]
    return tuple(words)


async def _belongs(host: Host, cluster: str) -> bool:
    """Whether the host is still the compute node that left."""
    name = (await host.run("uname", "-n")).stdout.strip()
    chassis = (await host.run("cat", ID_FILE, check=False)).stdout.strip()
    return name == host.name and chassis == chassis_id(host.name, cluster)


async def _require_no_servers(host: Host) -> None:
    """Raises Refused if servers run that Nova doesn't list, as after an evacuation from a host that was only isolated.
    Without OVN's controller they would lose their network.
    """
    if (await host.run("pgrep", "qemu-system", check=False)).status == 0:
        raise Refused(
            "servers run on this host that Nova doesn't list there, so its programs can't be stopped",
            where=host.name,
            todo="`virsh list` shows them. Shut down those that run elsewhere, too. Then run `quorate apply` again.",
        )


async def _disable(host: Host, units: tuple[str, ...]) -> None:
    """Skips those that an interrupted `apply` never installed. libvirt would keep its socket for migrations open."""
    listed = (await host.run("systemctl", "list-unit-files", "--", *units, check=False)).stdout.split()
    if known := [unit for unit in units if unit in listed]:
        await host.run("systemctl", "disable", "--now", "--", *known, under=WITHOUT_SYSV, timeout=STOP_TIMEOUT)
        await host.run("systemctl", "stop", hypervisor.LIBVIRT, check=False)


async def _clean(host: Host, say: Say) -> None:
    """Stops the programs for good, and removes the files. The chassis' ID is last, as it shows whose the host is."""
    for unit in (watchdog.UNIT, firewall.UNIT):
        await host.run("systemctl", "disable", "--now", unit, check=False)  # an earlier release had none
    await _disable(host, hypervisor.OWN_UNITS)
    found = await host.python(PROGRAM, Request(own=leftovers.PLACES).as_json())
    await leftovers.remove(host, sorted(found["own"]), say)
    await host.run("rm", "-f", "--", ID_FILE)


def obstacles(design: Design, view: View) -> Iterator[Obstacle]:
    """Servers on compute nodes that left."""
    sql = databases.sql_state(view)
    for name in departed(design, view):
        if count := sql.servers.get(name, 0) if sql else 0:
            yield Obstacle(
                name,
                f"it left the cluster file, but {count} server{'s run' if count > 1 else ' runs'} there",
                f"Move or delete them, or add {name} to the cluster file again:\n"
                f"openstack compute service set --disable {name} nova-compute    # no new servers\n"
                f"openstack server list --all-projects --host {name}\n"
                "openstack server migrate --live-migration --wait SERVER    # moves a running server\n"
                f"openstack server evacuate SERVER    # if {name} is lost: starts it on another compute node\n"
                "openstack server delete SERVER",
            )


def notices(design: Design, view: View) -> Iterator[str]:
    """The compute nodes that still have a mark, each a sentence."""
    for name, places in departed(design, view).items():
        if name in design.hosts:
            continue
        yield (
            f"compute node {name} ({', '.join(places)}) left the cluster file. `quorate apply` removes the cluster's "
            "passwords, keys and settings from it when it can log in there. If the host is lost or reinstalled, run "
            f"`quorate apply`, and then on {' and '.join(design.hosts)}: rm -f {marks.FOLDER}/{MARK}{name}@*"
        )


def steps(design: Design, secret: Callable[[str], bytes]) -> tuple[Remember | Remove, ...]:
    """The steps for all controllers, and the one for the whole cluster."""
    admin = secret(ADMIN_SECRET) if compute.NAME in design.services else b""
    wanted = frozenset(f"{MARK}{name}@{host.ssh_address}" for name, host in design.compute_hosts.items())
    return (*(Remember(name, wanted) for name in design.hosts if wanted), Remove(design, admin))
