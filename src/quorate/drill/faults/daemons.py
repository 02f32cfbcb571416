"""Faults of the cluster's own daemons: Corosync, and those of Pacemaker, which `pacemakerd` restarts."""

from functools import partial

from quorate.drill.faults import transient
from quorate.drill.faults.fault import Fault, Fencing, Lost, Tools, nothing_to_heal
from quorate.drill.faults.targets import Target

SIGNAL = 'pids=$(pidof -- "$2") && kill -s "$1" $pids'
"""$1 signal, $2 program. systemctl(1), "kill", can't select one daemon: Pacemaker is a single unit."""
TIMER = "thaw-corosync"
THAWED_AFTER = 120.0
"""Seconds after which a node resumes its own Corosync, if it has not been fenced."""
REACTION_TIME = 10.0
"""Seconds in which the cluster starts to react."""


async def _send(tools: Tools, target: Target, signal: str, program: str) -> None:
    await transient.run(tools, target, "sh", "-c", SIGNAL, "sh", signal, program)


RESUME = ("sh", "-c", SIGNAL, "sh", "CONT", "corosync")


async def _freeze(tools: Tools, target: Target) -> None:
    await transient.run_later(tools, target, TIMER, THAWED_AFTER, *RESUME)
    await _send(tools, target, "STOP", "corosync")


async def _thaw(tools: Tools, target: Target) -> None:
    await transient.undo(tools, target, TIMER, *RESUME)


def _kill_daemon(
    name: str, program: str, fencing: Fencing = Fencing.NONE, default_targets: tuple[str, ...] = ("one",)
) -> Fault:
    return Fault(
        name=name,
        needs=("commands",),
        description=f"SIGKILL to {program} on {{target}}",
        inject=partial(_send, signal="KILL", program=program),
        heal=nothing_to_heal,
        fencing=fencing,
        lasts=REACTION_TIME,
        safe=True,
        default_targets=default_targets,
    )


COROSYNC_KILL = Fault(
    name="corosync-kill",
    needs=("commands",),
    description="SIGKILL to Corosync on {target}",
    inject=partial(_send, signal="KILL", program="corosync"),
    heal=nothing_to_heal,
    lost=Lost.TARGET,
    fencing=Fencing.REQUIRED,
    predicted=True,
    safe=True,
)
COROSYNC_FREEZE = Fault(
    name="corosync-freeze",
    needs=("commands",),
    description="SIGSTOP to Corosync on {target}",
    inject=_freeze,
    heal=_thaw,
    lost=Lost.TARGET,
    fencing=Fencing.REQUIRED,
    predicted=True,
    safe=True,
)
FAULTS = (
    COROSYNC_KILL,
    COROSYNC_FREEZE,
    # pacemaker-based, -controld and -execd hold the node's state: configuration, membership and running resources.
    # Without one of them the node may briefly lose its membership. The DC decides whether that was long enough to
    # fence the node.
    _kill_daemon("pacemakerd-kill", "pacemakerd"),
    _kill_daemon("based-kill", "pacemaker-based", Fencing.ALLOWED),
    _kill_daemon("controld-kill", "pacemaker-controld", Fencing.ALLOWED, ("one", "dc")),
    _kill_daemon("execd-kill", "pacemaker-execd", Fencing.ALLOWED),
    _kill_daemon("fenced-kill", "pacemaker-fenced"),
    _kill_daemon("attrd-kill", "pacemaker-attrd"),
    _kill_daemon("schedulerd-kill", "pacemaker-schedulerd", default_targets=("dc",)),
)
