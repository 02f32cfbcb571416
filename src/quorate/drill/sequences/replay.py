"""Repeating a saved drill or series: reading its folder, and comparing the results."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from quorate.cluster.model import Cluster
from quorate.drill.faults import named
from quorate.drill.report import reading
from quorate.drill.report.model import Report
from quorate.drill.run import saved
from quorate.drill.run.saved import DrillStep, SavedDrill
from quorate.drill.sequences import series
from quorate.drill.sequences.campaign import Attempt
from quorate.errors import InputError


@dataclass(frozen=True)
class SavedSeries:
    """A saved series. A single drill is a series of one."""

    folder: Path
    cluster: Cluster
    seed: int | None
    drills: tuple[SavedDrill, ...]
    """The drills that ran, up to the first failure."""
    reports: tuple[Report, ...]
    """The report of each drill."""

    @property
    def steps(self) -> tuple[DrillStep, ...]:
        """The steps that repeat the same faults on the same nodes."""
        return tuple(each.step for each in self.drills)

    @property
    def rates(self) -> Mapping[str, float]:
        """Operations per second by service, the same for all drills of a series."""
        return self.drills[-1].rates

    @property
    def thorough(self) -> bool:
        """Whether both replicas were searched and compared."""
        return self.drills[-1].thorough


def read(folder: Path) -> SavedSeries:
    """Reads the folder of a drill or of a series. Raises InputError."""
    seed, folders = None, [folder]
    if (folder / series.NAME).exists():
        document = saved.document_of(folder / series.NAME)
        try:
            seed, failed = document["seed"], document["failed"]
            steps = document["steps"] if failed is None else document["steps"][: failed + 1]
            folders = [folder / Path(step["folder"]).name for step in steps if step["folder"]]
        except (KeyError, TypeError):
            raise InputError("not a saved series", where=str(folder / series.NAME)) from None
        # A drill that did not start has no `drill.json`.
        folders = [each for each in folders if (each / saved.NAME).exists()]
    elif not (folder / saved.NAME).exists():
        raise InputError(
            f"the folder has neither {saved.NAME} nor {series.NAME}",
            where=str(folder),
            todo="Choose the folder of a drill or of a series in FILE.quorate/drills.",
        )
    drills = tuple(map(saved.read, folders))
    if not drills:
        raise InputError("no drill of this series ran, so there is nothing to repeat", where=str(folder))
    for each in drills:
        if named(each.fault) is None:
            raise InputError(f"this version of Quorate has no fault `{each.fault}`", where=str(folder))
    reports = tuple(reading.read(each / reading.NAME) for each in folders)
    return SavedSeries(folder, saved.read_cluster(folder), seed, drills, reports)


def differences(before: Sequence[Report], now: Sequence[Attempt]) -> list[str]:
    """The results that differ from the saved ones, each as a sentence. Figures aren't compared."""
    found = []
    for report, ended in zip(before, now, strict=False):
        what = f"{ended.fault} on {ended.on}"
        if report.result is not ended.result:
            found.append(f"{what} was {report.result}, and is {ended.result} now")
        for name, was in report.services.items():
            part = ended.verdict.services.get(name) if ended.verdict else None
            if part and ended.verdict and was.kept == bool(part.broken(ended.verdict.thorough)):
                became = ("kept", "broken") if was.kept else ("broken", "kept")
                found.append(f"{what}: {name} was {became[0]}, and is {became[1]} now")
    if len(now) < len(before):
        found.append(f"the series ended after {len(now)} of {len(before)} drills")
    found += [f"one more drill, {ended.fault} on {ended.on}: {ended.result}" for ended in now[len(before) :]]
    return found
