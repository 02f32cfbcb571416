"""The steps of a drill for `--during` and `--one-out`. Without these options they do nothing.

The node that is out stays in standby until just after the fault. So it returns with old data while the nodes with the
newest data are down, or start.
"""

import contextlib
from collections.abc import AsyncIterator, Awaitable, Collection
from dataclasses import dataclass
from pathlib import Path

from quorate import live
from quorate.design.model import Design
from quorate.drill.faults import Fault
from quorate.drill.faults.overlap import STATE_TRANSFER
from quorate.drill.faults.targets import Target
from quorate.drill.spec import Drill
from quorate.drill.work import KINDS
from quorate.drill.work.work import Work
from quorate.errors import QuorateError
from quorate.hosts.waiting import until
from quorate.live.state import State
from quorate.operations import standby
from quorate.progress import Progress
from quorate.services.database import mariadb


def obstacle(fault: Fault, design: Design) -> str:
    """Why the cluster doesn't allow this overlap, as a clause; empty if it does."""
    if not fault.overlaps:
        return ""
    if mariadb.NAME not in design.services:
        return "the cluster has no database"
    if fault.during == STATE_TRANSFER and fault.one_out and len(design.services[mariadb.NAME].hosts) < 3:
        return "with one of two nodes out, no node is left to receive the data"
    packages = design.hosts[design.services[mariadb.NAME].hosts[0]].packages
    if fault.during in ("backup", "restore") and not {*mariadb.BACKUP_PACKAGES} <= {*packages}:
        return "the database has no `backup` in the cluster file"
    return ""


@dataclass
class Overlap:
    """The steps, in their order."""

    drill: Drill
    work: Work
    out: str | None
    progress: Progress
    has_resumed: bool = False

    async def begin(self) -> None:
        """Takes the node out and starts the work. Returns when it is time for the fault. Raises QuorateError."""
        hosts, name = self.drill.hosts, self.drill.fault.during
        if self.out:
            with self.progress.phase(f"Putting {self.out} in standby"):
                self.work.undo.push_async_callback(self.bring_back, ())
                await standby.begin(hosts, self.out)
        if name:
            with self.progress.phase(f"Starting the work: {name}"):
                await self.work.begin()

    async def bring_back(self, lost: Collection[str]) -> None:
        """Ends the standby, if a node that isn't lost can do that."""
        if self.out:
            await standby.end(self.drill.hosts, self.out, (n for n in self.drill.design.hosts if n not in lost))

    async def resume(self) -> list[str]:
        """Waits for all nodes, and for the end of the work. Returns the problems, in sentences."""
        if not self.drill.fault.overlaps:
            return []
        with self.progress.phase("All nodes are members again"):
            if not await until(self._are_online, self.drill.patience, every=1):
                return [f"not all nodes were members again within {self.drill.patience:g} s"]
        if not self.drill.fault.during:
            return []
        with self.progress.phase(f"End of the work: {self.drill.fault.during}"):
            problems = await _with_errors(self.work.resume())
        self.has_resumed = not problems
        return problems

    async def verify(self) -> list[str]:
        """Checks the result of the work in a ready cluster. Returns the problems, in sentences."""
        if not self.has_resumed:
            return []
        with self.progress.phase(f"Checking the result of the work: {self.drill.fault.during}"):
            return await _with_errors(self.work.verify())

    async def _are_online(self) -> bool:
        """An earlier end of the standby may be lost with the partition in which it was written."""
        state = await live.read(self.drill.hosts, self.drill.design)
        if self.out and state.dc and state.nodes[self.out].standby:
            await standby.end(self.drill.hosts, self.out, (state.dc,))
        return all(node.online for node in state.nodes.values())


async def _with_errors(step: Awaitable[list[str]]) -> list[str]:
    """A failure of the work breaks the drill, which still searches for the acknowledged writes."""
    try:
        return await step
    except QuorateError as error:
        return [error.what]


@contextlib.asynccontextmanager
async def prepared(
    drill: Drill, target: Target, state: State, folder: Path, progress: Progress
) -> AsyncIterator[Overlap]:
    """The steps, for the block. At its end no node is in standby, and the work has stopped."""
    active, others = "", []
    if drill.fault.overlaps:  # otherwise the cluster may have no database
        active = state.active[mariadb.NAME] or ""
        assert active, "the cluster is ready"
        others = [node for node in drill.design.services[mariadb.NAME].hosts if node != active]
    out = max(reversed(others), key=lambda node: node not in target.nodes) if drill.fault.one_out else None
    async with contextlib.AsyncExitStack() as undo:
        kind = KINDS[drill.fault.during] if drill.fault.during else Work
        work = kind(drill, folder, active, tuple(node for node in others if node != out), undo)
        yield Overlap(drill, work, out, progress)
