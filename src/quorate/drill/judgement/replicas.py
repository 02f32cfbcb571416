"""Both replicas of a volume: DRBD's comparison of the disks."""

import re
import time
from dataclasses import dataclass

from quorate.design.model import Design
from quorate.errors import QuorateError
from quorate.hosts import Host
from quorate.hosts.waiting import until
from quorate.services.parts import Clone, Volume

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

    async def ended() -> bool:
        return not (await _connection(host, volume))["cs"].startswith("Verify")

    if not await until(ended, VERIFY_SECONDS):
        raise QuorateError(f"`drbdadm verify {volume.name}` took longer than {VERIFY_SECONDS} s", where=host.name)
    log = (await host.run("journalctl", "--dmesg", f"--since=@{since}", "--output=cat", "--quiet")).stdout
    if not re.search(rf"drbd{volume.minor}: Online verify +done", log):
        raise QuorateError(f"`drbdadm verify {volume.name}` was interrupted", where=host.name)
    return Verify(volume.name, int((await _connection(host, volume))["oos"]), time.monotonic() - started)


def movable(design: Design, service: str) -> bool:
    """Whether a service can be switched over: it is active on one node, and not on all of them as a clone."""
    cloned = {resource.primitive.id for resource in design.resources if isinstance(resource, Clone)}
    return service in design.services and design.services[service].active_resource not in cloned


async def _connection(host: Host, volume: Volume) -> dict[str, str]:
    """The state of a volume in /proc/drbd, in the format of DRBD 8.4."""
    text = (await host.run("cat", "/proc/drbd")).stdout
    return parse_proc_drbd(text, volume.minor)


def parse_proc_drbd(text: str, minor: int) -> dict[str, str]:
    """The `key:value` words of one volume: cs, ro, ds, oos and others."""
    of_minor = re.search(rf"^ *{minor}: (.*(?:\n {{4}}.*)*)", text, re.MULTILINE)
    return dict(re.findall(r"\b([a-z]+):(\S+)", of_minor[1])) if of_minor else {}
