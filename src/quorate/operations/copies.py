"""The kinds of replicated data between whose copies `recover` lets an operator choose."""

from collections.abc import Callable
from dataclasses import dataclass

from quorate.errors import HostError, InputError, Refused
from quorate.hosts import Hosts
from quorate.hosts.waiting import Patience
from quorate.live import State, galera_copies, read
from quorate.live.copies import moment
from quorate.live.ovn import server_hosts
from quorate.operations import broker_recovery, ovn_recovery, recovery
from quorate.operations.recovery import Decision
from quorate.progress import Say
from quorate.services import messaging
from quorate.services.blocks.replicated_filesystem import filesystem_id
from quorate.services.parts import ServiceDesign, Volume
from quorate.site import Site

START_LIMIT = 300.0
"""Seconds for the service to start. After a crash, MariaDB first replays its log."""


@dataclass(frozen=True)
class OfVolume:
    """The two copies of a replicated volume."""

    site: Site
    service: str
    volume: Volume

    async def choices(self) -> dict[str, list[str]]:
        """The consequences by node. If no choice is possible, raises the reason against the last one."""
        found, refusals = {}, []
        for node in self.volume.hosts:
            try:
                found[node] = await self.consequences(node)
            except Refused as refusal:
                refusals.append(refusal)
        if not found:
            raise refusals[-1]
        return found

    async def consequences(self, node: str) -> list[str]:
        async with self.site.hosts() as hosts:
            return consequences(self.service, await recovery.examine(hosts, self.site.design, self.volume, node))

    async def keep(self, node: str, say: Say) -> None:
        design, mounted = self.site.design, filesystem_id(self.volume.name)
        async with self.site.hosts() as hosts:
            decision = await recovery.examine(hosts, design, self.volume, node)  # again, after the question
            await recovery.keep(hosts, design, decision, say)
            await _until_active(hosts, self.site, self.service, node, say, lambda state: node in state.started(mounted))


@dataclass
class OfGalera:
    """The copies of a Galera cluster's servers."""

    site: Site
    service: ServiceDesign
    shown: galera_copies.Copies | None = None

    async def choices(self) -> dict[str, list[str]]:
        copies = await self._examine()
        return {node: list(copies.consequences(node)) for node in copies.choices()}

    async def consequences(self, node: str) -> list[str]:
        self.shown = await self._examine()
        self.shown.require(node)
        return list(self.shown.consequences(node))

    async def keep(self, node: str, say: Say) -> None:
        copies = await self._examine()
        if self.shown is None or [*copies.consequences(node)] != [*self.shown.consequences(node)]:
            raise Refused("the nodes have changed since the choices were shown", todo="Run the same command again.")
        async with self.site.hosts() as hosts:
            await (await hosts.host(node)).run("touch", *copies.declarations())
            await _until_active(hosts, self.site, self.service.name, node, say, lambda _: True)

    async def _examine(self) -> galera_copies.Copies:
        async with self.site.hosts() as hosts:
            return galera_copies.examine(self.service, await read(hosts, self.site.design))


@dataclass
class OfOvn:
    """The copies of OVN's databases."""

    site: Site
    shown: ovn_recovery.Copies | None = None

    async def choices(self) -> dict[str, list[str]]:
        copies = await self._examine()
        return {node: list(copies.consequences(node)) for node in copies.choices()}

    async def consequences(self, node: str) -> list[str]:
        self.shown = await self._examine()
        return list(self.shown.consequences(node))

    async def keep(self, node: str, say: Say) -> None:
        if (copies := await self._examine()) != self.shown:
            raise Refused("the nodes have changed since the choices were shown", todo="Run the same command again.")
        async with self.site.hosts() as hosts:
            await ovn_recovery.keep(hosts, self.site.design, copies, node, say)

    async def _examine(self) -> ovn_recovery.Copies:
        async with self.site.hosts() as hosts:
            return await ovn_recovery.examine(hosts, self.site.design)


@dataclass(frozen=True)
class OfBrokers:
    """The data of a RabbitMQ cluster's brokers."""

    site: Site

    async def choices(self) -> dict[str, list[str]]:
        copies = await self._examine()
        return {node: list(copies.consequences(node)) for node in copies.choices()}

    async def consequences(self, node: str) -> list[str]:
        return list((await self._examine()).consequences(node))

    async def keep(self, node: str, say: Say) -> None:
        await self.consequences(node)  # again, after the question
        async with self.site.hosts() as hosts:
            await broker_recovery.begin(hosts, self.site.design, node, say)

    async def _examine(self) -> broker_recovery.Copies:
        async with self.site.hosts() as hosts:
            return broker_recovery.copies(self.site.design, await read(hosts, self.site.design))


Copies = OfVolume | OfGalera | OfOvn | OfBrokers


def consequences(service: str, decision: Decision) -> list[str]:
    """What is lost, and what happens, as lines of text."""
    keep, other, since = decision.keep, decision.other, moment(decision.since)
    if decision.is_split:
        lines = [
            f"Split brain: {keep} and {other} have had separate copies of {service} since {since}.",
            f"  {keep}: {_size(decision.changed.get(keep))} changed since then. This copy is kept.",
            f"  {other}: {_size(decision.changed.get(other))} changed since then. These changes are lost.",
        ]
        return lines + [f"The service moves from {other} to {keep}, which is an outage."] * decision.moves
    after = f"If {other} starts again, its copy can't become active, and isn't overwritten until you decide on it."
    if not decision.wrote_alone:
        return [
            f"{other} was active last and is off. There is no record that it wrote alone.",
            f"So the copy of {keep} is probably complete, and nothing is lost.",
            after,
        ]
    return [
        f"{other} has written alone since {since}, and is off.",
        f"  {keep}: has all data up to then. This copy is kept.",
        f"  {other}: all later changes are only there, and are lost for {service}. Their amount is unknown.",
        after,
    ]


def _size(changed: int | None) -> str:
    return "an unknown amount was" if changed is None else f"up to {changed / 1024**2:.1f} MiB were"


def of_service(site: Site, service: str, node: str | None) -> Copies:
    """The service's kind of copies. Raises InputError."""
    volumes = {each.name: each for each in site.design.volumes}
    known: dict[str, tuple[Copies, tuple[str, ...]]] = {}
    for name, each in site.design.services.items():
        if each.volume:
            known[name] = OfVolume(site, name, volumes[each.volume]), volumes[each.volume].hosts
        elif each.servers:
            known[name] = OfGalera(site, each), tuple(each.servers)
        elif name == "network":
            known[name] = OfOvn(site), server_hosts(site.design)
        elif name == messaging.NAME:
            known[name] = OfBrokers(site), each.hosts
    if service not in known:
        todo = f"name one of: {', '.join(known)}" if known else "no service of this cluster has one"
        raise InputError(f"`{service}` isn't a service with replicated data", where=str(site.path), todo=todo)
    copies, nodes = known[service]
    if node is not None and node not in nodes:
        todo = f"name one of: {', '.join(nodes)}"
        raise InputError(f"`{node}` has no copy of the data of {service}", where="--from", todo=todo)
    return copies


async def _until_active(
    hosts: Hosts, site: Site, service: str, node: str, say: Say, is_there: Callable[[State], bool]
) -> None:
    """Waits until the service runs with the node's data."""
    say(f"waiting until {service} is active")
    async for _ in Patience(START_LIMIT, 1):
        state = await read(hosts, site.design)
        if state.active[service] and is_there(state):
            return
    raise HostError(
        f"{service} isn't active after {START_LIMIT:g} s. Its data is from {node} now.",
        where=node,
        todo="`quorate status` shows what is missing.",
    )
