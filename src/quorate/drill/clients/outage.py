"""Downtime and latency, as clients saw them, from a probe's record. Pure.

Downtime is the longest time between two successive acknowledged writes that ends after the fault. Its precision is the
sum of the gaps to the next success on either side (OpenStack performance-docs, reliability v2).
"""

import itertools
import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from quorate.drill.clients.record import STALE, Outcome, Record, Write

SHORTEST = 0.5
"""Seconds. Further gaps are listed only if they last this long, and at least three intervals of the load."""


@dataclass(frozen=True)
class Gap:
    """A time without an acknowledged write."""

    start: float
    """The last acknowledgement before it."""
    end: float | None
    """The first acknowledgement after it; None if there was none before the probe stopped."""
    seconds: float
    """Without an end: a lower bound."""


@dataclass(frozen=True)
class Outage:
    """The effect of a fault on clients."""

    gap: Gap
    precision: float
    """The uncertainty of the downtime: ± seconds."""
    others: tuple[Gap, ...]
    """Further gaps after the fault, longest first."""

    @property
    def downtime(self) -> float:
        """Seconds without an acknowledged write."""
        return self.gap.seconds


@dataclass(frozen=True)
class Latency:
    """The latency of acknowledged writes, in seconds from their due time."""

    writes: int
    p50: float
    p99: float


@dataclass(frozen=True)
class Clients:
    """The view of a service's clients."""

    rate: float
    """Writes per second."""
    outcomes: Mapping[str, int]
    """The number of writes that were acknowledged, refused and unknown."""
    complete: bool
    """The probe ended normally."""
    probe_lag: float
    """The largest delay that the probe itself caused, in seconds."""
    outage: Outage | None
    latency_before: Latency | None
    latency_after: Latency | None
    latency_during: Latency | None = None
    """Of writes due between the fault and the end of the outage. Most of them waited for that end."""
    stale: tuple[int, ...] = ()
    """Numbers of the operations that missed an earlier acknowledged write."""


def summarize(record: Record, fault: float) -> Clients:
    """The clients' view of a fault, which was injected at this time."""
    outage = measure(record.writes, fault, 1 / record.rate)
    back = outage.gap.end if outage else None
    return Clients(
        rate=record.rate,
        outcomes={outcome.value: 0 for outcome in Outcome} | Counter(write.outcome.value for write in record.writes),
        complete=record.complete,
        probe_lag=record.worst_lag,
        outage=outage,
        latency_before=latency(record.writes, 0, fault),
        latency_after=latency(record.writes, back, float("inf")) if back else None,
        latency_during=latency(record.writes, fault, max(fault, back)) if back else None,
        stale=tuple(sorted(write.number for write in record.writes if write.detail.startswith(STALE))),
    )


def measure(writes: Sequence[Write], fault: float, interval: float) -> Outage | None:
    """Measures the outage that a fault caused.

    Args:
        writes: the whole record, in any order.
        fault: when it was injected, in seconds since the epoch.
        interval: seconds between two due writes, which limits the precision.

    Returns:
        The outage; None if no write was acknowledged before the fault.
    """
    acknowledged = sorted(write.ended for write in writes if write.served)
    if not acknowledged or acknowledged[0] >= fault:
        return None
    last_due = max(write.due for write in writes)  # a write that ends later is no gap
    gaps = [Gap(a, b, b - a) for a, b in itertools.pairwise(acknowledged) if b > fault]
    if last_due - acknowledged[-1] > interval or not gaps:
        gaps.append(Gap(acknowledged[-1], None, max(last_due, fault) - acknowledged[-1]))
    longest = max(gaps, key=lambda gap: gap.seconds)
    others = sorted(
        (gap for gap in gaps if gap is not longest and gap.seconds >= max(SHORTEST, 3 * interval)),
        key=lambda gap: -gap.seconds,
    )
    before = [a for a in acknowledged if a < longest.start]
    after = [] if longest.end is None else [a for a in acknowledged if a > longest.end]
    precision = max(interval, longest.start - before[-1] if before else 0.0)
    precision += max(interval, after[0] - longest.end if after and longest.end else 0.0)
    return Outage(longest, precision, tuple(others))


def latency(writes: Sequence[Write], start: float, end: float) -> Latency | None:
    """The latency of acknowledged writes due from `start` until before `end`; None if there are none."""
    seconds = sorted(write.latency for write in writes if write.served and start <= write.due < end)
    if not seconds:
        return None
    return Latency(len(seconds), _percentile(seconds, 50), _percentile(seconds, 99))


def steady(writes: Sequence[Write], now: float, seconds: float, rate: float, since: float = -math.inf) -> bool:
    """Whether every operation of the last `seconds` was served, and nearly all due ones have ended.

    Operations from before `since` can't make up for later ones that hang. Far more answers than due operations are a
    backlog, of which some may still wait.
    """
    recent = [write for write in writes if write.ended > now - seconds]
    due = rate * seconds
    enough = sum(write.due >= since for write in recent) >= max(1, math.floor(0.9 * due))
    return enough and len(recent) <= 1.5 * due + 2 and all(write.served for write in recent)


def _percentile(ascending: Sequence[float], percent: int) -> float:
    """The percentile by the nearest-rank method."""
    return ascending[max(0, -(-len(ascending) * percent // 100) - 1)]
