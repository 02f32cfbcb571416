"""Faults of the packets that a node sends: lost, late, duplicated or corrupted, by tc-netem(8) on the node."""

import asyncio
from functools import partial

from quorate.drill.faults.fault import DURATION, MARGIN, Fault, Fencing, Tools
from quorate.drill.faults.targets import Target

TIMER = "netem"

NIC = 'nic() { ip -oneline -4 address show to "$1" | cut -d" " -f2; }; '
"""Finds the interface by its address, because a cluster file may not name it."""
SHAPE = NIC + 'addresses=$1; shift; for a in $addresses; do tc qdisc replace dev "$(nic "$a")" root netem "$@"; done'
"""$1 addresses, separated by spaces; then netem's options. Only outgoing packets are affected."""
UNSHAPE = NIC + 'for a in $1; do tc qdisc del dev "$(nic "$a")" root; done 2> /dev/null; true'


def _addresses(target: Target, node: str) -> str:
    return " ".join(nodes[node] for nodes in target.wiring.addresses.values() if node in nodes)


async def _shape(tools: Tools, target: Target, words: list[str]) -> None:
    assert tools.commands
    commands = tools.commands

    async def on(node: str) -> None:
        addresses = _addresses(target, node)
        await commands.run_later(node, TIMER, DURATION + MARGIN, "sh", "-c", UNSHAPE, "sh", addresses)
        await commands.run(node, "sh", "-ec", SHAPE, "sh", addresses, *words)

    await asyncio.gather(*(on(node) for node in target.nodes))


async def _unshape(tools: Tools, target: Target) -> None:
    assert tools.commands
    for node in target.nodes:
        await tools.commands.undo(node, TIMER, "sh", "-c", UNSHAPE, "sh", _addresses(target, node))


def _netem(name: str, description: str, words: str, fencing: Fencing = Fencing.NONE) -> Fault:
    return Fault(
        needs_kernel="it loads the module sch_netem",
        name=name,
        needs=("commands",),
        description=description,
        inject=partial(_shape, words=words.split()),
        heal=_unshape,
        fencing=fencing,
        lasts=DURATION,
        safe=True,
    )


FAULTS = (
    _netem("loss", "10 % of the packets that {target} sends are lost", "loss 10%", Fencing.ALLOWED),
    _netem("delay", "packets that {target} sends are 100 ± 20 ms late", "delay 100ms 20ms"),
    _netem("duplication", "20 % of the packets that {target} sends are sent twice", "duplicate 20%"),
    _netem("corruption", "5 % of the packets that {target} sends have a wrong bit", "corrupt 5%", Fencing.ALLOWED),
)
