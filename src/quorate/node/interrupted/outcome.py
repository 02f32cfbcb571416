"""Where a server belongs after an interrupted resize or migration. Pure.

The hypervisors decide, because Nova's records lag behind them. A server goes back to its source only if that loses
none of its writes, or if its user has asked for a revert.
"""

UNKNOWN, FENCED, ABSENT, OFF, PAUSED, RUNNING = "unknown", "fenced", "absent", "off", "paused", "running"
"""The server's domain on a node. It is unknown if the node doesn't answer, or still works on the server."""
SOURCE, TARGET = "source", "target"

LIVE, PREPARING, LEAVING = "migrating", "resize_prep", "resize_migrating"
ARRIVING, STARTING, REVERTING = "resize_migrated", "resize_finish", "resize_reverting"
TASKS = (LIVE, PREPARING, LEAVING, ARRIVING, STARTING, REVERTING)
"""Nova's tasks of a move."""
CONFIRMING = "confirming"
"""Nova has no task for this."""

INTERRUPTED, DONE = "interrupted", "done"
"""States of Nova's record. The first revokes the move. With the second, only a fenced node has to clean up."""
TRANSFERRING = ("running", "running (post-copy)")
UNDER_WAY = ("accepted", "queued", "preparing", *TRANSFERRING, "pre-migrating", "migrating", "post-migrating")
OPEN = (*UNDER_WAY, CONFIRMING, "reverting", INTERRUPTED)
CLOSED = ("confirmed", "reverted", "completed", "error", "failed", "cancelled")


def place(task: str, source: str, target: str, *, is_at_target: bool, has_local_disk: bool) -> str | None:
    """SOURCE or TARGET; None if it must wait. `is_at_target` is Nova's record."""
    if UNKNOWN in (source, target) or source == target == RUNNING:
        return None
    if task == LIVE:
        return TARGET if is_at_target else _after_live_migration(source, target, has_local_disk=has_local_disk)
    if task in (ARRIVING, STARTING, CONFIRMING):
        return _after_handover(task, source, target, has_local_disk=has_local_disk)
    if task == REVERTING:
        return SOURCE if source not in (FENCED, ABSENT) or (source == ABSENT and target in (ABSENT, FENCED)) else None
    return SOURCE if target in (ABSENT, FENCED) or (target == OFF and source not in (ABSENT, FENCED)) else None


def _after_live_migration(source: str, target: str, *, has_local_disk: bool) -> str | None:
    """The domain on the target is paused until the handover. Only from then on does it outlast a power cut."""
    if target == PAUSED or (source, target) == (PAUSED, RUNNING):  # with post-copy, the source still has memory
        return None
    if source == RUNNING or target == ABSENT:
        return SOURCE
    if target == FENCED:
        return None if has_local_disk else SOURCE
    return TARGET


def _after_handover(task: str, source: str, target: str, *, has_local_disk: bool) -> str | None:
    """The source has stopped the server. Nova doesn't flush its copy of a local disk, so the original is preferred."""
    if source in (RUNNING, PAUSED):
        return None
    if task == CONFIRMING:
        return None if FENCED in (source, target) else TARGET
    if task == ARRIVING and source == OFF and target in (ABSENT, FENCED):
        return SOURCE
    if target == FENCED:
        return SOURCE if source == OFF and not has_local_disk else None
    return TARGET
