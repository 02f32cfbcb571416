"""Faults that leave their hosts alive: one dead link, a hung system, a frozen Ceph."""

from dataclasses import replace
from functools import partial

from quorate.drill.faults import cloud
from quorate.drill.faults.fault import DURATION, Fault, Fencing, Tools
from quorate.drill.faults.node import NODE_FREEZE
from quorate.drill.faults.targets import ALL, SERVER, Target


async def _prepare(tools: Tools, target: Target) -> None:
    if target.nodes[0] in target.wiring.gateways:
        await cloud.move_routers(tools, target)


async def _connect(tools: Tools, target: Target, *, connected: bool, carrier: bool = True) -> None:
    assert tools.network
    await tools.network.connect(target.nodes[0], target.network, connected=connected, carrier=carrier)


async def _hang(tools: Tools, target: Target) -> None:
    assert tools.machine
    await tools.machine.hang(target.nodes[0])


async def _suspend_ceph(tools: Tools, _target: Target, *, suspended: bool) -> None:
    assert tools.machine
    await tools.machine.suspend_ceph(suspended=suspended)


LINK_CUT = Fault(
    name="link-cut",
    needs=("network", "commands"),
    description="the link {target} passes nothing, but keeps its carrier",
    prepare=_prepare,
    inject=partial(_connect, connected=False),
    heal=partial(_connect, connected=True),
    lasts=DURATION,
    targets_link=True,
    needs_server=True,
    default_targets=(),
)
CARRIER_LOSS = replace(
    LINK_CUT,
    name="carrier-loss",
    description="the link {target} loses its carrier",
    inject=partial(_connect, connected=False, carrier=False),
    needs_containers=True,
)
SYSTEM_HANG = Fault(
    name="system-hang",
    needs=NODE_FREEZE.needs,
    description="all processes of {target} hang, but its kernel answers pings",
    inject=_hang,
    heal=NODE_FREEZE.heal,
    fencing=Fencing.REQUIRED,
    nothing_moves=True,
    evacuates=True,
    needs_server=True,
    needs_containers=True,
    default_targets=(SERVER,),
)
CEPH_FREEZE = Fault(
    name="ceph-freeze",
    needs=("machine",),
    description="Ceph answers no host",
    inject=partial(_suspend_ceph, suspended=True),
    heal=partial(_suspend_ceph, suspended=False),
    lasts=DURATION,
    visible_to_clients=True,
    needs_server=True,
    default_targets=(ALL,),
)

FAULTS = (LINK_CUT, CARRIER_LOSS, SYSTEM_HANG, CEPH_FREEZE)
