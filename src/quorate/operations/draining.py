"""Planned work on a host with servers or routers. They leave first, and then the services of a controller.

The host is disabled in Nova, so it gets no new servers, and `evacuate` doesn't fence it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from quorate import node
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts, guests
from quorate.hosts.waiting import Patience, until
from quorate.live import ovn
from quorate.live.effects import Effect, Kind
from quorate.node.tasks.maintenance import REASON
from quorate.operations import gateways, routine, tasks
from quorate.operations.routine import Work
from quorate.progress import Say
from quorate.services import block_storage, compute, key_manager, openstack
from quorate.services.compute.hypervisor import COMPUTE
from quorate.site import Site
from quorate.steps.data.compute_nodes import apis

HANDOVER = 3.0
"""The seconds of silence when a server or router moves in the lab."""
STALL_TIMEOUT, UP_TIMEOUT, ROUND_TIMEOUT = 1800.0, 300.0, 600.0
INTERVAL = 3.0


@dataclass(frozen=True)
class Terms:
    """The exceptions among the servers of a host."""

    held: Mapping[str, str] = field(default_factory=dict)
    """Those that must neither move nor stop, each with the reason."""
    may_stop: frozenset[str] = frozenset()
    """These may stay if they can't move."""


USUAL = Terms()


class ServersStay(Refused):
    """Servers can't leave a host."""

    def __init__(self, host: str, reasons: Mapping[str, str], means: str, todo: str) -> None:
        self.reasons = reasons
        lines = "".join(f"\n  - the server {server} {why}" for server, why in reasons.items())
        super().__init__(f"the cloud can't spare {host}:{lines}", means=means, todo=todo)


async def maintain(site: Site, hosts: Hosts, name: str, reason: str = REASON, terms: Terms = USUAL) -> Work:
    """Frees a host of all its roles. Raises Refused if the cloud can't spare it."""
    standby = [await routine.maintain(hosts, site.design, name)] if name in site.cluster.nodes else []
    gateway, has_servers = await gateways.find(site.cluster, hosts, name), name in site.cluster.compute_nodes
    if gateway or has_servers:  # first: a node that is disabled for its tunnels would look like a lack of room
        await _require_tunnels(site, hosts, name)
    works = [await Hypervisor(site, hosts, name, reason, terms).drain()] if has_servers else []
    if gateway:
        effects = [Effect("routers", Kind.SWITCH_OVER, HANDOVER)] if await gateway.routers() else []
        if effects:
            await gateway.require_others()
        works.append(Work(f"Move the routers off {name}", effects, gateway.leave))
    if works and standby:

        async def after_another_check(say: Say) -> None:  # the migrations may have taken hours
            await (await routine.maintain(hosts, site.design, name)).do(say)

        standby = [Work(standby[0].title, standby[0].effects, after_another_check)]
    return _in_turn(f"Free {name} for planned work", [*works, *standby])


async def _require_tunnels(site: Site, hosts: Hosts, name: str) -> None:
    """A server could move behind a broken tunnel. And a gateway gives up its routers with its last working one."""
    others = [each for each in site.design.all_hosts if each != name]
    if reasons := "".join(f"\n  - {each}" for each in await ovn.broken_tunnels(hosts, site.design, others)):
        todo = "Repair that, or free the faulty host first."
        raise Refused(f"the cloud can't spare {name}:{reasons}", means="Nothing was changed.", todo=todo)


async def end_maintenance(site: Site, hosts: Hosts, name: str, reason: str = REASON) -> Work:
    """Gives a host its roles back. Nothing moves to it."""
    works = [await routine.end_maintenance(hosts, site.design, name)] if name in site.cluster.nodes else []
    if name in site.cluster.compute_nodes:
        works.append(Work(f"Enable {name} in Nova", [], Hypervisor(site, hosts, name, reason).enable))
    if gateway := await gateways.find(site.cluster, hosts, name):
        works.append(Work(f"Make {name} a gateway", [], gateway.rejoin))
    return _in_turn(f"End the planned work on {name}", works)


def _in_turn(title: str, works: Sequence[Work]) -> Work:
    async def do(say: Say) -> None:
        for each in works:
            await each.do(say)

    return Work(title, [effect for each in works for effect in each.effects], do) if works[1:] else works[0]


