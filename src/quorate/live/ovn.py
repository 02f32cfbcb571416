"""OVN's servers that wait for others, chassis without a connection, and broken tunnels. Their units run in all cases.

The cluster's state lacks this: it costs a connection to each compute node.
"""

import asyncio
import contextlib
import json
import re
from collections.abc import Awaitable, Callable, Collection

from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts, Result
from quorate.hosts.turns import in_turns
from quorate.services.network import chassis, ovn

ANSWER_LIMIT = 5.0
"""Seconds. Without an answer the state is unknown, and this module reports nothing."""
REPEAT_AFTER = 5.0
"""Seconds: longer than an election, and than the next attempt of a chassis after it."""
RESET = "ovn-appctl --target=ovn-controller sb-cluster-state-reset"
MEMBER, ALONE, JOINING = "\nStatus: cluster member\n", "\nStatus: disconnected from", "\nStatus: joining cluster\n"
"""In the output of `cluster/status`: a server with data, the same after a failed election, and one without data."""
RECOVER = "`quorate recover network`"
TUNNELS = (
    *("ovs-vsctl", "--timeout=4", "--format=json"),
    *("--", "--columns=name", "find", "Interface", "bfd_status:forwarding=false"),
    *("--", "--columns=name,external_ids", "find", "Port", 'external_ids:ovn-chassis-id!=""'),
)
"""Prints two tables: the tunnels that fail their BFD checks, and the peers of all tunnels."""


async def faults(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    """The faults on these hosts that are still there after `REPEAT_AFTER`, each a sentence."""
    return await _lasting(lambda: _read(hosts, design, names))


async def broken_tunnels(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    """The same for the tunnels between these hosts. OVN monitors only those of a router's gateways."""
    return await _lasting(lambda: _tunnels(hosts, design, names))


async def _lasting(read: Callable[[], Awaitable[list[str]]]) -> list[str]:
    if not await read():
        return []
    await asyncio.sleep(REPEAT_AFTER)
    return await read()


def of_server(database: str, host: str, status: str) -> str:
    """Why a server can't be used, from the output of `cluster/status`; empty if it can."""
    found = re.search(r"^Status: (.*)$", status, re.MULTILINE)
    if found is None or (found[1] == "cluster member" and "\nLeader: unknown\n" not in status):
        return ""
    if JOINING in status:
        waits = "has no data, and waits for a majority of the servers with data"
        return f"{database} on {host} {waits}. If two have lost theirs, run {RECOVER}."
    return f"{database} on {host} has no leader, and waits for a majority of the servers with data."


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


async def _read(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    async def server(database: ovn.Database, name: str) -> str:
        return of_server(database.name, name, await server_status(hosts, database, name))

    async def recovery(name: str) -> str:
        mark = await _ask(hosts, name, "test", "-e", ovn.UNSYNCHRONISED)
        if mark is None or mark.status:
            return ""
        return f"OVN may lack changes of Neutron, as its recovery on {name} hasn't finished. Run {RECOVER} again."

    async def client(name: str) -> str:
        answer = await _ask(hosts, name, "ovn-appctl", "--timeout=4", "--target=ovn-controller", "connection-status")
        why = "`journalctl -u ovn-controller` there shows why."
        if answer and answer.status:
            return f"ovn-controller on {name} doesn't answer, so that host gets no changes of networks. {why}"
        if answer and answer.stdout.strip() == "not connected":
            effect = f"{name} isn't connected to OVN's database, and gets no changes of networks."
            return f"{effect} {why} If the database is new, run there: {RESET}"
        return ""

    on = _having(design, ovn.NORTHBOUND.unit, names)
    found = await asyncio.gather(*(server(each, name) for each in ovn.DATABASES for name in on), *map(recovery, on))
    if not any(found):  # they would explain the disconnected chassis
        found = await in_turns(hosts, _having(design, chassis.CONTROLLER, names), client)
    return [sentence for sentence in found if sentence] or await _tunnels(hosts, design, names)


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
