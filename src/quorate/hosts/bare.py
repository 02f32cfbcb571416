"""The state of a host that may have no Python, from shell scripts. It serves reports: no change depends on it."""

import contextlib
import json
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from quorate import node
from quorate.errors import HostError
from quorate.hosts.facts import DeviceState, HostState, Release, Request
from quorate.hosts.ssh import Host

FRAME = """\
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
row() {{ printf '\\0%s' "$#" "$@"; }}
{{
{script}
}} </dev/null 2>/dev/null
printf '\\0'
"""
"""A row is the number of its fields, its key and its values. NUL separates them, which no value in a shell has."""

Rows = defaultdict[str, list[list[str]]]


async def rows(host: Host, script: str, *arguments: str) -> Rows:
    """Runs a script of `node/inspection`. Returns the values of its rows, by key. Raises HostError."""
    text = FRAME.format(script=node.source(f"inspection/{script}"))
    answer = await host.run("sh", "-s", "--", *arguments, input=text, timeout=120)
    fields = iter(answer.stdout.split("\0")[1:-1])  # a shell's start-up files may print something
    found: Rows = defaultdict(list)
    with understood(host):
        for count in fields:
            key, *values = [next(fields) for _ in range(int(count))]
            found[key].append(values)
    return found


@contextlib.contextmanager
def understood(host: Host) -> Iterator[None]:
    """Raises HostError if the block can't interpret the host's answer."""
    try:
        yield
    except (ValueError, LookupError, TypeError, AttributeError, StopIteration):
        todo = "Check that it runs Debian with the package iproute2."
        raise HostError("its answer about its system can't be read", where=host.name, todo=todo) from None


async def inspect(host: Host, request: Request) -> tuple[HostState, list[dict[str, Any]]]:
    """The system with the requested addresses, interfaces and devices; and all interfaces as ip(8) describes them.

    Raises HostError.
    """
    found = await rows(host, "bare.sh", *sorted(request.devices))
    with understood(host):
        interfaces = json.loads(found["interfaces"][0][0])
        own = {each["ifname"]: [one["local"] for one in ipv4(each)] for each in interfaces}
        state = HostState(
            host.name,
            hostname=found["hostname"][0][0],
            release=Release(*next(iter(found["release"]), ())),
            free=dict({device: (path, int(free)) for path, device, free in reversed(found["free"])}.values()),
            addresses={each: any(each in some for some in own.values()) for each in sorted(request.addresses)},
            interfaces={name: next(iter(own[name]), "") if name in own else None for name in request.interfaces},
            modules={"drbd": bool(found["drbd"])},
            drbd_version="".join(version for (version,) in found["drbd"]),
            devices={path: _device(found, path) for path in sorted(request.devices)},
        )
    return state, interfaces


def ipv4(interface: dict[str, Any]) -> list[dict[str, Any]]:
    """The IPv4 addresses in ip's description of an interface."""
    return [each for each in interface.get("addr_info", ()) if each.get("family") == "inet"]


def _device(found: Rows, path: str) -> DeviceState | None:
    if not found[f"{path} block"]:
        return next((DeviceState(real, block=False) for (real,) in found[f"{path} real"]), None)
    size, read_only, probed = found[f"{path} block"][0]
    signature = {key: value for key, value in found[f"{path} signature"] if value}
    uses = (tuple(found[f"{path} {key}"][0][0].split()) for key in ("mounted", "holders", "partitions"))
    mounted, holders, partitions = uses
    return DeviceState(
        real=found[f"{path} real"][0][0],
        block=True,
        bytes=int(size),
        read_only=read_only == "1",
        signature=signature,
        ambiguous=probed not in ("0", "2"),
        mounted=mounted,
        holders=holders,
        partitions=partitions,
        blank=None if signature else bool(found[f"{path} zero"]),
    )
