"""Faults that overlap with work on the database, or with the absence of one of its nodes. Pure.

The result is a fault like any other, with a name of its own: `power-loss+schema-change+one-out`. Reports, series and
replays need to know no more than that name. `drill.run.overlap` starts the work.

Both are more than the one failure that objectives and predictions are made for. Acknowledged writes must survive, and
the cluster must become ready without an operator.
"""

import dataclasses

from quorate.cluster.findings import suggestion
from quorate.drill.faults.fault import Fault
from quorate.errors import InputError

SCHEMA_CHANGE, STATE_TRANSFER = "schema-change", "state-transfer"
WORK = (SCHEMA_CHANGE, STATE_TRANSFER, "backup", "restore", "apply")
ONE_OUT = "one-out"
SEPARATOR = "+"


def check_work(work: str) -> None:
    """Checks the value of `--during`. Raises InputError."""
    if work not in WORK:
        todo = suggestion(work, WORK) or f"Choose from: {', '.join(WORK)}."
        raise InputError(f"there is no work `{work}`", where=f"--during {work}", todo=todo)


def can_overlap(fault: Fault) -> bool:
    """Whether the fault is one event. The others wait for a ready cluster between their steps, or need a prediction."""
    has_steps = bool({"membership", "backups"} & {*fault.needs})
    return not (has_steps or fault.total_loss or fault.targets_parts or fault.visible_to_clients or fault.needs_server)


def overlapping(fault: Fault, work: str = "", *, one_out: bool = False) -> Fault:
    """The fault during this work, and with one node out; or the fault itself without either. Raises InputError."""
    if not work and not one_out:
        return fault
    if work:
        check_work(work)
    if not can_overlap(fault):
        raise InputError(
            f"{fault.name} can't be combined with {'--during' if work else '--one-out'}",
            todo="Choose a fault of a process, a node or the network, such as `kill`, `power-loss` or `partition`.",
        )
    return dataclasses.replace(
        fault,
        name=SEPARATOR.join(filter(None, (fault.name, work, ONE_OUT if one_out else ""))),
        during=work,
        one_out=one_out,
        predicted=False,
        failed_operation=None,
        objectives_apply=False,
        nothing_moves=False,
        safe=False,
    )