@dataclass(frozen=True)
class Hypervisor:
    """A compute node in Nova (`quorate.node.tasks.maintenance`)."""

    site: Site
    hosts: Hosts
    name: str
    reason: str
    terms: Terms = USUAL

    async def stuck(self) -> dict[str, str]:
        """The servers that run here and can't move, each with the reason."""
        return dict((await self._look())["stuck"])

    async def drain(self) -> Work:
        """The live migration of its running servers. Raises Refused, or ServersStay."""
        found = await self._look()
        if reasons := "".join(f"\n  - {each}" for each in found["obstacles"]):
            todo = "`quorate status` shows what to do."
            raise Refused(f"the cloud can't spare {self.name}:{reasons}", means="Nothing was changed.", todo=todo)
        todo = "Solve that, or stop these servers: `openstack server stop SERVER`."
        self._require_permitted(found["stuck"], "Nothing was changed.", todo)
        why = f"live migration of {found['moving']}"
        effects = [Effect("servers", Kind.SWITCH_OVER, HANDOVER, why)] if found["moving"] else []

        async def do(say: Say) -> None:
            await self._migrate(say, [*found["stuck"]])
            await self.require_empty()
            if found["staying"]:
                say(f"servers that are off stay on {self.name}: {', '.join(found['staying'])}")

        return Work(f"Move the servers off {self.name}", effects, do)

    async def require_empty(self) -> None:
        """Raises HostError unless the node itself shows that no server runs there, except those that may stop."""
        if left := [each for each in await self._running() if each not in self.terms.may_stop]:
            raise HostError(
                f"servers still run here: {', '.join(left)}",
                where=self.name,
                means="A reboot would interrupt them. The node stays disabled in Nova.",
                todo="`openstack server event list SERVER` leads to the cause. A server in ERROR can migrate again "
                "after `openstack server set --state active SERVER`. Then run this command again.",
            )

    async def _look(self) -> Any:
        found = await self._ask("look", "`quorate status` shows the reason.")
        for each in await self._running() if found["staying"] or self.terms.held else ():
            if each in self.terms.held:
                found["stuck"][each] = self.terms.held[each]
            elif each in found["staying"]:
                found["stuck"][each] = "runs, but is off or in ERROR according to Nova"
        return found

    def _require_permitted(self, stuck: Mapping[str, str], means: str, todo: str) -> None:
        if reasons := {server: why for server, why in stuck.items() if server not in self.terms.may_stop}:
            raise ServersStay(self.name, reasons, means, todo)

    async def _running(self) -> list[str]:
        try:
            return await guests.running(await self.hosts.host(self.name))
        except HostError as error:
            means = "Servers may still run on this node."
            raise HostError(error.what, where=self.name, means=means, todo=error.todo) from None

    async def _migrate(self, say: Say, kept: Sequence[str]) -> None:
        tried: list[str] = []
        means = f"{self.name} stays disabled in Nova."
        todo = (
            "`openstack server event list SERVER` leads to the cause. Then run this command again, or undo it with "
            "`--end`."
        )
        async for patience in Patience(STALL_TIMEOUT, INTERVAL):
            answer = await self._ask("drain", f"{means} {todo}", tried, kept)
            left = answer["left"]
            if started := answer.get("started"):
                tried.append(started)
                say(f"migrating {started} ({len(left)} left)")
            if "stuck" in answer:
                return self._require_permitted(answer["stuck"], means, todo)
            patience.saw(str(left))
        why = f"has made no progress for {STALL_TIMEOUT:g} s"
        return self._require_permitted({server: f"{why} ({state})" for server, state in left.items()}, means, todo)

    async def enable(self, say: Say) -> None:
        """Waits until nova-compute runs. Earlier, `evacuate` could fence the node."""

        async def attempt() -> bool:
            await (await self.hosts.host(self.name)).run("systemctl", "is-active", COMPUTE)
            if reason := (await self._ask("end", "")).get("reason"):
                say(f"{self.name} stays disabled in Nova, because this command hasn't disabled it: {reason}")
            return True

        say(f"waiting for nova-compute on {self.name}")
        if not await until(attempt, UP_TIMEOUT, every=INTERVAL):
            todo = "Start the node, or read `journalctl -u nova-compute` there. Then run this command again."
            raise HostError("it doesn't report to Nova", where=self.name, means="It stays disabled.", todo=todo)

    async def _ask(self, action: str, todo: str, tried: Sequence[str] = (), kept: Sequence[str] = ()) -> Any:
        password = self.site.secret(openstack.account_secret(compute.NAME)).decode()
        request = apis(self.site.design) | {
            "password": password,
            "host": self.name,
            "action": action,
            "tried": tried,
            "kept": kept,
            "reason": self.reason,
        }
        if key_manager.pins_servers(self.site.cluster):
            request[block_storage.NAME] = f"https://{self.site.design.services[block_storage.NAME].socket}"
        host = await tasks.any_of(self.hosts, self.site.design, compute.NAME)
        answer = await host.python(node.program("tasks/maintenance"), request, timeout=ROUND_TIMEOUT)
        if "error" in answer:
            raise HostError(answer["error"], where=self.name, todo=todo)
        return answer
