"""The drill's part of the probes for OpenStack's APIs: the administrator's requests before and after the load."""

import json
from functools import cached_property
from typing import TYPE_CHECKING, Any

from quorate.drill.clients.probe import Probe
from quorate.drill.probes.rest import ADMIN
from quorate.errors import HostError
from quorate.openstack_api import Failed
from quorate.progress import Silent

if TYPE_CHECKING:
    from quorate.openstack_api.client import Cloud


class Administration(Probe):
    """A base class. It sends each request once, as the administrator, and raises HostError if that fails."""

    @cached_property
    def _cloud(self) -> "Cloud":
        from quorate.openstack_api.client import Cloud  # here, because the probe's process doesn't need it

        return Cloud(self._context.services, self._context.secret(ADMIN), self._context.authority, Silent())

    async def _send(self, method: str, path: str, *expected: int, **more: Any) -> bytes:
        try:
            return await self._cloud.send(self._context.service.name, method, path, *expected, **more)
        except Failed as failed:
            raise HostError(failed.detail, where=self._cloud.urls[self._context.service.name]) from failed

    async def _list(self, path: str, key: str, **more: Any) -> list[Any]:
        """The items of all pages. `next` is a path in Glance and a URL in Keystone."""
        items, url = [], self._cloud.urls[self._context.service.name]
        while path:
            page = json.loads(await self._send("GET", path, 200, **more))
            items += page[key]
            path = (page.get("next") or (page.get("links") or {}).get("next") or "").removeprefix(url)
            if path[:1] not in ("", "/") or path.startswith("//"):
                raise HostError(f"the next page of {key} is on another server: {path}", where=url)
        return items
