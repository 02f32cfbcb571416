"""The tools that faults use on a site (`drill.faults.Tools`). Most need a lab."""

import asyncio
import contextlib
import dataclasses
from collections.abc import Sequence
from ipaddress import IPv4Address

from quorate.cloud import health
from quorate.credentials.authority import FRONT
from quorate.drill.faults import Cut, Tools
from quorate.drill.tools.backups import DrillBackups
from quorate.drill.tools.commands import NodeCommands
from quorate.drill.tools.facility import Parts
from quorate.drill.tools.membership import ClusterMembership
from quorate.drill.tools.packages import DesignPackages
from quorate.drill.tools.processes import UnitProcesses
from quorate.drill.tools.rebuilding import LabRebuilding
from quorate.hosts import Hosts
from quorate.lab import DropSpec, Lab, Nodes
from quorate.site import Site


def tools(site: Site, hosts: Hosts) -> Tools:
    """The tools for this site. On a real site no program can cut power or unplug cables, so those need a lab."""
    database = site.cluster.services.database

    async def status() -> list[str]:
        return (await health.look(site, hosts)).missing

    anywhere = Tools(
        status=status,
        processes=UnitProcesses(hosts),
        commands=NodeCommands(hosts),
        membership=ClusterMembership(hosts, site.design),
        packages=DesignPackages(hosts, site.design),
        backups=DrillBackups(site, hosts) if database and database.backup else None,
    )
    if not site.lab.exists():
        return anywhere
    return dataclasses.replace(
        anywhere,
        power=_Machines(site.lab),
        facility=Parts(site),
        machine=_Machines(site.lab),
        network=_Cables(site.lab),
        bmcs=_Machines(site.lab),
        certificates=_Certificates(site, hosts),
        rebuilding=LabRebuilding(site, hosts) if anywhere.backups else None,
        in_lab=True,
        in_containers=site.lab.spec.nodes is Nodes.CONTAINERS,
    )


class _Certificates:
    """Certificates from the site's CA."""

    def __init__(self, site: Site, hosts: Hosts) -> None:
        self._authority, self._hosts = site.authority, hosts

    async def put_expired(self, node: str, path: str) -> None:
        await (await self._hosts.host(node)).put(path, self._authority.expired(FRONT), mode=0o600)


class _Machines:
    """Switches, freezes and resumes the lab's machines, and breaks their BMCs."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab

    async def off(self, node: str) -> None:
        await asyncio.to_thread(self._lab.power_off, node)

    async def on(self, node: str) -> None:
        await asyncio.to_thread(self._lab.power_on, node)

    async def is_on(self, node: str) -> bool:
        return self._lab.machine(node).is_on()

    async def freeze(self, node: str) -> None:
        await asyncio.to_thread(self._lab.freeze, node)

    async def thaw(self, node: str) -> None:
        await asyncio.to_thread(self._lab.thaw, node)

    async def hang(self, node: str) -> None:
        await asyncio.to_thread(self._lab.hang, node)

    async def suspend_ceph(self, *, suspended: bool) -> None:
        await asyncio.to_thread(self._lab.suspend_ceph, suspended=suspended)

    async def misbehave(self, node: str, how: str) -> None:
        await asyncio.to_thread(self._lab.break_bmc, node, how)

    async def behave(self, node: str) -> None:
        await asyncio.to_thread(self._lab.repair_bmc, node)


class _Cables:
    """Link failures and duplicate addresses in the lab's networks."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._mended = asyncio.Event()
        self._flapping: asyncio.Task[None] | None = None

    async def cut(self, cuts: Sequence[Cut], every: float | None = None) -> None:
        drops = [DropSpec(**dataclasses.asdict(cut)) for cut in cuts]
        await asyncio.to_thread(self._lab.drop, drops)
        if every:
            self._mended.clear()
            self._flapping = asyncio.create_task(self._flap(drops, every))

    async def mend(self) -> None:
        self._mended.set()
        if self._flapping:  # not cancelled: its thread would continue, and could cut the links again
            await self._flapping
            self._flapping = None
        await asyncio.to_thread(self._lab.drop, ())

    async def connect(self, node: str, network: str, *, connected: bool, carrier: bool) -> None:
        await asyncio.to_thread(self._lab.connect, node, network, connected, carrier=carrier)

    async def impersonate(self, address: str) -> None:
        await asyncio.to_thread(self._lab.start_duplicate_address, IPv4Address(address))

    async def banish(self) -> None:
        await asyncio.to_thread(self._lab.stop_duplicate_address)

    async def _flap(self, drops: Sequence[DropSpec], every: float) -> None:
        away = True
        while not self._mended.is_set():
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._mended.wait(), every)
                return
            away = not away
            await asyncio.to_thread(self._lab.drop, drops if away else ())
