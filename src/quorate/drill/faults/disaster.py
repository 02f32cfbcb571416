"""All nodes are lost with their disks, as in a fire. Only a backup in another place is left.

The drill makes that backup first, and copies the changes after it. Then it starts new, empty nodes with the same names
and addresses, and does what an operator would: `quorate apply` and `quorate restore`. All writes until the last copy
must be there again.

`--all` and `--random` leave it out: no cluster can survive it, and the outage depends on the size of the backup.
"""

from quorate.drill.faults.fault import Fault, Lost, Tools
from quorate.drill.faults.targets import Target
from quorate.services import block_storage, messaging


async def _back_up(tools: Tools, _target: Target) -> None:
    assert tools.rebuilding
    await tools.rebuilding.back_up()


async def _destroy(tools: Tools, _target: Target) -> None:
    assert tools.rebuilding
    await tools.rebuilding.destroy()


async def _rebuild(tools: Tools, _target: Target) -> None:
    assert tools.rebuilding
    await tools.rebuilding.rebuild()


ALL_HOSTS_LOST = Fault(
    name="all-hosts-lost",
    needs=("rebuilding",),
    description="after a backup, all nodes lose their power and their disks",
    prepare=_back_up,
    inject=_destroy,
    heal=_rebuild,
    lost=Lost.TARGET,
    cuts_power=True,
    objectives_apply=False,
    total_loss=True,
    hidden_from_status=True,  # the new cluster is healthy before it has the data
    unprobed=(messaging.NAME, block_storage.NAME),
    default_targets=(),
)
