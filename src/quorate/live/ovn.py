"""The state of OVN's servers and tunnels, for procedures that must ask the hosts themselves before a change."""

import asyncio
import contextlib
from collections.abc import Collection

from quorate import node
from quorate.design import health
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.turns import in_turns
from quorate.node.health import paths
from quorate.services.network import chassis, ovn

ANSWER_LIMIT = 5.0
"""Seconds. Without an answer the state is unknown, and this module reports nothing."""
REPEAT_AFTER = 5.0
"""Seconds: longer than a new BFD session takes."""
MEMBER, ALONE, JOINING = "\nStatus: cluster member\n", "\nStatus: disconnected from", "\nStatus: joining cluster\n"
"""In the output of `cluster/status`: a server with data, the same after a failed election, and one without data."""


async def broken_tunnels(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    """Those between these hosts that last for `REPEAT_AFTER`."""
    if not await _tunnels(hosts, design, names):
        return []
    await asyncio.sleep(REPEAT_AFTER)
    return await _tunnels(hosts, design, names)


def server_hosts(design: Design) -> tuple[str, ...]:
    """The hosts with a server of each database."""
    return tuple(_having(design, ovn.NORTHBOUND.unit, design.hosts))


async def server_status(hosts: Hosts, database: ovn.Database, name: str) -> str:
    """The output of `cluster/status`; empty without an answer."""
    command = ("ovs-appctl", f"--target={database.control}", "cluster/status", database.name)
    with contextlib.suppress(HostError, TimeoutError):
        async with asyncio.timeout(ANSWER_LIMIT):
            return (await (await hosts.host(name)).run(*command, check=False)).stdout
    return ""


def _having(design: Design, unit: str, names: Collection[str]) -> list[str]:
    return [name for name in names if any(each.name == unit for each in design.all_hosts[name].units)]


async def _tunnels(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    """By the test and the rules of the health monitor."""
    found = {}

    async def test(name: str) -> None:
        with contextlib.suppress(HostError, TimeoutError):
            async with asyncio.timeout(ANSWER_LIMIT):
                found[name] = await (await hosts.host(name)).python(node.program("health/ovn"), {})

    await in_turns(hosts, _having(design, chassis.CONTROLLER, names), test)
    conditions = paths.compare_tunnels(health.settings_of(design), found) if found else ()
    return sorted(each.text for each in conditions if each.is_fault)
