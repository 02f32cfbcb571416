"""Servers that run on two compute nodes, according to the nodes. Nova knows only one host of each."""

import asyncio
import contextlib
from collections import defaultdict
from collections.abc import Collection

from quorate.errors import HostError
from quorate.hosts import Hosts, guests
from quorate.hosts.turns import in_turns

ANSWER_LIMIT = 5.0
"""Seconds. All nodes are asked, also those that are down in Nova, and a dead one must not delay `status` much."""


async def look(hosts: Hosts, names: Collection[str]) -> tuple[list[str], list[str]]:
    """A sentence about each such server, and the nodes that haven't answered."""
    twice, silent = await _find(hosts, names, with_paused=True)
    # One side of a live migration is paused. One look may see the source before the switch, and the target after it.
    for _ in range(2):
        suspects = {name for places in twice.values() for name in places}
        again, lost = await _find(hosts, sorted(suspects), with_paused=False)
        twice, silent = {server: places for server, places in again.items() if server in twice}, silent + lost
    todo = "`quorate audit` names the copy to stop."
    return [
        f"Server {each} runs on {' and '.join(twice[each])}, which can damage its disks. {todo}" for each in twice
    ], silent


async def _find(hosts: Hosts, names: Collection[str], *, with_paused: bool) -> tuple[dict[str, list[str]], list[str]]:
    async def ask(name: str) -> set[str] | None:
        with contextlib.suppress(HostError, TimeoutError):
            async with asyncio.timeout(ANSWER_LIMIT):
                host = await hosts.host(name)
                return {*await guests.running(host)} - {*(() if with_paused else await guests.paused(host))}
        return None

    answers, places = dict(zip(names, await in_turns(hosts, names, ask), strict=True)), defaultdict(list)
    for name, servers in answers.items():
        for server in sorted(servers or ()):
            places[server].append(name)
    silent = [name for name, servers in answers.items() if servers is None]
    return {server: own for server, own in places.items() if own[1:]}, silent
