"""The result of a fault."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from bench.shared import results


@dataclass(frozen=True)
class Injection:
    """One of the faults that a configuration gets in a round."""

    fault: str
    number: int = 1
    """Counts the injections of this fault in the round."""
    short: bool = False
    """The fault lasts only until clients are served again, and the load ends with it."""

    @property
    def name(self) -> str:
        """A name for files and arguments, such as `power-cut` or `power-cut.short.2`."""
        return f"{self.fault}{'.short' if self.short else ''}{f'.{self.number}' if self.number > 1 else ''}"

    @classmethod
    def named(cls, name: str) -> "Injection":
        """The reverse of `name`."""
        fault, *more = name.split(".")
        return cls(fault, int(more[-1]) if more and more[-1].isdecimal() else 1, "short" in more)


@dataclass(frozen=True)
class Trial:
    """One fault in one configuration, and what the clients saw."""

    round: int
    configuration: str
    fault: str
    node: str
    """The active node before the fault, which was its target."""
    outage: float
    """The longest time without an acknowledged write, in seconds."""
    precision: float
    """± seconds."""
    ended: bool
    """Clients were served again. If not, the outage is a lower bound."""
    unaided: bool
    """They were served again before the fault was healed."""
    recovered: bool
    """Everything was redundant again after the fault had been healed, without an operator."""
    acknowledged: int
    lost: int | None
    """Acknowledged writes that are missing on the node that is active afterwards. None: no node could be asked."""
    phases: Mapping[str, float | None] = field(default_factory=dict)
    """By phase of the recovery: seconds since the fault, if a journal shows them."""
    missing: tuple[str, ...] = ()
    """What was still missing if it has not recovered, in sentences."""
    number: int = 1
    short: bool = False
    """See `Injection`."""
    cut_off: int | None = None
    """Operations that were sent and got no clear answer. None: they weren't counted."""

    @property
    def name(self) -> str:
        """A name for files."""
        return results.name(self.round, self.configuration, Injection(self.fault, self.number, self.short).name)


def load(folder: Path) -> list[Trial]:
    """All saved results, in the order of rounds."""
    return [Trial(**{**fields, "missing": tuple(fields["missing"])}) for fields in results.load(folder)]
