"""A node gets a copy of all data: Galera's SST, or a full resync of DRBD. Until the end, its data is unusable."""

from quorate.drill.work.work import Work
from quorate.node.galera import start as galera_start
from quorate.operations import standby
from quorate.services.database import galera
from quorate.steps.storage.replication import replica


class StateTransfer(Work):
    """A ready cluster has all data on all nodes, so the drill's own checks cover the result."""

    async def begin(self) -> None:
        """See `Work`."""
        await (self._transfer_to_server() if self.service.servers else self._resync_volume())

    async def _transfer_to_server(self) -> None:
        hosts, joiner = self.drill.hosts, self.others[-1]
        host = await hosts.host(joiner)
        self.undo.push_async_callback(standby.end, hosts, joiner, self.drill.design.hosts)
        await standby.begin(hosts, joiner)
        await host.run("rm", "--", galera.POSITION)
        await standby.end(hosts, joiner, (joiner,))

        async def is_receiving() -> bool:
            await host.run("test", "-e", f"{galera.DATA}/{galera_start.TRANSFER}")
            return True

        await self.await_start(is_receiving)

    async def _resync_volume(self) -> None:
        volume = next(each for each in self.drill.design.volumes if each.name == self.service.volume)
        host = await self.drill.hosts.host(self.others[-1])
        await host.run("drbdadm", "invalidate", volume.name)

        async def is_receiving() -> bool:
            side = await replica(host, volume)
            return side is not None and side.connection == "SyncTarget"

        await self.await_start(is_receiving)
