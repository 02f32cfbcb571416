"""Signals to the processes of systemd units."""

from quorate.drill.faults.processes import whom
from quorate.hosts import Hosts


class UnitProcesses:
    """Implements `drill.faults.fault.Processes`."""

    def __init__(self, hosts: Hosts) -> None:
        self._hosts = hosts

    async def signal(self, node: str, unit: str, signal: str) -> None:
        """See `Processes`."""
        host = await self._hosts.host(node)
        await host.run("systemctl", "kill", whom(unit), f"--signal={signal}", unit)
