"""New servers that users request during a fault. Each must end ACTIVE or with an error that has a reason, and their
deletion must leave no port, volume or allocation.

This is no probe with a rate: in the lab a server takes minutes of processor time. The servers have an empty disk, and
start no system.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from quorate.drill.server import first
from quorate.errors import HostError
from quorate.hosts.waiting import until
from quorate.openstack_api import Failed
from quorate.openstack_api.client import Cloud, Object
from quorate.openstack_api.objects import ensure_flavor, ensure_image

NAME = "quorate-drill"
"""The name of their image and flavor, and the start of their own names."""
INTERVAL = 5.0
"""Seconds between two requests."""
WITH_VOLUME = 10
"""Every tenth server gets a new volume."""
LIMIT = 2100.0
"""Seconds until all are built, and again until all are deleted. Longer than the limits of
`node.patches.corrections.lost_builds`."""
RELEASE_LIMIT = 300.0
LOOK_EVERY = 10.0
FINAL = ("ACTIVE", "ERROR")


@dataclass
class Requested:
    """One server. Times are seconds since the epoch."""

    name: str
    sent: float
    answered: float = 0.0
    error: str = ""
    """The error of the request; empty if it was accepted."""
    status: str = ""
    """Its last state; empty if Nova doesn't list it."""
    reason: str = ""
    """Nova's reason for the state ERROR."""

    @property
    def problem(self) -> str:
        """Why its end isn't clear to its user; empty if it is."""
        if not self.status:
            return "" if self.error else "was accepted, but doesn't exist"
        if self.status not in FINAL:
            return f"still has the state {self.status}"
        return "has the state ERROR without a reason" if self.status == "ERROR" and not self.reason else ""


class Batch:
    """The servers of one drill. All methods may raise Failed."""

    def __init__(self, cloud: Cloud, count: int, *, with_volumes: bool) -> None:
        self._cloud, self._count, self._with_volumes = cloud, count, with_volumes
        self._wanted: Object = {}
        self._before: set[str] = set()
        self.requested: list[Requested] = []
        self.under_way = asyncio.Event()
        """Set when a quarter of the requests is sent, so that a fault meets servers in several stages."""

    async def prepare(self) -> None:
        """Creates image and flavor, lifts the quota, and deletes the servers of an earlier drill."""
        cloud = self._cloud
        network = await cloud.find("network", f"/v2.0/networks?name={first.NAME}", "network")
        if network is None:
            raise HostError("the network of the first server is missing", todo="`quorate demo` creates it again.")
        await self._delete()
        self._wanted = {
            "imageRef": await ensure_image(cloud, NAME, "raw", bytes(1 << 20)),
            "flavorRef": await ensure_flavor(cloud, NAME, 64),
            "networks": [{"uuid": network["id"]}],
        }
        unlimited = {"quota_set": {"instances": -1, "cores": -1}}
        await cloud.ask("compute", "PUT", f"/v2.1/os-quota-sets/{network['project_id']}", 200, json=unlimited)
        self._before = await self._resources()

    async def request(self) -> None:
        """Sends each request once and on time, whatever happened to earlier ones."""
        async with asyncio.TaskGroup() as requests:
            for number in range(1, self._count + 1):
                if number > self._count // 4:
                    self.under_way.set()
                requests.create_task(self._request(number))
                await asyncio.sleep(INTERVAL)

    async def _request(self, number: int) -> None:
        server = Requested(f"{NAME}-{number}", time.time())
        self.requested.append(server)
        wanted = {**self._wanted, "name": server.name}
        if self._with_volumes and number % WITH_VOLUME == 2:
            disks = [
                {"boot_index": 0, "source_type": "image", "destination_type": "local", "uuid": wanted["imageRef"]},
                {"boot_index": -1, "source_type": "blank", "destination_type": "volume", "volume_size": 1},
            ]
            wanted["block_device_mapping_v2"] = [{**disk, "delete_on_termination": True} for disk in disks]
        try:
            await self._cloud.once("compute", "POST", "/v2.1/servers", 202, json={"server": wanted})
        except Failed as failed:
            server.error = failed.detail
        server.answered = time.time()

    async def await_builds(self) -> list[str]:
        """Waits until no server is being built. Returns the problems, in sentences."""

        async def are_built() -> bool:
            before, found = self.summary(), {each["name"]: each for each in await self._servers("/detail")}
            for server in self.requested:
                listed = found.get(server.name, {})
                server.status = listed.get("status", "")
                if server.status == "ERROR" and not server.reason:
                    server.reason = await self._reason(listed["id"])
            if self.summary() != before:
                self._cloud.say(self.summary())
            # Nova saves the reason a moment after the state.
            return not any(server.problem for server in self.requested if server.status)

        await until(are_built, LIMIT, every=LOOK_EVERY)
        for reason, count in Counter(each.reason or each.error for each in self.requested).items():
            if reason:
                self._cloud.say(f"{count} of them: {reason}")
        return list(self._problems())

    async def _reason(self, server: str) -> str:
        """Why a server has the state ERROR. Nova's list lacks that for servers that got no compute node."""
        shown = await self._cloud.ask("compute", "GET", f"/v2.1/servers/{server}", 200)
        return str(shown["server"].get("fault", {}).get("message", ""))

    def _problems(self) -> Iterator[str]:
        yield from (f"the server {each.name} {each.problem}" for each in self.requested if each.problem)
        if not any(each.status == "ACTIVE" for each in self.requested):
            yield "none of the new servers became ACTIVE"

    def summary(self) -> str:
        """The number of servers in each state."""
        states = Counter(each.status or "not created" for each in self.requested)
        return ", ".join(f"{count} {state}" for state, count in sorted(states.items()))

    async def delete(self) -> list[str]:
        """Deletes the servers. Returns what is left of them, in sentences."""
        left: list[str] = []

        async def are_released() -> bool:
            left[:] = sorted(await self._resources() - self._before)
            return not left

        if not await self._delete():
            return [f"the new servers couldn't be deleted within {LIMIT:g} s"]
        await until(are_released, RELEASE_LIMIT, every=LOOK_EVERY)
        return [f"{each} is left after the deletion of the new servers" for each in left]

    async def _delete(self) -> bool:
        async def are_gone() -> bool:
            return not await self._servers()

        for server in await self._servers():
            await self._cloud.ask("compute", "DELETE", f"/v2.1/servers/{server['id']}", 204, 404)
        return await until(are_gone, LIMIT, every=LOOK_EVERY)

    async def _servers(self, detail: str = "") -> list[Object]:
        return await self._cloud.listed("compute", f"/v2.1/servers{detail}?name=^{NAME}-", "server")

    async def _resources(self) -> set[str]:
        """All ports, volumes and allocations, in words."""
        listed = self._cloud.listed
        found = {f"the port {each['id']}" for each in await listed("network", "/v2.0/ports?fields=id", "port")}
        if self._with_volumes:
            found |= {f"the volume {each['id']}" for each in await listed("block-storage", "/v3/volumes", "volume")}
        for host in await listed("placement", "/resource_providers", "resource_provider"):
            servers = await listed("placement", f"/resource_providers/{host['uuid']}/allocations", "allocation")
            found |= {f"the allocation of {server} on {host['name']}" for server in servers}
        return found
