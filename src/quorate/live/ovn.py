"""The state of OVN's servers and tunnels, for procedures that must ask the hosts themselves before a change."""

import asyncio
import contextlib
import json
from collections.abc import Collection

from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts, Result
from quorate.hosts.turns import in_turns
from quorate.services.network import chassis, ovn

ANSWER_LIMIT = 5.0
"""Seconds. Without an answer the state is unknown, and this module reports nothing."""
REPEAT_AFTER = 5.0
"""Seconds: longer than a new BFD session takes."""
MEMBER, ALONE, JOINING = "\nStatus: cluster member\n", "\nStatus: disconnected from", "\nStatus: joining cluster\n"
"""In the output of `cluster/status`: a server with data, the same after a failed election, and one without data."""
TUNNELS = (
    *("ovs-vsctl", "--timeout=4", "--format=json"),
    *("--", "--columns=name", "find", "Interface", "bfd_status:forwarding=false"),
    *("--", "--columns=name,external_ids", "find", "Port", 'external_ids:ovn-chassis-id!=""'),
)
"""Prints two tables: the tunnels that fail their BFD checks, and the peers of all tunnels."""


async def broken_tunnels(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    """Those between these hosts that last for `REPEAT_AFTER`. OVN monitors only the tunnels of a router's gateways."""
    if not await _tunnels(hosts, design, names):
        return []
    await asyncio.sleep(REPEAT_AFTER)
    return await _tunnels(hosts, design, names)


def server_hosts(design: Design) -> tuple[str, ...]:
    """The hosts with a server of each database."""
    return tuple(_having(design, ovn.NORTHBOUND.unit, design.hosts))


async def server_status(hosts: Hosts, database: ovn.Database, name: str) -> str:
    """The output of `cluster/status`; empty without an answer."""
    answer = await _ask(hosts, name, "ovs-appctl", f"--target={database.control}", "cluster/status", database.name)
    return answer.stdout if answer else ""


def _having(design: Design, unit: str, names: Collection[str]) -> list[str]:
    return [name for name in names if any(each.name == unit for each in design.all_hosts[name].units)]


async def _ask(hosts: Hosts, name: str, *argv: str) -> Result | None:
    with contextlib.suppress(HostError, TimeoutError):
        async with asyncio.timeout(ANSWER_LIMIT):
            return await (await hosts.host(name)).run(*argv, check=False)
    return None


async def _tunnels(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    """Both ends must report a tunnel. Otherwise its peer is down, or doesn't monitor it yet."""
    by_id = {chassis.chassis_id(name, design.cluster): name for name in _having(design, chassis.CONTROLLER, names)}

    async def lost_peers(name: str) -> set[str]:
        if not (answer := await _ask(hosts, name, *TUNNELS)) or answer.status:
            return set()
        down, ports = (json.loads(line)["data"] for line in answer.stdout.splitlines()[-2:])
        ids = (dict(pairs)["ovn-chassis-id"].partition("@")[0] for port, (_, pairs) in ports if [port] in down)
        return {by_id[each] for each in ids if each in by_id}

    lost, found = dict(zip(by_id.values(), await in_turns(hosts, by_id.values(), lost_peers), strict=True)), []
    for name in sorted(lost, key=lambda each: -len(lost[each])):
        if peers := ", ".join(sorted(each for each in lost.pop(name) if name in lost.get(each, ()))):
            found.append(
                f"{name} has no working tunnel to {peers}, so servers may be cut off from their routers. "
                f"Check UDP port {chassis.TUNNELS} between them, and `ovs-appctl bfd/show` there."
            )
    return found
