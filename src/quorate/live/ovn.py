"""OVN's servers that wait for others, and chassis without a connection to them. Their units run in both cases.

Only `status` asks this: it costs a connection to each compute node.
"""

import asyncio
import contextlib
import re
from collections.abc import Collection

from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.services import chassis, ovn

ANSWER_LIMIT = 5.0
"""Seconds. Without an answer the state is unknown, and this module reports nothing."""
REPEAT_AFTER = 5.0
"""Seconds: longer than an election, and than the next attempt of a chassis after it."""
RESET = "ovn-appctl --target=ovn-controller sb-cluster-state-reset"


async def faults(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    """The faults on these hosts that are still there after `REPEAT_AFTER`, each a sentence."""
    if not await _read(hosts, design, names):
        return []
    await asyncio.sleep(REPEAT_AFTER)
    return await _read(hosts, design, names)


def of_server(database: str, host: str, status: str) -> str:
    """Why a server can't be used, from the output of `cluster/status`; empty if it can."""
    found = re.search(r"^Status: (.*)$", status, re.MULTILINE)
    if found is None or (found[1] == "cluster member" and "\nLeader: unknown\n" not in status):
        return ""
    if found[1] == "joining cluster":
        return f"{database} on {host} has no data, and waits for a majority of the servers with data."
    return f"{database} on {host} has no leader, and waits for a majority of the servers with data."


async def _read(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    async def ask(name: str, *argv: str) -> str:
        with contextlib.suppress(HostError, TimeoutError):
            async with asyncio.timeout(ANSWER_LIMIT):
                return (await (await hosts.host(name)).run(*argv)).stdout
        return ""

    def having(unit: str) -> list[str]:
        return [name for name in names if any(each.name == unit for each in design.all_hosts[name].units)]

    async def server(database: ovn.Database, name: str) -> str:
        status = await ask(name, "ovs-appctl", f"--target={database.control}", "cluster/status", database.name)
        return of_server(database.name, name, status)

    servers = await asyncio.gather(*(server(each, name) for each in ovn.DATABASES for name in having(each.unit)))
    if any(servers):  # they explain the disconnected chassis
        return [sentence for sentence in servers if sentence]
    clients = having(chassis.CONTROLLER)
    states = await asyncio.gather(
        *(ask(name, "ovn-appctl", "--target=ovn-controller", "connection-status") for name in clients)
    )
    return [
        f"{name} isn't connected to OVN's database, and gets no changes of networks. `journalctl -u ovn-controller` "
        f"there shows why. If the database is new, run there: {RESET}"
        for name, state in zip(clients, states, strict=True)
        if state.strip() == "not connected"
    ]
