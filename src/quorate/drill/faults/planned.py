"""Planned maintenance by an operator. No node is fenced, and the objectives apply."""

import dataclasses
from functools import partial

from quorate.drill.faults.fault import DURATION, MARGIN, Fault, Tools, nothing_to_heal
from quorate.drill.faults.node import reboot
from quorate.drill.faults.targets import Target

UPGRADE_MARGIN = 1200.0
"""Seconds after which a node leaves standby by itself, in case an upgrade is interrupted."""
TIMER = "standby"
WITH_PACEMAKER = ("sh", "-c", 'systemctl start pacemaker.service; until "$@"; do sleep 1; done', "sh")
"""Starts Pacemaker, then runs one of its commands. An interrupted upgrade may have left Pacemaker stopped."""


def _attribute(lifetime: str, node: str, *words: str) -> tuple[str, ...]:
    """See crm_attribute(8). An attribute with the lifetime `reboot` also ends when Pacemaker restarts."""
    return ("crm_attribute", "--node", node, "--name", "standby", "--lifetime", lifetime, *words)


def _end_standby(lifetime: str, node: str) -> tuple[str, ...]:
    return (*(WITH_PACEMAKER if lifetime == "forever" else ()), *_attribute(lifetime, node, "--delete"))


async def _start_standby(
    tools: Tools, target: Target, lifetime: str = "reboot", margin: float = DURATION + MARGIN
) -> None:
    assert tools.commands
    for node in target.nodes:
        await tools.commands.run_later(node, TIMER, margin, *_end_standby(lifetime, node))
        await tools.commands.run(node, *_attribute(lifetime, node, "--update", "on"))


async def _leave_standby(tools: Tools, target: Target, lifetime: str) -> None:
    """Another member does it for a node that was fenced or whose Pacemaker doesn't run."""
    assert tools.commands
    for node in target.nodes:
        others = target.wiring.rest((node,))
        await tools.commands.undo(node, TIMER, *_end_standby(lifetime, node), others=others)


async def _reboot_in_turn(tools: Tools, target: Target) -> None:
    """Waits until the cluster is ready before the next node."""
    assert tools.membership
    for node in target.nodes:
        await reboot(tools, Target((node,), None, ()))
        await tools.membership.wait_until_left(node)
        await tools.membership.wait_until_ready()


async def _upgrade(tools: Tools, target: Target) -> None:
    """The node stays in standby throughout, even after the upgrade has restarted Pacemaker."""
    assert tools.packages
    assert tools.membership
    for node in target.nodes:
        one = dataclasses.replace(target, nodes=(node,))
        await _start_standby(tools, one, "forever", UPGRADE_MARGIN)
        await tools.membership.wait_until_idle(node)
        await tools.packages.configure(node)
        await tools.membership.wait_until_joined(node, standby=True)
        await _leave_standby(tools, one, "forever")
        await tools.membership.wait_until_ready()


STANDBY = Fault(
    name="standby",
    needs=("commands",),
    description=f"{{target}} is in standby for {DURATION:g} s",
    inject=_start_standby,
    heal=partial(_leave_standby, lifetime="reboot"),
    lasts=DURATION,
    safe=True,
)
ROLLING_REBOOT = Fault(
    name="rolling-reboot",
    needs=("commands", "membership"),
    description="a clean restart of one node after another: {target}",
    inject=_reboot_in_turn,
    heal=nothing_to_heal,
    lasts=1.0,
    safe=True,
    default_targets=("all",),
)
ROLLING_UPGRADE = Fault(
    name="rolling-upgrade",
    needs=("commands", "membership", "packages"),
    description="one node after another ({target}): standby, cluster stopped, `dpkg-reconfigure` of all packages",
    inject=_upgrade,
    heal=partial(_leave_standby, lifetime="forever"),
    lasts=1.0,
    safe=True,
    default_targets=("all",),
)

FAULTS = (STANDBY, ROLLING_REBOOT, ROLLING_UPGRADE)
