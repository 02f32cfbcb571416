"""Faults of a node's clock: the wall clock is set to a wrong time.

Membership, fencing and the data on disk must not depend on it: they use monotonic clocks. The faults are not allowed on
a real cluster, because wrong time stamps would stay in databases and tokens.
"""

from collections.abc import Awaitable, Callable
from functools import partial

from quorate import node
from quorate.drill.faults import transient
from quorate.drill.faults.fault import DURATION, MARGIN, Fault, Tools
from quorate.drill.faults.targets import Target

STEP = 300.0
"""Seconds."""
STROBE_INTERVAL = 1.0
"""Seconds between two steps."""
TIMER = "clock"
STROBE = "strobe"


def _program(*words: str) -> tuple[str, ...]:
    return ("python3", "-I", "-S", "-c", node.program("faults/clock"), *words)


async def _set_timers(tools: Tools, target: Target) -> None:
    """Has each node correct its clock later. The timer uses the monotonic clock: systemd.timer(5), "OnActiveSec"."""
    assert tools.commands
    for each in target.nodes:
        await tools.commands.run_later(each, TIMER, DURATION + MARGIN, *_program("right"))


async def _step(tools: Tools, target: Target, seconds: float) -> None:
    await _set_timers(tools, target)
    await transient.run(tools, target, *_program("step", f"{seconds:g}"))


async def _strobe(tools: Tools, target: Target) -> None:
    await _set_timers(tools, target)
    await transient.start(tools, target, STROBE, *_program("strobe", f"{STEP:g}", f"{STROBE_INTERVAL:g}"))


async def _correct(tools: Tools, target: Target) -> None:
    await transient.stop(tools, target, STROBE)
    await transient.undo(tools, target, TIMER, *_program("right"))


def _clock(name: str, description: str, inject: Callable[[Tools, Target], Awaitable[None]]) -> Fault:
    return Fault(
        name=name,
        needs_kernel="containers have the clock of this machine",
        needs=("commands",),
        description=description,
        inject=inject,
        heal=_correct,
        lasts=DURATION,
        nothing_moves=True,
        default_targets=("one", "dc"),
    )


FAULTS = (
    _clock("clock-forward", f"the clock of {{target}} is set {STEP / 60:g} min forward", partial(_step, seconds=STEP)),
    _clock("clock-back", f"the clock of {{target}} is set {STEP / 60:g} min back", partial(_step, seconds=-STEP)),
    _clock(
        "clock-strobe",
        f"the clock of {{target}} is set {STEP / 60:g} min forward and back in turn each second",
        _strobe,
    ),
)
