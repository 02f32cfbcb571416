"""The dependency graph as data: parts that can fail, gates that fail with them, and the effect of failed parts."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from functools import cached_property

from quorate.cluster.facility import Kind
from quorate.cluster.findings import Path
from quorate.proof.dependencies.cutsets import Gate

QUORUM, BALANCED = "the quorum", "the front"
"""Names of gates that other modules use. No part can have such a name, because of the space."""
NEW_SERVERS, FLOATING_IPS = "new servers", "floating IPs"
"""What needs a compute node, and what needs a gateway. The graph treats both like services."""


@dataclass(frozen=True)
class Component:
    """A part that can fail."""

    name: str
    kind: Kind
    place: Path
    """Its position in the cluster file."""
    mtbf: timedelta
    mttr: timedelta
    defaulted: bool
    """Whether `mtbf` or `mttr` is a default."""
    node: str | None = None
    """The node that contains it, if any."""
    known: bool = True
    """False for a part with undeclared contents. No finding or figure includes it."""

    def __str__(self) -> str:
        return self.name if self.kind is Kind.NODE else f"{self.kind} {self.name}"

    @property
    def unavailability(self) -> float:
        """The share of time in which it is down."""
        return self.mttr / (self.mtbf + self.mttr)


@dataclass(frozen=True)
class Tree:
    """The whole graph."""

    gates: Mapping[str, Gate]
    words: Mapping[str, str]
    """By gate: a short description of its failure."""
    codes: Mapping[str, str]
    """By gate: the code of the finding if a single part fails a service through this gate."""
    parts: Mapping[str, Component]
    tops: Mapping[str, str]
    """By service or goal: its gate."""
    members: Mapping[str, str]
    """By node: the gate that fails when the cluster loses the node."""
    active: Mapping[str, tuple[str, ...]]
    """By service: the nodes of which one is active, so that its loss causes a failover. Empty if all are active."""
    left: Mapping[tuple[str, str], str]
    """By service and node: the gate that fails when the service has to move away from the node."""
    left_out: tuple[str, ...]
    """Effects that aren't modelled, for the user."""
    of_servers: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """By compute node, then by gate: what its failure does to running servers, the worst first. `{}` is the node."""
    most_evacuated: int = 0
    """If more nodes fail together, their servers stay."""

    @property
    def services(self) -> tuple[str, ...]:
        """The gates of all services and goals."""
        return tuple(self.tops.values())

    @cached_property
    def above(self) -> Mapping[str, list[str]]:
        """By gate or part: the gates that it is a child of."""
        above: dict[str, list[str]] = {}
        for name, gate in self.gates.items():
            for child in gate.children:
                above.setdefault(child, []).append(name)
        return above

    def failing(self, failed: Iterable[str]) -> set[str]:
        """These parts, and all gates that fail with them."""
        down = set(failed)
        counts: dict[str, int] = {}
        new = list(down)
        while new:
            for name in self.above.get(new.pop(), ()):
                counts[name] = counts.get(name, 0) + 1
                if counts[name] == self.gates[name].fails_at:
                    down.add(name)
                    new.append(name)
        return down
