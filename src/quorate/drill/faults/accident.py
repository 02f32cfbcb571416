"""A mistake that replication copies at once: tables are deleted while clients use them.

No failover helps. The drill restores the second of the deletion from a backup and the binary logs. The client's writes
are blocked from just before that second on, so every acknowledged one must come back.

`--all` and `--random` leave it out: it isn't the failure of a part, and the outage depends on the size of the data.
"""

from quorate.drill.faults.fault import Fault, Tools
from quorate.drill.faults.targets import Target
from quorate.errors import Refused
from quorate.services.database import mariadb


async def _back_up(tools: Tools, target: Target) -> None:
    assert tools.backups
    if target.service != mariadb.NAME:
        raise Refused("only the database has backups", todo=f"Use `--on active:{mariadb.NAME}`.")
    await tools.backups.make()


async def _delete(tools: Tools, _target: Target) -> None:
    assert tools.backups
    await tools.backups.delete_tables()


async def _restore(tools: Tools, _target: Target) -> None:
    assert tools.backups
    await tools.backups.restore()


FAULTS = (
    Fault(
        name="accidental-delete",
        needs=("backups",),
        description="after a backup, all tables that the drill's clients use in {service} are dropped",
        prepare=_back_up,
        inject=_delete,
        heal=_restore,
        targets_service=True,
        lasts=1.0,
        visible_to_clients=True,
        hidden_from_status=True,
        objectives_apply=False,
        default_targets=(),
    ),
)
