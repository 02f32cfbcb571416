"""Creates the first server in a lab's cloud, and remembers it in the lab's folder, so that drills can use it."""

import asyncio
import dataclasses
import json
from pathlib import Path

from quorate.drill.server import cloud, first
from quorate.drill.server.first import FirstServer, Outside, System
from quorate.errors import InputError
from quorate.lab import guest
from quorate.progress import Progress
from quorate.services.identity import ADMIN_SECRET
from quorate.site import Site

APIS = ("identity", "image", "compute", "network", "block-storage")


def prepare(site: Site, shown: Progress) -> System:
    """Checks the cluster file, and returns what the server starts from.

    That may be downloaded, so call this before `Site.enter`. Raises InputError, LabError.
    """
    _provider_network(site)
    with shown.phase("System of the first server"):
        files = guest.build()
    return System(files.disk, guest.MEMORY)


def create(site: Site, system: System, shown: Progress) -> FirstServer:
    """Creates the server, or what is missing of it. Call it in the lab's network. Raises QuorateError."""
    network, block_storage = _outside(site, _provider_network(site)), site.cluster.services.block_storage
    with_volume = bool(block_storage and block_storage.store)

    async def run() -> FirstServer:
        apis = {each: site.design.services[each] for each in APIS if each in site.design.services}
        password = site.secrets.read(ADMIN_SECRET).decode()
        async with cloud.connected(apis, password, site.authority.ca, shown) as connected:
            return await first.create(connected, system, network, with_volume=with_volume)

    server = asyncio.run(run())
    _file(site).write_text(json.dumps(dataclasses.asdict(server)))
    return server


def outside(site: Site) -> Outside | None:
    """The first provider network with the lab's gateway; None without a lab, or without such a network."""
    service = site.cluster.services.network
    if service is None or not service.provider_networks or not site.lab.exists():
        return None
    return _outside(site, _provider_network(site))


def _outside(site: Site, name: str) -> Outside:
    return Outside(name, next(each.client for each in site.lab.spec.networks if each.name == name))


def _provider_network(site: Site) -> str:
    """The network from which users reach the server."""
    service = site.cluster.services.network
    if service is None or not service.provider_networks:
        raise InputError(
            "the cluster file has no provider network, so no user could reach a server",
            where=str(site.path),
            todo="Add one: `network: {provider_networks: {public: {nic: ext0}}}`.",
        )
    return next(iter(service.provider_networks))


def existing(site: Site) -> FirstServer | None:
    """The server that `create` made, if the lab has one."""
    file = _file(site)
    return FirstServer(**json.loads(file.read_text())) if file.exists() else None


def _file(site: Site) -> Path:
    return site.lab.folder / "server.json"
