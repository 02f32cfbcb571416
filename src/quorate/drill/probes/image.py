"""The Image probe: each operation creates an image with its number as content, uploads it, and downloads it.

The upload decides whether the operation is acknowledged. A failed download is recorded as its detail. A rejected or
interrupted upload leaves an image without data, which doesn't count as found.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from quorate.drill.clients import load
from quorate.drill.clients.ledger import Found
from quorate.drill.clients.load import Operation
from quorate.drill.clients.record import Outcome, Write
from quorate.drill.probes import rest
from quorate.drill.probes.administration import Administration
from quorate.drill.probes.rest import Failed

SIZE = 16384
"""Bytes of an image: several blocks, so that a partial write shows."""
OCTETS = {"Content-Type": "application/octet-stream"}
NO_DATA = (204, 404, 410)
"""Glance's status codes for an image without data."""


def content(number: int) -> bytes:
    """The content of an image."""
    line = f"{number}\n".encode()
    return (line * (SIZE // len(line) + 1))[:SIZE]


@dataclass(frozen=True, kw_only=True)
class Config(rest.Config):
    """The configuration of the process."""

    tag: str
    """The tag of the drill's images."""


class Client(rest.Client[Config]):
    """The client in the probe's process."""

    async def perform(self, operation: Operation) -> Write:
        """Creates an image, uploads it and downloads it."""
        try:
            token = await self._token()
            path = await self._create(operation.number, token)
        except Failed as failed:
            self._forget_rejected(failed)
            return operation.finish(Outcome.REFUSED, failed.detail)
        operation.mark_sent()
        data = content(operation.number)
        try:
            await self._rest.ask("PUT", path, 204, token=token, headers=OCTETS, content=data)
        except Failed as failed:
            self._forget_rejected(failed)
            return operation.finish(failed.outcome, failed.detail)
        try:
            response = await self._rest.ask("GET", path, 200, token=token)
        except Failed as failed:
            return operation.finish(Outcome.ACKNOWLEDGED, f"not read back: {failed.detail}")
        return operation.finish(
            Outcome.ACKNOWLEDGED, "" if response.content == data else "different data was read back"
        )

    async def _create(self, number: int, token: str) -> str:
        """Creates an image without data. Returns the path for its data."""
        wanted = {
            "name": str(number),
            "tags": [self._config.tag],
            "disk_format": "raw",
            "container_format": "bare",
            "visibility": "private",
        }
        response = await self._rest.ask("POST", "/v2/images", 201, token=token, json=wanted)
        return f"/v2/images/{response.json()['id']}/file"


class Image(Administration):
    """The drill's part. It finds the images by their tag, and compares their data."""

    module, what, rate, rate_alone, writes = __name__, "images", 0.5, 1.0, True

    def config(self, rate: float) -> Config:
        """See `Probe`."""
        return Config(**rest.common(self._context, rate), tag=self._context.name)

    async def prepare(self) -> None:
        """Checks that the service answers."""
        await self._images()

    async def read_back(self) -> Found:
        """The numbers of all images with complete and correct data."""
        found = await rest.bounded(*map(self._read, await self._images()))
        return Found([number for number in found if number is not None])

    async def erase(self) -> None:
        """Deletes the images."""
        paths = [f"/v2/images/{image['id']}" for image in await self._images()]
        await rest.bounded(*(self._send("DELETE", path, 204, 404) for path in paths))

    async def _images(self) -> list[Mapping[str, Any]]:
        return await self._list(f"/v2/images?tag={self._context.name}&limit=500", "images")

    async def _read(self, image: Mapping[str, Any]) -> int | None:
        """The number of an image if its data is complete and correct."""
        if image["status"] != "active":
            return None
        data, number = await self._send("GET", f"/v2/images/{image['id']}/file", 200, *NO_DATA), int(image["name"])
        return number if data == content(number) else None


if __name__ == "__main__":
    load.main("image", Client, Config)
