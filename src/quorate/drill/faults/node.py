"""Faults of whole nodes that keep their power: they panic, hang, restart, or run out of CPU time or memory."""

import asyncio
import contextlib

from quorate.drill.faults import transient
from quorate.drill.faults.fault import DURATION, MARGIN, Fault, Fencing, Lost, Tools, nothing_to_heal
from quorate.drill.faults.targets import Target
from quorate.errors import HostError

DELAY = 1.0
"""Seconds until a node panics or restarts: the SSH session that requests it must end first."""

BUSY = "for n in $(seq $((4 * $(nproc)))); do while :; do :; done & done; wait"
"""Four busy loops per processor."""
GREEDY = """
import time
blocks = []
while True:
    with open("/proc/meminfo") as file:
        free = next(int(line.split()[1]) for line in file if line.startswith("MemAvailable"))
    if free > 2048:
        blocks.append(b"x" * (1024 * min(free // 2, 16384)))
    else:
        time.sleep(0.05)
"""
"""Takes all free memory repeatedly. The OOM killer chooses another program: see oom_score_adj in proc(5)."""


async def _panic(tools: Tools, target: Target) -> None:
    await transient.run_later(tools, target, "panic", DELAY, "sh", "-c", "echo c > /proc/sysrq-trigger")


async def reboot(tools: Tools, target: Target) -> None:
    """Restarts the nodes cleanly: systemd stops the cluster's daemons first, and these stop their resources."""
    await transient.run_later(tools, target, "reboot", DELAY, "systemctl", "reboot")


async def _freeze(tools: Tools, target: Target) -> None:
    assert tools.machine
    await asyncio.gather(*(tools.machine.freeze(node) for node in target.nodes))


async def _thaw(tools: Tools, target: Target) -> None:
    assert tools.machine
    await asyncio.gather(*(tools.machine.thaw(node) for node in target.nodes))


async def _start_hog(tools: Tools, target: Target, *options: str) -> None:
    """Runs a program as a systemd unit with a time limit."""
    limit = f"--property=RuntimeMaxSec={DURATION + MARGIN:g}"
    unit = ("systemd-run", "--quiet", "--collect", "--unit=quorate-drill-hog", limit)
    await transient.run(tools, target, *unit, *options)


async def _starve(tools: Tools, target: Target) -> None:
    weight = ("--property=CPUWeight=10000", "--property=Nice=-10")
    await _start_hog(tools, target, *weight, "sh", "-c", BUSY)


async def _exhaust(tools: Tools, target: Target) -> None:
    await _start_hog(tools, target, "--property=OOMScoreAdjust=-900", "python3", "-I", "-S", "-c", GREEDY)


async def _stop_hog(tools: Tools, target: Target) -> None:
    assert tools.commands
    for node in target.nodes:
        with contextlib.suppress(HostError):  # it has ended, or the node is unreachable
            await tools.commands.run(node, "systemctl", "kill", "--signal=SIGKILL", "quorate-drill-hog.service")


PANIC = Fault(
    name="panic",
    needs_kernel="it crashes the kernel",
    crashes=("kernel panic",),
    needs=("commands",),
    description="kernel panic of {target} (sysrq c)",
    inject=_panic,
    heal=nothing_to_heal,
    lost=Lost.TARGET,
    fencing=Fencing.REQUIRED,
    predicted=True,
)
NODE_FREEZE = Fault(
    name="node-freeze",
    needs=("machine",),
    description="{target} hangs as a whole, with its power on",
    inject=_freeze,
    heal=_thaw,
    lost=Lost.TARGET,
    fencing=Fencing.REQUIRED,
    predicted=True,
)
REBOOT = Fault(
    name="reboot",
    needs=("commands",),
    description="a clean restart of {target}",
    inject=reboot,
    heal=nothing_to_heal,
    nodes_leave=True,
    safe=True,
)
CPU_STARVATION = Fault(
    name="cpu-starvation",
    needs_kernel="it would take the processors of all containers",
    needs=("commands",),
    description="four busy programs per processor on {target}",
    inject=_starve,
    heal=_stop_hog,
    fencing=Fencing.ALLOWED,
    lasts=DURATION,
    safe=True,
)
MEMORY_EXHAUSTED = Fault(
    name="memory-exhausted",
    needs_kernel="it would take the memory of this machine",
    crashes=("out of memory",),
    needs=("commands",),
    description="one program takes all memory of {target}",
    inject=_exhaust,
    heal=_stop_hog,
    fencing=Fencing.ALLOWED,
    lasts=DURATION,
)

FAULTS = (PANIC, NODE_FREEZE, REBOOT, CPU_STARVATION, MEMORY_EXHAUSTED)
