"""The steps of a drill for `--servers`. Without that option they do nothing."""

import asyncio
import contextlib
import dataclasses
import json
from collections.abc import AsyncIterator
from pathlib import Path

from quorate.drill.server.batch import INTERVAL, Batch
from quorate.drill.spec import Drill
from quorate.errors import HostError
from quorate.openstack_api import Failed
from quorate.openstack_api.client import Cloud
from quorate.progress import Progress
from quorate.services.identity import ADMIN_SECRET

RECORD = "servers.json"


class NewServers:
    """The steps without servers."""

    async def begin(self) -> None:
        """Starts the requests, and returns when it is time for the fault."""

    async def await_builds(self) -> list[str]:
        """Waits for the servers, once. Returns the problems, in sentences."""
        return []

    async def delete(self) -> list[str]:
        """Deletes the servers. Returns the problems, in sentences."""
        return []


@dataclasses.dataclass
class _Requested(NewServers):
    cloud: Cloud
    batch: Batch
    requests: asyncio.Task[None] | None = None

    async def begin(self) -> None:
        with self.cloud.phase(f"Requesting a new server every {INTERVAL:g} s"):
            self.requests = asyncio.create_task(self.batch.request())
            await self.batch.under_way.wait()

    async def await_builds(self) -> list[str]:
        if self.requests is None:
            return []
        with self.cloud.phase("New servers built"):
            await self.requests
            self.requests = None
            return await self.batch.await_builds()

    async def delete(self) -> list[str]:
        with self.cloud.phase("Deleting the new servers, and searching for their ports, volumes and allocations"):
            return await self.batch.delete()


@contextlib.asynccontextmanager
async def prepared(drill: Drill, folder: Path, progress: Progress) -> AsyncIterator[NewServers]:
    """The steps, for the block. Saves the result of each request at its end. Raises HostError."""
    if not drill.servers or drill.server is None:
        yield NewServers()
        return
    cloud = Cloud(drill.design.services, drill.secret(ADMIN_SECRET), drill.authority, progress)
    steps = _Requested(cloud, Batch(cloud, drill.servers, with_volumes=drill.server.has_volume))
    try:
        with cloud.phase(f"Preparing {drill.servers} new servers"):
            await steps.batch.prepare()
        yield steps
    except Failed as failed:
        todo = "The next drill with --servers deletes the servers that are left."
        raise HostError(failed.detail, where="--servers", todo=todo) from failed
    finally:
        if steps.requests:
            steps.requests.cancel()
        results = [dataclasses.asdict(each) for each in steps.batch.requested]
        (folder / RECORD).write_text(json.dumps(results, indent=2) + "\n")
