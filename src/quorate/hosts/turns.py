"""Work on hundreds of hosts, with a limited number of connections.

All logins at once would exceed their time limits, and each connection takes open files here and on a jump host.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection
from typing import TypeVar

from quorate.errors import HostError
from quorate.hosts.ssh import Host, Hosts

T = TypeVar("T")

AT_ONCE = 32


async def in_turns(hosts: Hosts, names: Collection[str], work: Callable[[str], Awaitable[T]]) -> list[T]:
    """The results of the work for each host, in their order. Few hosts keep their connections for later work."""
    turns = asyncio.Semaphore(AT_ONCE)

    async def in_turn(name: str) -> T:
        async with turns:
            with hosts.briefly(name):
                return await work(name)

    return await asyncio.gather(*map(in_turn if len(names) > AT_ONCE else work, names))


async def first_reachable(hosts: Hosts, names: Collection[str]) -> Host:
    """The first of these hosts that accepts the login. Raises the HostError of the last one."""
    failure = HostError("there is no host to ask")
    for name in names:
        try:
            return await hosts.host(name)
        except HostError as error:
            failure = error
    raise failure
