"""Both replicas of a volume: the planned switch-over to the other one, and DRBD's comparison of the disks."""

import contextlib
import re
import time
from collections.abc import Sequence
from dataclasses import dataclass

from quorate import live
from quorate.design.model import Design
from quorate.errors import HostError, QuorateError
from quorate.hosts import Host, Hosts
from quorate.hosts.waiting import until
from quorate.services.parts import Clone, Volume

SWITCH_OVER_SECONDS = 120
VERIFY_SECONDS = 1800


@dataclass(frozen=True)
class Verify:
    """The result of `drbdadm verify`."""

    volume: str
    out_of_sync: int
    """KiB that differ."""
    seconds: float


async def switch_over(hosts: Hosts, design: Design, service: str, to: str) -> None:
    """Moves a service to its other node, as for maintenance, and removes the constraint that this needs.

    Raises:
        QuorateError: it was not active there in time.
        HostError: the constraint could not be removed.
    """
    resource, role = _resource_to_move(design, service)

    async def arrived() -> bool:
        return (await live.read(hosts, design)).active.get(service) == to

    try:
        await (await hosts.host(to)).run("crm_resource", "--resource", resource, "--move", "--node", to, *role)
        if not await until(arrived, SWITCH_OVER_SECONDS):
            raise QuorateError(
                f"{service} did not move to {to} within {SWITCH_OVER_SECONDS} s",
                where=to,
                todo="`quorate status` shows the reason",
            )
    finally:
        await _clear(hosts, (to, *(node for node in design.hosts if node != to)), resource)


async def _clear(hosts: Hosts, nodes: Sequence[str], resource: str) -> None:
    """Removes the constraint of a move on the first node that can do it. Raises HostError if none can."""
    for node in nodes:
        with contextlib.suppress(HostError):
            await (await hosts.host(node)).run("crm_resource", "--resource", resource, "--clear")
            return
    raise HostError(
        f"the constraint that moved {resource} could not be removed on any node",
        means=f"It keeps {resource} on its current node for as long as that node is a member.",
        todo=f"Once a node answers, run this there: crm_resource --resource {resource} --clear",
    )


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


def _resource_to_move(design: Design, service: str) -> tuple[str, tuple[str, ...]]:
    """The service's promotable clone, which the other resources follow; otherwise the resource that clients use."""
    own = design.services[service]
    for resource in design.resources:
        if isinstance(resource, Clone) and resource.id in own.resources and resource.meta.get("promotable") == "true":
            return resource.id, ("--promoted",)
    return own.active_resource, ()


async def _connection(host: Host, volume: Volume) -> dict[str, str]:
    """The state of a volume in /proc/drbd, in the format of DRBD 8.4."""
    text = (await host.run("cat", "/proc/drbd")).stdout
    return parse_proc_drbd(text, volume.minor)


def parse_proc_drbd(text: str, minor: int) -> dict[str, str]:
    """The `key:value` words of one volume: cs, ro, ds, oos and others."""
    of_minor = re.search(rf"^ *{minor}: (.*(?:\n {{4}}.*)*)", text, re.MULTILINE)
    return dict(re.findall(r"\b([a-z]+):(\S+)", of_minor[1])) if of_minor else {}
