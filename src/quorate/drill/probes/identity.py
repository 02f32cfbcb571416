"""The Identity probe: each operation gets a token by password and creates a numbered group in the drill's domain.

It doesn't create projects. Keystone records a revocation event for each deleted project, and reads all events when it
validates a token (keystone/revoke/core.py). So drills would slow down every token for hours.
"""

import json
from dataclasses import dataclass

from quorate.drill.clients import load
from quorate.drill.clients.ledger import Found
from quorate.drill.clients.load import Operation
from quorate.drill.clients.record import Write
from quorate.drill.probes import rest
from quorate.drill.probes.administration import Administration


@dataclass(frozen=True, kw_only=True)
class Config(rest.Config):
    """The configuration of the process."""

    domain: str
    """The ID of the domain."""


class Client(rest.Client[Config]):
    """The client in the probe's process."""

    async def _token(self) -> str:
        return await rest.issue_token(self._identity, self._config.password)

    async def perform(self, operation: Operation) -> Write:
        """Gets a token and creates a group."""
        group = {"name": str(operation.number), "domain_id": self._config.domain}
        return await self.write(operation, "POST", "/v3/groups", 201, json={"group": group})


class Identity(Administration):
    """The drill's part: the domain, and the groups in it."""

    module, what, rate, rate_alone, writes = __name__, "groups", 0.5, 2.0, True
    _domain = ""

    def config(self, rate: float) -> Config:
        """See `Probe`."""
        return Config(**rest.common(self._context, rate), domain=self._domain)

    async def prepare(self) -> None:
        """Creates the domain."""
        answer = await self._send("POST", "/v3/domains", 201, json={"domain": {"name": self._context.name}})
        self._domain = json.loads(answer)["domain"]["id"]

    async def read_back(self) -> Found:
        """The numbers of all groups in the domain."""
        return Found([int(group["name"]) for group in await self._groups()])

    async def erase(self) -> None:
        """Deletes the groups and the domain. Keystone requires that it is disabled first.

        Keystone would delete the groups with the domain, in a request that takes longer than the front waits.
        """
        groups = await self._groups()
        await rest.bounded(*(self._send("DELETE", f"/v3/groups/{each['id']}", 204, 404) for each in groups))
        path = f"/v3/domains/{self._domain}"
        await self._send("PATCH", path, 200, json={"domain": {"enabled": False}})
        await self._send("DELETE", path, 204)

    async def _groups(self) -> list[dict[str, str]]:
        return await self._list(f"/v3/groups?domain_id={self._domain}", "groups")


if __name__ == "__main__":
    load.main("identity", Client, Config)
