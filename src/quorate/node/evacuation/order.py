"""The order in which servers leave a compute node.

Any member can set a server's priority, so that counts only within its project, and projects take turns. Only
administrators set the priority of a flavor, so that counts across projects.
"""

from collections import Counter
from collections.abc import Iterable

from quorate.node.evacuation.nova import Record
from quorate.node.evacuation.properties import priority


class Order:
    """Remembers which projects have had their turn."""

    def __init__(self) -> None:
        self._latest: Counter[str] = Counter()

    def places(self, servers: Iterable[Record]) -> dict[str, tuple[int, int, int]]:
        """A sort key for each server's ID."""
        ahead: Counter[tuple[str, int]] = Counter()
        found = {}
        for each in sorted(servers, key=lambda each: -priority(each["metadata"])):
            project, level = each["tenant_id"], priority(each["flavor"].get("extra_specs", {}))
            found[each["id"]] = -level, ahead[project, level], self._latest[project]
            ahead[project, level] += 1
        return found

    def note_turn(self, server: Record) -> None:
        """Puts its project behind all others."""
        self._latest[server["tenant_id"]] = max(self._latest.values(), default=0) + 1
