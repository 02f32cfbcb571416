"""`quorate drill --random`, `--replay` and `--shrink`: run a series of drills, repeat it, and find its failing part."""

import asyncio
import dataclasses
import itertools
import secrets
import time
from collections.abc import Callable, Iterable, Sequence

from quorate import terminal
from quorate.cli.testing import drill_table
from quorate.cli.testing.drill_table import Display
from quorate.cloud import applying
from quorate.cluster.text import writing
from quorate.drill.faults import FAULTS
from quorate.drill.run import ordering
from quorate.drill.run.ordering import Options
from quorate.drill.run.saved import DrillStep
from quorate.drill.sequences import campaign, random_faults, replay, series, shrinking
from quorate.drill.sequences.campaign import Attempt
from quorate.drill.sequences.replay import SavedSeries
from quorate.drill.sequences.series import Series
from quorate.drill.spec import Drill, Interrupted
from quorate.errors import InputError, QuorateError, Refused
from quorate.site import Site

SEEDS = 1_000_000


class _SeriesRunner:
    """Runs series of drills on a site and prints each result."""

    def __init__(self, site: Site, options: Options, display: Display) -> None:
        self._site, self._options, self._display = site, options, display
        self._started = time.monotonic()

    def run(
        self,
        begin: Callable[[Drill], tuple[Series, Iterable[DrillStep]]],
        over: Callable[[], bool] = lambda: False,
        keep_going: bool = False,
    ) -> Series:
        """Runs a series. Raises QuorateError."""

        async def run_series() -> Series:
            async with ordering.ordered(self._site, self._options) as drill:
                current, steps = begin(drill)
                held = series.run(drill, steps, current, self._display.progress, over=over, keep_going=keep_going)
                async for each in held:
                    self._display.attempt(each)
                return current

        return asyncio.run(run_series())

    def restore(self) -> None:
        """Restores the cluster to the state described by the cluster file. Raises QuorateError."""

        async def wait() -> None:
            async with ordering.ordered(self._site, self._options) as drill:
                with self._display.progress.phase("Wait until the cluster is ready again") as say:
                    await campaign.ready_again(drill, say)

        asyncio.run(wait())
        applying.apply(self._site, self._display.progress)

    @property
    def seconds(self) -> float:
        """The time since its creation."""
        return time.monotonic() - self._started

    def conclude(self, current: Series) -> None:
        """Prints the summary and the folder of the series, and updates the report of all drills."""
        console = self._display.console
        drill_table.show_matrix(current.attempts, console)
        drill_table.show_summary(current.attempts, self.seconds, console)
        drill_table.draw(self._site, console)
        if self._display.is_json:
            terminal.out_json({**current.document(), "folder": str(current.folder)})
        again = f"; repeat it with `quorate drill --replay {current.folder}`" if current.failed else ""
        console.print(f"Saved in {current.folder}{again}")


def run_random(
    site: Site,
    options: Options,
    display: Display,
    *,
    seconds: float,
    seed: int | None,
    keep_going: bool,
    count: int | None = None,
) -> Sequence[Attempt]:
    """Runs random drills and starts no new one after `seconds`, or after `count`. Raises QuorateError."""
    chosen = secrets.randbelow(SEEDS) if seed is None else seed
    series_runner = _SeriesRunner(site, options, display)

    def begin(drill: Drill) -> tuple[Series, Iterable[DrillStep]]:
        among = random_faults.choices(campaign.programme(FAULTS.values(), drill), drill)
        steps = random_faults.draw_for(among, drill, options, chosen)
        if (first := next(steps, None)) is None:
            raise Refused(
                "this site supports no random fault", todo="`quorate drill --list` shows where each is allowed"
            )
        faults = f"{len({step.fault for step in among})} faults on {len(among)} targets"
        only = options.during or options.one_out
        display.console.print(f"Seed {chosen}: {'overlapping faults' if only else faults}")
        current = series.create(drill, f"random-{chosen}", seed=chosen)
        return current, itertools.islice(itertools.chain([first], steps), count)

    current = series_runner.run(begin, over=lambda: series_runner.seconds >= seconds, keep_going=keep_going)
    series_runner.conclude(current)
    return current.attempts


def repeat_saved(site: Site, past: SavedSeries, options: Options, display: Display, *, shrink: bool) -> bool:
    """Repeats a drill, or a series up to its failure. Returns whether all drills were kept. Raises QuorateError."""
    if past.cluster.name != site.cluster.name:
        raise InputError(
            f"this drill is of cluster {past.cluster.name}, not of {site.cluster.name}",
            where=str(past.folder),
            todo="name its cluster file with --file",
        )
    rate = ",".join(f"{service}={rate:g}" for service, rate in past.rates.items())
    options = dataclasses.replace(options, probe=tuple(past.rates), rate=rate, thorough=past.thorough)
    series_runner = _SeriesRunner(site, options, display)
    if writing.spell(past.cluster) != writing.spell(site.cluster):
        display.console.print("The cluster file has changed since. The current one is used.")
    if shrink:
        return _shrink(past, series_runner, display)
    current = series_runner.run(lambda drill: (_new_series(drill, past), past.steps))
    series_runner.conclude(current)
    found = replay.differences(past.reports, current.attempts)
    for line in found or ["Same result as before."]:
        display.console.print(line)
    return campaign.all_kept(current.attempts)


def _new_series(drill: Drill, past: SavedSeries) -> Series:
    return series.create(drill, "replay", seed=past.seed, after=str(past.folder))


def _shrink(past: SavedSeries, series_runner: _SeriesRunner, display: Display) -> bool:
    """Searches for the shortest series that still fails. Returns true if the whole series no longer fails."""
    tried: list[tuple[Sequence[DrillStep], Series]] = []

    def fails(steps: Sequence[DrillStep]) -> bool:
        if tried:
            series_runner.restore()
        listed = ", ".join(map(str, steps))
        display.console.print(f"Trying {len(steps)} of {len(past.steps)} drills: {listed}")
        current = series_runner.run(lambda drill: (_new_series(drill, past), steps))
        tried.append((steps, current))
        return current.failed is not None

    if not fails(past.steps):
        series_runner.conclude(tried[0][1])
        display.console.print("The series no longer fails, so there is nothing to shorten.")
        return campaign.all_kept(tried[0][1].attempts)
    try:
        shrinking.shortest(past.steps, fails)
        ended = ""
    except Interrupted:
        raise
    except QuorateError as error:
        ended = f"The search stopped early, so there may be a shorter series: {error}"
    steps, current = min((each for each in tried if each[1].failed), key=lambda each: len(each[0]))
    series_runner.conclude(current)
    listed = ", ".join(map(str, steps))
    for line in (f"Shortest failing series: {len(steps)} of {len(past.steps)} drills: {listed}", ended):
        display.console.print(line)
    return False
