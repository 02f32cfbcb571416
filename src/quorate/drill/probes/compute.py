"""The Compute probe: each operation creates an empty host aggregate with a numbered name.

Like a new server, it needs a row in the database of Nova's API, and a message to the schedulers. But afterwards it
takes no processor time on any node, and no quota limits it.

A busy Nova takes many seconds for a request. So this probe is slow, and sends few requests at a time.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from quorate.drill.clients import load
from quorate.drill.clients.ledger import Found
from quorate.drill.clients.load import Operation
from quorate.drill.clients.record import Write
from quorate.drill.probes import rest
from quorate.drill.probes.administration import Administration
from quorate.errors import HostError

PATH = "/v2.1/os-aggregates"
IN_FLIGHT = 12
"""As many as become due within the time-out at the usual rate."""
READ_LIMIT = 120.0
"""Seconds in which Nova must list the aggregates once. Single requests fail while it is busy."""
PAUSE = 3.0


@dataclass(frozen=True, kw_only=True)
class Config(rest.Config):
    """The configuration of the process."""

    prefix: str
    """The start of the names of the drill's aggregates."""
    in_flight: int = IN_FLIGHT


class Client(rest.Client[Config]):
    """The client in the probe's process."""

    async def perform(self, operation: Operation) -> Write:
        """Creates an aggregate."""
        wanted = {"aggregate": {"name": f"{self._config.prefix}{operation.number}"}}
        return await self.write(operation, "POST", PATH, 200, json=wanted)


class Compute(Administration):
    """The drill's part. It finds the aggregates by the start of their names."""

    module, what, rate, rate_alone, writes = __name__, "aggregates", 0.2, 0.5, True

    @property
    def _prefix(self) -> str:
        return f"{self._context.name}_"

    def config(self, rate: float) -> Config:
        """See `Probe`."""
        return Config(**rest.common(self._context, rate), prefix=self._prefix)

    async def prepare(self) -> None:
        """Checks that the service answers."""
        await self._aggregates()

    async def read_back(self) -> Found:
        """The numbers of all the drill's aggregates."""
        return Found([int(name.removeprefix(self._prefix)) for name in (await self._aggregates()).values()])

    async def erase(self) -> None:
        """Deletes the aggregates."""
        await rest.bounded(*(self._send("DELETE", f"{PATH}/{id_}", 200, 404) for id_ in await self._aggregates()))

    async def _aggregates(self) -> Mapping[int, str]:
        """The names of the drill's aggregates, by ID. Raises HostError."""
        from quorate.hosts.waiting import Patience  # here, so that the probe's process starts quickly

        async for patience in Patience(READ_LIMIT, PAUSE):
            try:
                found = {each["id"]: str(each["name"]) for each in await self._list(PATH, "aggregates")}
                break
            except HostError:
                if patience.is_over:
                    raise
        return {id_: name for id_, name in found.items() if name.startswith(self._prefix)}


if __name__ == "__main__":
    load.main("compute", Client, Config)
