"""Faults of a service's processes."""

import asyncio
from functools import partial

from quorate.drill.faults import transient
from quorate.drill.faults.fault import DURATION, Fault, Tools, nothing_to_heal
from quorate.drill.faults.targets import Target
from quorate.node.agents import ocf
from quorate.services.compute.hypervisor import LIBVIRT

LOOP = 'while :; do systemctl kill {whom} --signal=SIGKILL -- "$@"; sleep 0.5; done 2> /dev/null'
"""The arguments are units. A unit without processes is ignored."""
LOOP_NAME = "kill-loop"
PAUSE = 8.0
"""Seconds: long for a client, but shorter than the interval and time-out of a monitor together."""
THAWED_AFTER = 120.0
"""Seconds after which a node resumes its own processes. Every monitor has timed out by then."""
TIMER = "thaw-units"


def whom(*units: str) -> str:
    """The option of `systemctl kill`. A main process may only be a wrapper, so all get the signal.

    libvirt is the exception. Without cgroup controllers, as in a container, its unit also has the servers.
    """
    return f"--kill-whom={'main' if LIBVIRT in units else 'all'}"


async def _send(tools: Tools, target: Target, signal: str) -> None:
    assert tools.processes
    for node in target.nodes:
        await asyncio.gather(*(tools.processes.signal(node, unit, signal) for unit in target.units))


async def _start_kill_loop(tools: Tools, target: Target) -> None:
    await transient.start(
        tools, target, LOOP_NAME, "sh", "-c", LOOP.format(whom=whom(*target.units)), "sh", *target.units
    )


async def _stop_kill_loop(tools: Tools, target: Target) -> None:
    await transient.stop(tools, target, LOOP_NAME)
    await transient.clear_failure_counts(tools, target)


def _resume(target: Target) -> tuple[str, ...]:
    return ("systemctl", "kill", "--kill-whom=all", "--signal=SIGCONT", "--", *target.units)


async def _freeze(tools: Tools, target: Target, seconds: float) -> None:
    """SIGSTOP, and a timer on the node that resumes the processes."""
    assert tools.commands
    for node in target.nodes:
        await tools.commands.run_later(node, TIMER, seconds, *_resume(target))
    await _send(tools, target, "SIGSTOP")


async def _thaw(tools: Tools, target: Target) -> None:
    await transient.undo(tools, target, TIMER, *_resume(target))


KILL = Fault(
    name="kill",
    needs=("processes",),
    description="SIGKILL to all processes of {service} on {target}",
    inject=partial(_send, signal="SIGKILL"),
    heal=nothing_to_heal,
    targets_service=True,
    failed_operation=("monitor", ocf.NOT_RUNNING),
    safe=True,
    default_targets=("active:*",),
)
FREEZE = Fault(
    name="freeze",
    needs=("commands", "processes"),
    description="SIGSTOP to all processes of {service} on {target}",
    inject=partial(_freeze, seconds=THAWED_AFTER),
    heal=_thaw,
    targets_service=True,
    failed_operation=("monitor", ocf.ERR_GENERIC),
    safe=True,
    default_targets=("active:*",),
)
KILL_LOOP = Fault(
    name="kill-loop",
    needs=("commands",),
    description="SIGKILL to all processes of {service} on {target} every 0.5 s",
    inject=_start_kill_loop,
    heal=_stop_kill_loop,
    targets_service=True,
    failed_operation=("start", ocf.ERR_GENERIC),
    lasts=DURATION,
    safe=True,
    default_targets=("active:*",),
)
FREEZE_AWHILE = Fault(
    name="freeze-awhile",
    needs=("commands", "processes"),
    description=f"SIGSTOP to all processes of {{service}} on {{target}} for {PAUSE:g} s",
    inject=partial(_freeze, seconds=PAUSE),
    heal=_thaw,
    targets_service=True,
    lasts=PAUSE,
    safe=True,
    default_targets=("active:*",),
)

FAULTS = (KILL, FREEZE, KILL_LOOP, FREEZE_AWHILE)
