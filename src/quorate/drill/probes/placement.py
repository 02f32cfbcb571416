"""The Placement probe: each operation creates a trait with a number in its name, which is one row in the database."""

from dataclasses import dataclass

from quorate.drill.clients import load
from quorate.drill.clients.ledger import Found
from quorate.drill.clients.load import Operation
from quorate.drill.clients.record import Write
from quorate.drill.probes import rest
from quorate.drill.probes.administration import Administration

VERSION = {"OpenStack-API-Version": "placement 1.6"}
"""The first version with traits (API history of Placement)."""


@dataclass(frozen=True, kw_only=True)
class Config(rest.Config):
    """The configuration of the process."""

    prefix: str
    """The start of the names of the drill's traits."""


class Client(rest.Client[Config]):
    """The client in the probe's process."""

    async def perform(self, operation: Operation) -> Write:
        """Creates a trait. Status 204 means that it exists: the service itself repeated the request."""
        path = f"/traits/{self._config.prefix}{operation.number}"
        return await self.write(operation, "PUT", path, 201, 204, headers=dict(VERSION))


class Placement(Administration):
    """The drill's part. It finds the traits by the start of their names."""

    module, what, rate, rate_alone, writes = __name__, "traits", 1.0, 4.0, True

    @property
    def _prefix(self) -> str:
        return f"CUSTOM_{self._context.name.upper()}_"

    def config(self, rate: float) -> Config:
        """See `Probe`."""
        return Config(**rest.common(self._context, rate), prefix=self._prefix)

    async def prepare(self) -> None:
        """Checks that the service answers."""
        await self._traits()

    async def read_back(self) -> Found:
        """The numbers of all the drill's traits."""
        return Found([int(name.removeprefix(self._prefix)) for name in await self._traits()])

    async def erase(self) -> None:
        """Deletes the traits."""
        traits = await self._traits()
        await rest.bounded(*(self._send("DELETE", f"/traits/{name}", 204, 404, headers=VERSION) for name in traits))

    async def _traits(self) -> list[str]:
        return await self._list(f"/traits?name=startswith:{self._prefix}", "traits", headers=VERSION)


if __name__ == "__main__":
    load.main("placement", Client, Config)
