"""The figures of several trials of the same fault. Pure."""

import statistics
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from bench.failover.trials import Trial

PHASES = ("noticed", "fenced", "promoted", "mounted", "address", "database answers")
"""In the order of the report. Journals may have others."""


@dataclass(frozen=True)
class Seconds:
    """A time, or a lower bound of it."""

    value: float
    at_least: bool = False
    """The outage ended only because the fault was healed, or not at all."""

    def __str__(self) -> str:
        return f"{'> ' if self.at_least else ''}{self.value:.1f}"


@dataclass(frozen=True)
class Summary:
    """All trials of a configuration with a fault."""

    configuration: str
    trials: int
    shortest: Seconds
    median: Seconds
    longest: Seconds
    lost: int | None
    """Of all trials together; None if one of them couldn't be checked."""
    cut_off: float | None
    """The median of the operations without a clear answer; None if no trial has counted them."""
    unaided: int
    """The number of trials without any need for an operator: clients were served again before the fault was healed, and
    everything was redundant again afterwards."""
    phases: Mapping[str, float]
    """The median of each phase's time in the trials whose journals show it."""


def summarize(trials: Sequence[Trial]) -> Summary:
    """Combines trials of one configuration and fault. There must be at least one."""
    times = sorted((outage(trial) for trial in trials), key=lambda each: (each.at_least, each.value))
    lost = [trial.lost for trial in trials]
    cut_off = [trial.cut_off for trial in trials if trial.cut_off is not None]
    known: dict[str, list[float]] = {}
    for trial in trials:
        for name, seconds in trial.phases.items():
            if seconds is not None:
                known.setdefault(name, []).append(seconds)
    return Summary(
        configuration=trials[0].configuration,
        trials=len(trials),
        shortest=times[0],
        median=median(times),
        longest=times[-1],
        lost=None if None in lost else sum(each for each in lost if each is not None),
        cut_off=statistics.median(cut_off) if cut_off else None,
        unaided=sum(trial.unaided and trial.recovered for trial in trials),
        phases={name: statistics.median(found) for name, found in known.items()},
    )


def outage(trial: Trial) -> Seconds:
    """The outage that a trial has measured."""
    return Seconds(trial.outage, not (trial.ended and trial.unaided))


def median(ascending: Sequence[Seconds]) -> Seconds:
    """The median. It is a lower bound if one of the two values in the middle is one."""
    middle = ascending[(len(ascending) - 1) // 2 : len(ascending) // 2 + 1]
    return Seconds(statistics.fmean(each.value for each in middle), any(each.at_least for each in middle))


def by_fault(trials: Iterable[Trial]) -> dict[str, list[Summary]]:
    """By fault: the summaries of all configurations, in the order of the trials."""
    groups: dict[str, dict[str, list[Trial]]] = {}
    for trial in trials:
        groups.setdefault(trial.fault, {}).setdefault(trial.configuration, []).append(trial)
    return {fault: [summarize(each) for each in found.values()] for fault, found in groups.items()}
