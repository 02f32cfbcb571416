"""A failure, and the reaction of the cluster that the scheduler predicts."""

import enum
from collections.abc import Mapping
from dataclasses import dataclass, field

from quorate.proof.scheduler.simulation import Running
from quorate.proof.scheduler.transition import Action


class Effect(enum.IntEnum):
    """The effect of a failure on a service. Higher is worse."""

    NONE = 0
    REDUNDANCY = 1
    """It continues on fewer instances."""
    INTERRUPTED = 2
    """It stops and recovers automatically."""
    GONE = 3
    """It stays down until the failure is repaired."""

    def __str__(self) -> str:
        return ("untouched", "less redundancy", "interrupted", "down")[self]


@dataclass(frozen=True)
class Failure:
    """Simultaneous failures. `unfenceable` has the nodes whose fencing fails with them."""

    name: str
    nodes: frozenset[str] = frozenset()
    resources: frozenset[str] = frozenset()
    unfenceable: frozenset[str] = frozenset()
    links: frozenset[tuple[str, str]] = frozenset()
    """Dead links, as node and network. The node stays a member."""
    outside: frozenset[str] = frozenset()
    """Parts outside the nodes: the quorum device or the path to it, and SBD's disks (`proof.lint.external`)."""

    @property
    def size(self) -> int:
        """The number of failed things."""
        return sum(len(each) for each in (self.nodes, self.resources, self.links, self.outside))


@dataclass(frozen=True)
class Prediction:
    """The predicted reaction of the cluster to a failure."""

    failure: Failure
    actions: tuple[Action, ...]
    """In the order in which the cluster would start them."""
    effects: Mapping[str, Effect]
    """By service."""
    quorate: bool
    stuck: tuple[str, ...] = ()
    """Nodes that no device can fence. Pacemaker waits for them."""
    unnoticed: tuple[str, ...] = ()
    """Resources whose failure no monitor detects."""
    after: Running = field(default_factory=Running)
    ignored: tuple[str, ...] = ()
    """Resources that Pacemaker leaves failed: because of `on-fail`, or because it doesn't manage them."""
    unsafe: bool = False
    """Whether Pacemaker doesn't wait for `stuck`, as a device reports success without cutting them off."""

    @property
    def without_fencing(self) -> str:
        """What follows for a node in `stuck`."""
        return "no recovery is safe" if self.unsafe else "Pacemaker waits for it"

    @property
    def worst(self) -> Effect:
        """The worst effect on any service."""
        return max(self.effects.values(), default=Effect.NONE)
