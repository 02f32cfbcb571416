"""Waits until a cluster is ready after a fault or a change, and clears failures that are over.

Pacemaker keeps a failed action in its history for minutes (`failure-timeout`), and the cluster isn't ready for so long.
The callers know the reason for the failures, so these can be cleared: a drill has recorded them, and `apply` has just
started the cluster.
"""

import contextlib
import dataclasses
from dataclasses import dataclass

from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.waiting import Patience
from quorate.live import copies
from quorate.live.readiness import faults, summary, unmet
from quorate.live.reading import read
from quorate.live.state import State
from quorate.progress import Say, without_repeats

EVERY = 2.0
"""Seconds between two inspections. Each starts a process on every node, while the nodes serve clients."""


@dataclass(frozen=True)
class Settled:
    """The result of waiting."""

    ready: bool
    failures: tuple[str, ...]
    """Actions that failed and were cleared, each a sentence."""


async def settle(hosts: Hosts, design: Design, say: Say, limit: float, *, despite_maintenance: bool = False) -> Settled:
    """Waits until only failed actions keep the cluster from being ready, clears them, and waits until it is ready.

    It gives up after `limit` seconds without progress.

    With `despite_maintenance`, nodes in standby or maintenance don't count.
    """
    judge = faults if despite_maintenance else unmet
    failures: dict[str, None] = {}
    say, split = without_repeats(say), {}
    async for patience in Patience(limit, EVERY):
        state = await read(hosts, design)
        split, before = copies.split(design, state), split
        if split and split == before:  # not only for the moment in which DRBD connects
            break
        missing = judge(design, dataclasses.replace(state, failed_actions=()))
        patience.saw(tuple(missing))
        if not missing and not state.failed_actions:
            return Settled(True, tuple(failures))
        if not missing:
            failures |= dict.fromkeys(state.failed_actions)
            await clean_up(hosts, design, state)
        else:
            say(summary(missing))
    return Settled(False, tuple(failures))


async def clean_up(hosts: Hosts, design: Design, state: State) -> None:
    """Clears Pacemaker's failure history. That affects only resources with failures (crm_resource(8), `--cleanup`)."""
    for node in filter(None, (state.dc, *design.hosts)):
        with contextlib.suppress(HostError):
            await (await hosts.host(node)).run("crm_resource", "--cleanup")
            return
