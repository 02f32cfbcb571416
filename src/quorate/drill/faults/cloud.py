"""Faults on the paths of running servers: to their users, and to their volumes."""

from dataclasses import replace

from quorate.drill.faults import network
from quorate.drill.faults.fault import DURATION, Cut, Fault, Lost, Tools
from quorate.drill.faults.node import NODE_FREEZE
from quorate.drill.faults.power import POWER_LOSS
from quorate.drill.faults.targets import GATEWAY, Target
from quorate.services import block_storage
from quorate.services.block_storage import iscsi_targets

PREFER = """\
set -e
nb() { ovn-nbctl --no-leader-only --timeout=50 "$@"; }
for row in $(nb --bare --columns=_uuid find Gateway_Chassis chassis_name="$1"); do
    highest=$(nb --bare --columns=priority list Gateway_Chassis | sort -n | tail -n 1)
    nb --wait=hv set Gateway_Chassis "$row" priority=$((highest + 1))
done
"""
"""Makes a chassis the first gateway of all its routers, and waits until all hosts know that."""


async def move_routers(tools: Tools, target: Target) -> None:
    """Makes the target the active gateway."""
    assert tools.commands
    chassis = target.wiring.gateways[target.nodes[0]]
    await tools.commands.run(target.wiring.ovn, "sh", "-c", PREFER, "sh", chassis)


def iscsi(target: Target) -> list[Cut]:
    """The target's iSCSI connections. Other traffic on the same network passes."""
    return [
        Cut(target.wiring.iscsi, sender, receiver, protocol="tcp", ports=(iscsi_targets.PORT,))
        for node in target.nodes
        if target.wiring.iscsi
        for sender, receiver in ((node, None), (None, node))
    ]


async def _cut_iscsi(tools: Tools, target: Target) -> None:
    assert tools.network
    await tools.network.cut(iscsi(target))


async def _break(tools: Tools, target: Target) -> None:
    assert tools.facility
    await tools.facility.fail(target.nodes)


async def _repair(tools: Tools, target: Target) -> None:
    assert tools.facility
    await tools.facility.heal(target.nodes)
    await POWER_LOSS.heal(tools, target)


GATEWAY_LOSS = Fault(
    name="gateway-loss",
    needs=("power", "commands"),
    description="power cut of {target}, a compute node that was made the active gateway of all routers",
    prepare=move_routers,
    inject=POWER_LOSS.inject,
    heal=POWER_LOSS.heal,
    lasts=DURATION,
    nothing_moves=True,
    needs_server=True,
    default_targets=(GATEWAY,),
)
ISCSI_CUT = Fault(
    name="iscsi-cut",
    needs=("network",),
    description="only the iSCSI connections of {target} are cut",
    inject=_cut_iscsi,
    heal=network.mend,
    cuts=iscsi,
    lasts=DURATION,
    visible_to_clients=True,
    needs_server=True,
    default_targets=(f"active:{block_storage.NAME}",),
)

FAULTS = (GATEWAY_LOSS, ISCSI_CUT)
OF_COMPUTE_NODE = {
    each.name: replace(each, lost=Lost.NONE, lasts=0, predicted=False, nothing_moves=True, evacuates=True)
    for each in (POWER_LOSS, NODE_FREEZE, *(each for each in network.FAULTS if each.name == "partition"))
}
"""Faults of whole nodes, for a compute node. In a partition it loses only the controllers, so its servers keep
writing."""
OF_CONTROLLER = replace(
    POWER_LOSS,
    needs=("power", "facility"),
    description="power cut of {target} until its server has moved, BMCs still work",
    inject=_break,
    heal=_repair,
    evacuates=True,
)
"""For the controller with the first server. After fencing, a node of the lab would be back before any evacuation."""
