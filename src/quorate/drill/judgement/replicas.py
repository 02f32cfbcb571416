"""Both replicas of a volume: DRBD's comparison of the disks."""

import re
import time
from dataclasses import dataclass

from quorate.design.model import Design
from quorate.errors import QuorateError
from quorate.hosts import Host
from quorate.services.parts import Clone, Volume
from quorate.steps.storage.replication import reaches, replica

VERIFY_SECONDS = 1800


@dataclass(frozen=True)
class Verify:
    """The result of `drbdadm verify`."""

    volume: str
    out_of_sync: int
    """KiB that differ."""
    seconds: float


async def verify(host: Host, volume: Volume) -> Verify:
    """Has DRBD compare the checksums of both disks, block by block.

    Raises:
        QuorateError: the comparison took too long, or was interrupted.
    """
    started = time.monotonic()
    since = (await host.run("date", "+%s")).stdout.strip()
    await host.run("drbdadm", "verify", volume.name)

    if not await reaches(host, volume, lambda side: not (side and "Verify" in side.connection), VERIFY_SECONDS):
        raise QuorateError(f"`drbdadm verify {volume.name}` took longer than {VERIFY_SECONDS} s", where=host.name)
    log = (await host.run("journalctl", "--dmesg", f"--since=@{since}", "--output=cat", "--quiet")).stdout
    side = await replica(host, volume)
    if side is None or side.out_of_sync is None or not re.search(rf"drbd{volume.minor}: Online verify +done", log):
        raise QuorateError(f"`drbdadm verify {volume.name}` was interrupted", where=host.name)
    return Verify(volume.name, side.out_of_sync // 1024, time.monotonic() - started)


def movable(design: Design, service: str) -> bool:
    """Whether a service can be switched over: it is active on one node, and not on all of them as a clone."""
    cloned = {resource.primitive.id for resource in design.resources if isinstance(resource, Clone)}
    return service in design.services and design.services[service].active_resource not in cloned
