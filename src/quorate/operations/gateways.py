"""The graceful handover of a gateway's routers.

Neutron moves them when the chassis stops offering itself. At its next boot the host offers itself again, and becomes a
standby of each router.
"""

from dataclasses import dataclass

from quorate.cluster.model import Cluster
from quorate.errors import HostError, Refused
from quorate.hosts import Host, Hosts
from quorate.hosts.turns import first_reachable
from quorate.hosts.waiting import until
from quorate.progress import Say
from quorate.services.network import chassis, ovn

TIMEOUT = 120.0
OPTION = "ovn-cms-options"


@dataclass(frozen=True)
class Gateway:
    """One of the cluster file."""

    cluster: Cluster
    hosts: Hosts
    name: str
    database: Host
    """A host with a server of the southbound database."""

    async def routers(self) -> list[str]:
        """The ports of the routers for which it is active."""
        rows = await self._find("_uuid", "Chassis", f'name="{chassis.chassis_id(self.name, self.cluster.name)}"')
        return rows and await self._find("logical_port", "Port_Binding", "type=chassisredirect", f"chassis={rows[0]}")

    async def require_others(self) -> None:
        """Raises Refused unless each of its provider networks has another gateway that runs."""
        offered = await self._find("hostname", "Chassis", f"other_config:{OPTION}=enable-chassis-as-gw")
        for network in self.cluster.provider_interfaces(self.name):
            others = [
                each for each in offered if each != self.name and network in self.cluster.provider_interfaces(each)
            ]
            try:
                await first_reachable(self.hosts, others)
            except HostError:
                raise Refused(
                    f"the cloud can't spare {self.name}: it is the last gateway to {network}",
                    means="Nothing was changed.",
                    todo="Start another gateway, end its planned work, or add one to the cluster file.",
                ) from None

    async def leave(self, say: Say) -> None:
        """Returns when it has no router."""

        async def is_free() -> bool:
            return not await self.routers()

        before = await self.routers()
        try:
            host = await self.hosts.host(self.name)
            await host.run("ovs-vsctl", "--timeout=30", "remove", "Open_vSwitch", ".", "external_ids", OPTION)
        except HostError:
            if before:  # otherwise it is already down
                raise
        if not await until(is_free, TIMEOUT, every=1):
            todo = "`openstack network agent list` shows the other gateways. Repeat this command, or add `--end`."
            raise HostError(f"its routers haven't moved within {TIMEOUT:g} s", where=self.name, todo=todo)
        if before:
            say(f"routers moved to other gateways: {len(before)}")

    async def rejoin(self, _say: Say) -> None:
        """Writes its settings again."""
        await (await self.hosts.host(self.name)).run("systemctl", "restart", chassis.SETTINGS, timeout=TIMEOUT)

    async def _find(self, column: str, *query: str) -> list[str]:
        client = ("ovn-sbctl", "--timeout=30", "--no-leader-only", "--bare", f"--columns={column}")
        return (await self.database.run(*client, "find", *query, timeout=TIMEOUT)).stdout.split()


async def find(cluster: Cluster, hosts: Hosts, name: str) -> Gateway | None:
    """None for a host that is no gateway."""
    network = cluster.services.network
    if not network or name not in network.gateways:
        return None
    others = [each for each in ovn.hosts(network, cluster) if each != name]
    return Gateway(cluster, hosts, name, await first_reachable(hosts, others))
