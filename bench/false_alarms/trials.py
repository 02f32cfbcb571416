"""The result of one stress, and the table of all results."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from bench.shared import results

from quorate.drill.audit.journals import Entry

SIGNS = {
    "late tokens": {"corosync": r"Token has not been received in"},
    "lost tokens": {"corosync": r"A processor failed, forming new configuration"},
    "Galera views": {"mariadbd": r"WSREP: New COMPONENT"},
    "failed actions": {"pacemaker-attrd": r"Setting fail-count-\S+ .*-> [1-9I]"},
    "failovers": {
        "pacemaker-controld": r"Result of promote operation",
        "haproxy": r"^(Backup )?Server database/\S+ is DOWN\. .* [1-9]\d* sessions active",
    },
}
"""By column and program: the message in a journal."""
SOURCES = {source for sign in SIGNS.values() for source in sign}
GALERA = "galera"
"""The name of a configuration is its token. With Galera it has this prefix."""


@dataclass(frozen=True)
class Stress:
    """What differs between the stresses of a lab."""

    pause: int
    """Milliseconds for which a whole node stands still."""
    minutes: int

    @property
    def name(self) -> str:
        """Its name as a measurement."""
        return f"{self.pause}ms-{self.minutes}min"

    @classmethod
    def named(cls, name: str) -> "Stress":
        """The reverse of `name`."""
        return cls(*map(int, re.findall(r"\d+", name)))


@dataclass(frozen=True)
class Trial:
    """One stress. It ends early when a node is fenced."""

    round: int
    token: str
    """The name of the configuration."""
    pause: int
    seconds: float
    pauses: int
    signs: dict[str, int]
    fenced: list[str]
    gap: float
    """The longest time without an acknowledged write, in seconds."""


def count(entries: Sequence[Entry]) -> dict[str, int]:
    """How often each sign occurs. Several nodes log the same event, so the journal with the most counts."""
    nodes = {entry.node for entry in entries}

    def on(node: str, sign: dict[str, str]) -> int:
        own = (entry for entry in entries if entry.node == node and entry.source in sign)
        return sum(bool(re.search(sign[entry.source], entry.message)) for entry in own)

    return {name: max((on(node, sign) for node in nodes), default=0) for name, sign in SIGNS.items()}


def load(folder: Path) -> list[Trial]:
    """All saved results."""
    return [Trial(**fields) for fields in results.load(folder)]


def report(trials: Iterable[Trial]) -> str:
    """A table in Markdown, with a row for each trial."""
    head = ["configuration", "pause", "minutes", "pauses", *SIGNS, "fenced", "longest wait of writes"]
    rows = [
        [
            *(each.token, f"{each.pause} ms", f"{each.seconds / 60:.1f}", str(each.pauses)),
            *(str(each.signs.get(name, 0)) for name in SIGNS),
            *(", ".join(each.fenced) or "none", f"{each.gap:.1f} s"),
        ]
        for each in sorted(trials, key=lambda each: (each.token, each.pause, each.round))
    ]
    return "".join(f"| {' | '.join(row)} |\n" for row in (head, ["---"] * len(head), *rows))
