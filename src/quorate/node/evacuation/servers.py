"""Which servers of a dead compute node move, and when."""

import itertools
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from quorate.node.evacuation import properties
from quorate.node.evacuation.nova import STATE, TASK, Record, age
from quorate.node.evacuation.stages import CLAIM_LIMIT, CLAIMED, FAILED, NO_ROOM, SUCCEEDED, UNDER_WAY
from quorate.node.interrupted import outcome

LOCAL_TASKS = ("reboot", "image_")
"""During other tasks, a server may already run on a second node, or isn't meant to run."""
FIRST_PAUSE, LONGEST_PAUSE, STUCK_AFTER = 30, 1800, 600
"""Seconds."""
MOST_FAILURES = 4
TOGETHER = 300
"""Nodes that fail within so many seconds may have a common cause."""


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
    def under_way(self) -> list[Record]:
        """The attempts for which another node may start it at any moment."""
        return [each for each in self.attempts if each["status"] in UNDER_WAY]

    @property
    def targets(self) -> set[str]:
        """The nodes that have claimed one of them."""
        return {each["dest_compute"] for each in self.under_way if each["status"] == CLAIMED}

    @property
    def is_stuck(self) -> bool:
        """Whether a target takes too long."""
        return bool(self.targets) and age(self.under_way[0]["created_at"]) > STUCK_AFTER

    @property
    def must_leave(self) -> bool:
        """Whether its node must wait for another attempt. A failed one may have moved its ports and volumes."""
        recent = [each for each in self.attempts if each["status"] == FAILED and age(each["created_at"]) < STUCK_AFTER]
        return bool(self.under_way) or (not self.obstacle and (0 < len(recent) < MOST_FAILURES or self._is_rebuilding))

    @property
    def _is_rebuilding(self) -> bool:
        """Whether it has the task of an evacuation. Nova sets that before it creates the record."""
        return (self.record[TASK] or "").startswith("rebuild") and self.record["action"] == "evacuate"

    @property
    def obstacle(self) -> str:
        """Why it must wait for its node. Nova would start a stopped server for a moment."""
        record = self.record
        if properties.has_opted_out(record["metadata"]):
            return properties.OPTED_OUT
        if not self.has_shared_disks and (record["image"] or record["flavor"]["ephemeral"]):
            return "local disk"
        if record.get("encrypted"):  # Barbican gives its key only to its own project
            return "encrypted volume"
        if record.get("tpm"):  # its state is on the node
            return "TPM"
        if self._is_rebuilding:
            return ""
        if record[STATE] != "active" and not self.has_failed:
            return f"state {record[STATE]}"
        return f"task {record[TASK]}" if record[TASK] and not record[TASK].startswith(LOCAL_TASKS) else ""

    @property
    def needs_fencing(self) -> bool:
        """Whether it could run again without its node. The other node of a move ends that (`interrupted.moves`)."""
        task = self.record[TASK]
        is_reverting = task == outcome.REVERTING and self.obstacle == "state resized"
        return not self.obstacle or is_reverting or (task in outcome.TASKS and self.obstacle == f"task {task}")

    def is_due(self, fenced: Collection[str], since_more_room: float) -> bool:
        """Whether to evacuate it now, with these nodes off. The pause doubles after each failure.

        If it lacked room, a node that has become usable since then ends the pause.
        """
        if self.under_way:
            return all(
                each["dest_compute"] in fenced
                if each["status"] == CLAIMED
                else age(each["created_at"]) > CLAIM_LIMIT + 2
                for each in self.under_way
            )
        pause: float = min(LONGEST_PAUSE, (FIRST_PAUSE << len(self.attempts)) // 2)
        if self.attempts and self.attempts[0]["status"] == NO_ROOM:
            pause = min(pause, since_more_room + 1)  # Nova's times are whole seconds
        return not self.obstacle and (not self.attempts or age(self.attempts[0]["created_at"]) > pause)


def listed(reasons: dict[str, str], most: int = 3) -> str:
    """The IDs of servers, grouped by their reasons."""
    groups: dict[str, list[str]] = {}
    for server, reason in reasons.items():
        groups.setdefault(reason, []).append(server)
    return "; ".join(
        f"{', '.join(ids[:most])}{f' and {len(ids) - most} more' if ids[most:] else ''} ({reason})"
        for reason, ids in groups.items()
    )
