"""Guardrails of a real cluster: conditions for a fault, and reasons to end a drill early.

A cluster is designed to survive one failure, and the fault is that one. At a second failure, or an outage far beyond
the objective, the drill heals its fault at once and ends as `stopped` with the reason.
"""

import asyncio
import contextlib
import math
import time
from collections.abc import AsyncIterator, Collection, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from quorate import live
from quorate.drill.clients.record import Reader
from quorate.drill.faults import Fencing
from quorate.drill.faults.targets import Target
from quorate.drill.spec import Aborted, Drill
from quorate.errors import HostError, Refused
from quorate.hosts.facts import HostState
from quorate.hosts.inspection import inspect_host
from quorate.hosts.waiting import Patience
from quorate.live.state import State

EVERY = 2.0
"""Seconds between two inspections."""
ANSWER_LIMIT = 5.0
"""Seconds for a node's answer. SSH itself takes longer to detect that a node has lost its power."""
CONFIRMED = 6.0
"""Seconds that a second failure must last: during the election of a DC the cluster reports no state for a moment."""
EXCESS = 3.0
"""A service may be down for this many times its objective."""


def check(drill: Drill, target: Target, lost: Collection[str]) -> None:
    """Checks that the fault breaks at most one node. The cluster and its fencing were found ready before.

    Raises:
        Refused: it breaks more nodes at a time.
    """
    one_by_one = "membership" in drill.fault.needs
    if len(lost) > 1 or (len(target.nodes) > 1 and not one_by_one):
        raise Refused(
            f"{drill.fault.name} on {target} breaks more than one node of a real cluster at a time",
            means="The cluster is designed to survive one failure at a time.",
            todo="Choose one node, or run this drill on a copy of the cluster in the lab: `quorate lab up` creates it.",
        )


@dataclass(frozen=True)
class Watch:
    """The conditions that end a drill."""

    before: State
    """The cluster just before the fault."""
    affected: frozenset[str]
    """The nodes that the fault may affect in any way."""
    limits: Mapping[str, float]
    """By probed service: seconds that it may be down."""

    def second_failures(self, now: State) -> Iterator[str]:
        """Everything broken that isn't an effect of the fault, in sentences."""
        if not any(node.reachable for node in now.nodes.values()):
            yield "no node can be inspected"
            return
        if now.dc is not None and not now.quorate:
            yield "quorum is lost"
        for name, node in now.nodes.items():
            here, was = node.online or node.standby, self.before.nodes[name]
            if now.dc is not None and name not in self.affected and (was.online or was.standby) and not here:
                yield f"{name} has left the cluster"
        for volume, sides in now.replicas.items():
            for host, side in sides.items():
                if host not in self.affected and side.disk != "UpToDate":
                    yield f"the replica of {volume} on {host} is {side.disk}"

    def overdue(self, last_success: Mapping[str, float], now: float) -> Iterator[str]:
        """The services that have been down for too long. `last_success` is the time of each one's last operation."""
        for service, limit in self.limits.items():
            if now - last_success[service] > limit:
                yield f"{service} has been down for {limit:g} s, {EXCESS:g} times its objective"


def watch(drill: Drill, target: Target, lost: Collection[str], before: State) -> Watch:
    """The conditions that end this drill."""
    any_node = drill.fault.fencing is Fencing.ANY_NODE
    return Watch(
        before=before,
        affected=frozenset(drill.design.hosts if any_node else (*target.nodes, *lost)),
        limits={name: EXCESS * drill.cluster.objectives[name].downtime.total_seconds() for name in drill.probed()},
    )


@contextlib.asynccontextmanager
async def guarded(drill: Drill, target: Target, watched: Watch, folder: Path) -> AsyncIterator[None]:
    """Ends the block and heals the fault as soon as a condition of `watched` is true.

    Raises:
        Aborted: that happened.
    """
    task = asyncio.current_task()
    assert task
    watcher, inside = asyncio.create_task(_inspect(drill, watched, folder)), True

    def stop(done: asyncio.Task[str]) -> None:
        if inside and not done.cancelled():
            task.cancel()

    watcher.add_done_callback(stop)
    try:
        yield
    except asyncio.CancelledError:
        if not watcher.done() or watcher.cancelled():
            raise
        await drill.fault.heal(drill.tools, target)  # the block may have been cancelled before it did
        if task.uncancel() > 0:  # cancelled from outside as well
            raise
        raise Aborted(
            f"aborted: {watcher.result()}",
            means=f"This is more than the one failure of the drill. {drill.tools.healing_summary}",
            todo="`quorate status` shows the cluster.",
        ) from None
    finally:
        inside = False
        watcher.cancel()


async def _inspect(drill: Drill, watched: Watch, folder: Path) -> str:
    """Inspects the cluster until there is a reason to end the drill, and returns it."""
    readers = {service: Reader(folder / f"{service}.tsv") for service in watched.limits}
    last_success, first_seen = dict.fromkeys(readers, time.time()), dict[str, float]()
    rounds = Patience(math.inf, EVERY)
    while True:
        await anext(rounds)
        for service, reader in readers.items():
            last_success[service] = max(
                [last_success[service], *(write.ended for write in reader.more() if write.served)]
            )
        if overdue := list(watched.overdue(last_success, time.time())):
            return "; ".join(overdue)
        seen = list(watched.second_failures(await _state(drill)))
        now = time.time()
        first_seen = {failure: first_seen.get(failure, now) for failure in seen}
        if lasting := [failure for failure, since in first_seen.items() if now - since >= CONFIRMED]:
            return "; ".join(lasting)


async def _state(drill: Drill) -> State:
    """The state of the cluster, as reported by the nodes that answer in time."""
    requests = live.requests(drill.design)

    async def ask(node: str) -> HostState | HostError:
        try:
            async with asyncio.timeout(ANSWER_LIMIT):
                return await inspect_host(drill.hosts, node, requests[node])
        except TimeoutError:
            return HostError(f"no answer within {ANSWER_LIMIT:g} s", where=node)
        except HostError as error:
            return error

    return live.interpret(dict(zip(requests, await asyncio.gather(*map(ask, requests)), strict=True)), drill.design)
