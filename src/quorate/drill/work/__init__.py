"""Work on the database that a fault interrupts (`--during`).

work             the steps of all work, and its test data
schema_change    a slow ALTER TABLE
state_transfer   a node gets a copy of all data
commands         `quorate backup`, `restore` and `apply`
"""

from collections.abc import Mapping

from quorate.drill.faults.overlap import SCHEMA_CHANGE, STATE_TRANSFER
from quorate.drill.work.commands import Apply, Backup, Restore
from quorate.drill.work.schema_change import SchemaChange
from quorate.drill.work.state_transfer import StateTransfer
from quorate.drill.work.work import Work

KINDS: Mapping[str, type[Work]] = {
    SCHEMA_CHANGE: SchemaChange,
    STATE_TRANSFER: StateTransfer,
    "backup": Backup,
    "restore": Restore,
    "apply": Apply,
}
