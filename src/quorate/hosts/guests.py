"""The virtual machines that run on a host.

The process table is the evidence. Nova's state can be wrong, and QEMU keeps running while libvirt is down.
"""

import re
from collections.abc import Collection

from quorate.hosts.ssh import Host
from quorate.hosts.waiting import until

QEMU = re.compile(r"^\S*(?:qemu|kvm)[^\s/]* (?:.* )?-uuid ([-0-9a-f]{36})\b", re.MULTILINE)
VIRSH = ("virsh", "--connect=qemu:///system")
SHUTDOWN_TIMEOUT = 120.0


async def running(host: Host) -> list[str]:
    """Their UUIDs, paused ones included. Raises HostError."""
    return sorted(QEMU.findall((await host.run("ps", "-e", "-ww", "-o", "args=")).stdout))


async def shut_down(host: Host, servers: Collection[str]) -> None:
    """Asks the guests to shut down, and cuts the power of those that don't. Raises HostError."""

    async def are_off() -> bool:
        left = [each for each in await running(host) if each in servers]
        for each in left:  # again and again, because a booting guest misses the request
            await host.run(*VIRSH, "shutdown", each, check=False)
        return not left

    if not await until(are_off, SHUTDOWN_TIMEOUT, every=3):
        for each in {*servers}.intersection(await running(host)):
            await host.run(*VIRSH, "destroy", each)


async def paused(host: Host) -> list[str]:
    """The UUIDs of those that libvirt shows as paused; none if it doesn't answer. Raises HostError."""
    command = ("timeout", "2", *VIRSH, "--readonly", "list", "--state-paused", "--uuid")
    return (await host.run(*command, check=False)).stdout.split()
