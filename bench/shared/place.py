"""A lab, and the connections to its nodes."""

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass

from quorate.hosts import Hosts, NewFile, Result
from quorate.site import Site
from quorate.steps.host.units import WITHOUT_SYSV


@dataclass(frozen=True)
class Place:
    """A lab, and the connections to its nodes."""

    site: Site
    hosts: Hosts

    async def run(self, nodes: Iterable[str], *argv: str, timeout: float = 60) -> list[Result]:
        """Runs a command on several nodes at the same time. Raises HostError."""
        found = [await self.hosts.host(node) for node in nodes]
        return await asyncio.gather(*(host.run(*argv, timeout=timeout) for host in found))

    async def start(self, nodes: Iterable[str], *units: str) -> None:
        """Starts systemd units now and with the node. Raises HostError."""
        await self.run(nodes, *WITHOUT_SYSV, "systemctl", "enable", "--now", *units, timeout=120)

    async def put(self, node: str, *files: NewFile) -> None:
        """Writes files to a node. Raises HostError."""
        await (await self.hosts.host(node)).put_all(files)
