"""The virtual machines that run on a host.

The process table is the evidence. Nova's state can be wrong, and QEMU keeps running while libvirt is down.
"""

import re

from quorate.hosts.ssh import Host

QEMU = re.compile(r"^\S*(?:qemu|kvm)[^\s/]* (?:.* )?-uuid ([-0-9a-f]{36})\b", re.MULTILINE)


async def running(host: Host) -> list[str]:
    """Their UUIDs, paused ones included. Raises HostError."""
    return sorted(QEMU.findall((await host.run("ps", "-e", "-ww", "-o", "args=")).stdout))


async def paused(host: Host) -> list[str]:
    """The UUIDs of those that libvirt shows as paused; none if it doesn't answer. Raises HostError."""
    command = ("timeout", "2", "virsh", "--readonly", "--connect=qemu:///system", "list", "--state-paused", "--uuid")
    return (await host.run(*command, check=False)).stdout.split()
