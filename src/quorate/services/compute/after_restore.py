"""Makes Placement agree with Nova after a restore."""

from collections.abc import Iterator

from quorate.services.declaration import Command, Restored, Task

SERVERS, ALLOCATIONS = ("nova", "instances"), ("placement", "allocations")
HEAL, AUDIT = ("heal_allocations", "--skip-port-allocations"), ("audit", "--delete")
SUCCESSES = (0, 4)
"""Exit statuses of both: 4 means that nothing was missing, or that something was deleted."""


def tasks(restored: Restored) -> Iterator[Task]:
    """Adds missing allocations, and removes surplus ones. Servers that Nova doesn't know still use their resources."""
    if SERVERS in restored.tables or ALLOCATIONS in restored.tables:
        commands = tuple(
            Command(("nova-manage", "placement", *words), ("runuser", "--user", "nova", "--"), successes=SUCCESSES)
            for words in ((AUDIT, HEAL) if restored.knows_all_servers else (HEAL,))
        )
        yield Task("Synchronise Placement", commands)
