"""Which servers of a dead compute node move, and in which order."""

import itertools
from collections.abc import Sequence
from dataclasses import dataclass

from quorate.node.evacuation.nova import Record, age

HOST, STATE, TASK = "OS-EXT-SRV-ATTR:host", "OS-EXT-STS:vm_state", "OS-EXT-STS:task_state"
OPT_OUT, PRIORITY = "quorate:evacuate", "quorate:priority"
"""Properties of a server."""
LOCAL_TASKS = ("reboot", "image_")
"""During other tasks, a server may already run on a second node, or isn't meant to run."""
UNDER_WAY, NO_ROOM, SUCCEEDED = ("accepted", "pre-migrating"), "error", ("done", "completed")
"""States of Nova's records."""
FIRST_PAUSE, LONGEST_PAUSE, STUCK_AFTER = 30, 1800, 600
"""Seconds."""
OPTED_OUT = "opted out"


@dataclass(frozen=True)
class Server:
    """A server, and its evacuations from its present node: the latest first."""

    record: Record
    has_shared_disks: bool
    evacuations: Sequence[Record] = ()

    @property
    def attempts(self) -> list[Record]:
        """Its evacuations since the last successful one."""
        return list(itertools.takewhile(lambda each: each["status"] not in SUCCEEDED, self.evacuations))

    @property
    def has_failed(self) -> bool:
        """Whether an evacuation has left it in the state ERROR."""
        return bool(self.attempts) and self.record[STATE] == "error" and not self.record[TASK]

    @property
    def is_moving(self) -> bool:
        """Whether another node may start it at any moment."""
        return bool(self.attempts) and self.attempts[0]["status"] in UNDER_WAY and not self.has_failed

    @property
    def is_stuck(self) -> bool:
        """Whether it moves for too long, as after the loss of its target or of a conductor."""
        return self.is_moving and age(self.attempts[0]["created_at"]) > STUCK_AFTER

    @property
    def obstacle(self) -> str:
        """Why it must wait for its node. Nova would start a stopped server for a moment."""
        record = self.record
        if record["metadata"].get(OPT_OUT, "").strip().lower() in ("no", "false", "off", "0"):
            return OPTED_OUT
        if not self.has_shared_disks and (record["image"] or record["flavor"]["ephemeral"]):
            return "local disk"
        if record.get("encrypted"):  # Barbican gives its key only to its own project
            return "encrypted volume"
        if record[STATE] != "active" and not self.has_failed:
            return f"state {record[STATE]}"
        return f"task {record[TASK]}" if record[TASK] and not record[TASK].startswith(LOCAL_TASKS) else ""

    @property
    def is_due(self) -> bool:
        """Whether to evacuate it now. The pause doubles after each failure."""
        if self.obstacle or self.is_moving:
            return False
        pause = min(LONGEST_PAUSE, (FIRST_PAUSE << len(self.attempts)) // 2)
        return not self.attempts or age(self.attempts[0]["created_at"]) > pause

    @property
    def priority(self) -> int:
        """Higher ones move first."""
        try:
            return int(self.record["metadata"].get(PRIORITY, 0))
        except ValueError:
            return 0


def listed(reasons: dict[str, str], most: int = 3) -> str:
    """The IDs of servers, grouped by their reasons."""
    groups: dict[str, list[str]] = {}
    for server, reason in reasons.items():
        groups.setdefault(reason, []).append(server)
    return "; ".join(
        f"{', '.join(ids[:most])}{f' and {len(ids) - most} more' if ids[most:] else ''} ({reason})"
        for reason, ids in groups.items()
    )
