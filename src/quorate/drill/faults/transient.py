"""Programs, timers and transient systemd units that a drill runs on nodes, and common steps of healing."""

import asyncio
import contextlib

from quorate.drill.faults.fault import DURATION, Tools
from quorate.drill.faults.targets import Target
from quorate.errors import HostError

FAILURE_COUNTS = "^(fail-count|last-failure)-"
"""The node attributes in which Pacemaker counts failures."""


async def run(tools: Tools, target: Target, *argv: str) -> None:
    """Runs a program on all nodes at once."""
    assert tools.commands
    await asyncio.gather(*(tools.commands.run(node, *argv) for node in target.nodes))


async def run_later(tools: Tools, target: Target, timer: str, seconds: float, *argv: str) -> None:
    """Sets a timer with a program on all nodes at once."""
    assert tools.commands
    await asyncio.gather(*(tools.commands.run_later(node, timer, seconds, *argv) for node in target.nodes))


async def start(tools: Tools, target: Target, name: str, *argv: str, notify: bool = False) -> None:
    """Starts a program on each node, for `DURATION` at most.

    With `notify` it returns once the programs have reported that they are ready, sd_notify(3).
    """
    options = (f"--unit=quorate-drill-{name}", f"--property=RuntimeMaxSec={DURATION:g}")
    kind = ("--property=Type=notify", "--property=TimeoutStopSec=5") if notify else ("--property=TimeoutStopSec=5",)
    await run(tools, target, "systemd-run", "--quiet", "--collect", *options, *kind, "--", *argv)


async def stop(tools: Tools, target: Target, name: str) -> None:
    """Stops the program on each node. Harmless if it has ended or the node is unreachable."""
    assert tools.commands
    for node in target.nodes:
        with contextlib.suppress(HostError):
            await tools.commands.run(node, "systemctl", "stop", f"quorate-drill-{name}.service")


async def undo(tools: Tools, target: Target, timer: str, *argv: str) -> None:
    """Runs the program of a timer now, on each node, and removes the timer."""
    assert tools.commands
    for node in target.nodes:
        await tools.commands.undo(node, timer, *argv)


async def clear_failure_counts(tools: Tools, target: Target) -> None:
    """Clears Pacemaker's failure counts on the nodes, so that services may return there at once.

    Otherwise Pacemaker clears them after `failure-timeout`. A drill starts without failures, so all are the fault's.

    crm_resource(8), "--cleanup", would also delete the history of the resource that is about to start. Pacemaker 3.0.0
    may have begun that start already. It then fails ("No such device"), and the failure is counted without end. The
    drill cleans up the displayed failures later.
    """
    assert tools.commands
    for node in target.nodes:
        with contextlib.suppress(HostError):
            await tools.commands.run(node, "attrd_updater", "--node", node, "--delete", "--pattern", FAILURE_COUNTS)
