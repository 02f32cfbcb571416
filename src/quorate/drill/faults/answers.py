"""Faults of a service's answers: its ports are open, but clients get no answer or only errors."""

from functools import partial

from quorate import node
from quorate.drill.faults import transient
from quorate.drill.faults.fault import DURATION, Fault, Tools
from quorate.drill.faults.targets import Target
from quorate.node.agents import ocf

NAME = "impostor"


async def _replace_service(tools: Tools, target: Target, answers: str) -> None:
    program = ("python3", "-I", "-S", "-c", node.program("faults/impostor"), answers, *target.units)
    await transient.start(tools, target, NAME, *program, notify=True)


async def _release_ports(tools: Tools, target: Target) -> None:
    """Lets the service start again."""
    await transient.stop(tools, target, NAME)
    await transient.clear_failure_counts(tools, target)


MUTE = Fault(
    name="mute",
    needs=("commands",),
    description="{service} on {target} never answers, and can't be restarted there",
    inject=partial(_replace_service, answers="silent"),
    heal=_release_ports,
    targets_service=True,
    failed_operation=("start", ocf.ERR_GENERIC),
    lasts=DURATION,
    safe=True,
    default_targets=("active:*",),
)
ERRORS = Fault(
    name="errors",
    needs=("commands",),
    description="{service} on {target} answers only with status 500, and can't be restarted there",
    inject=partial(_replace_service, answers="errors"),
    heal=_release_ports,
    targets_service=True,
    failed_operation=("start", ocf.ERR_GENERIC),
    service_needs="web",
    lasts=DURATION,
    safe=True,
    default_targets=("active:*",),
)

FAULTS = (MUTE, ERRORS)
