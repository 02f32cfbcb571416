"""Faults of BMCs, each together with the loss of its node.

A BMC that fails alone is noticed by a monitor and does no harm. With its node lost, an operator would expect:

- a node that can't be fenced keeps its services, because its state is unknown;
- late fencing delays the failover;
- no answer of a BMC, however wrong, leads to two primaries.
"""

import asyncio
from functools import partial

from quorate.drill.faults.fault import DURATION, Fault, Fencing, Lost, Tools
from quorate.drill.faults.network import isolation
from quorate.drill.faults.node import NODE_FREEZE
from quorate.drill.faults.power import POWER_LOSS
from quorate.drill.faults.targets import Target


async def _break_bmcs(tools: Tools, target: Target, how: str) -> None:
    assert tools.bmcs
    await asyncio.gather(*(tools.bmcs.misbehave(node, how) for node in target.nodes))


async def _repair_bmcs(tools: Tools, target: Target) -> None:
    assert tools.bmcs
    await asyncio.gather(*(tools.bmcs.behave(node) for node in target.nodes))


async def _cut_power(tools: Tools, target: Target, how: str) -> None:
    await _break_bmcs(tools, target, how)
    await POWER_LOSS.inject(tools, target)


async def _restore_power(tools: Tools, target: Target) -> None:
    """Restores node and BMC together, as a PDU that supplies both would."""
    assert tools.power
    await _repair_bmcs(tools, target)
    for node in target.nodes:
        await tools.power.on(node)


async def _freeze(tools: Tools, target: Target) -> None:
    await _break_bmcs(tools, target, "slow")
    await NODE_FREEZE.inject(tools, target)


async def _thaw(tools: Tools, target: Target) -> None:
    await _repair_bmcs(tools, target)
    await NODE_FREEZE.heal(tools, target)


async def _isolate(tools: Tools, target: Target) -> None:
    assert tools.network
    await _break_bmcs(tools, target, "liar")
    await tools.network.cut(isolation(target))


async def _reconnect(tools: Tools, target: Target) -> None:
    assert tools.network
    await tools.network.mend()
    await _repair_bmcs(tools, target)


def _no_fencing(name: str, how: str, description: str) -> Fault:
    return Fault(
        name=name,
        needs=("power", "bmcs"),
        description=description,
        inject=partial(_cut_power, how=how),
        heal=_restore_power,
        lost=Lost.TARGET,
        fencing=Fencing.REQUIRED,
        lasts=DURATION,
        cuts_power=True,
        predicted=True,
        disables_bmcs=True,
    )


FAULTS = (
    _no_fencing("bmc-dead", "dead", "power cut of {target}, and no fencing: its BMC is dead"),
    _no_fencing("bmc-password", "stranger", "power cut of {target}, and no fencing: its BMC rejects the password"),
    Fault(
        name="bmc-slow",
        needs=("machine", "bmcs"),
        description="{target} hangs, and its BMC takes 8 s to switch it off",
        inject=_freeze,
        heal=_thaw,
        lost=Lost.TARGET,
        fencing=Fencing.REQUIRED,
        predicted=True,
    ),
    Fault(
        name="bmc-lies",
        needs=("network", "bmcs"),
        description='{target} is cut off; its BMC reports "off" while it runs',
        inject=_isolate,
        heal=_reconnect,
        lost=Lost.MINORITY,
        fencing=Fencing.REQUIRED,
        lasts=DURATION,
        bmcs_lie=True,
        predicted=True,
        default_targets=(),
    ),
)
