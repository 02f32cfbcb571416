"""Drills of one kind side by side: the same fault at the same target on the same cluster. Pure."""

import statistics
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from quorate.drill.report.model import Report, Result, Service


@dataclass(frozen=True)
class Distribution:
    """A figure over several drills."""

    n: int
    low: float
    median: float
    high: float
    mean: float

    @classmethod
    def of(cls, values: Iterable[float | None]) -> "Distribution | None":
        """None without any value."""
        known = [value for value in values if value is not None]
        if not known:
            return None
        return cls(len(known), min(known), statistics.median(known), max(known), statistics.fmean(known))


@dataclass(frozen=True)
class Kind:
    """All runs of one kind of drill."""

    cluster: str
    fault: str
    on: str
    runs: Sequence[Report]
    """Sorted by time."""

    @property
    def latest(self) -> Report:
        """The latest run with measurements, or else the latest run."""
        return next((run for run in reversed(self.runs) if run.services), self.runs[-1])

    @property
    def judged(self) -> Sequence[Report]:
        """The runs with a verdict."""
        return [run for run in self.runs if run.result in (Result.KEPT, Result.BROKEN)]

    @property
    def services(self) -> Sequence[str]:
        """The services that were probed in any run."""
        return list(dict.fromkeys(name for run in self.runs for name in run.services))

    def parts(self, service: str) -> list[Service]:
        """The results of one service in all runs with a verdict."""
        return [run.services[service] for run in self.judged if service in run.services]

    def figures(self, service: str, figure: Callable[[Service], float | None]) -> Distribution | None:
        """A figure of one service over all runs that have it."""
        return Distribution.of(map(figure, self.parts(service)))

    @property
    def time_to_ready(self) -> Distribution | None:
        """Seconds until the cluster was ready again, over all runs in which that was in time."""
        return Distribution.of(run.time_to_ready for run in self.judged)

    def broken(self, service: str) -> int:
        """The number of runs in which the service was `broken`."""
        return sum(not part.kept for part in self.parts(service))


def kinds(reports: Iterable[Report]) -> list[Kind]:
    """Groups drills by kind, in the order of each kind's first run."""
    found: dict[tuple[str, str, str], list[Report]] = {}
    for report in reports:
        found.setdefault((report.cluster, report.fault, report.on), []).append(report)
    return [Kind(*key, runs) for key, runs in found.items()]


def services(reports: Iterable[Report]) -> list[str]:
    """All services that were probed, in their start order as far as it is known."""
    longest_first = sorted((report.services for report in reports), key=len, reverse=True)
    return list(dict.fromkeys(name for names in longest_first for name in names))


def downtime(part: Service) -> float | None:
    """Seconds of downtime; None if it was not measured."""
    return part.clients.outage.gap.seconds if part.clients.outage else None
