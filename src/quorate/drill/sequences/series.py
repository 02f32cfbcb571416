"""Running a series of faults, each when the cluster is ready again, and saving it.

The folder of a series has `sequence.json` and the folders of its drills. That file is updated after each drill, so an
interrupted series can be repeated, too (`replay`).
"""

import dataclasses
import json
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from quorate import __version__, live
from quorate.drill.faults import named
from quorate.drill.judgement import replicas
from quorate.drill.report.model import Result
from quorate.drill.run import saved
from quorate.drill.run.saved import DrillStep
from quorate.drill.sequences import campaign
from quorate.drill.sequences.campaign import SETTLE_LIMIT, Attempt
from quorate.drill.spec import Drill, DrillStopped, new_folder
from quorate.errors import QuorateError
from quorate.live.settling import settle
from quorate.operations import switching
from quorate.progress import Progress, Say

NAME = "sequence.json"
VERSION = 1


@dataclass
class Series:
    """A series, during and after its run."""

    folder: Path
    cluster: str
    seed: int | None = None
    """Of a random series."""
    after: str = ""
    """The folder of the series or drill that this one repeats, whole or in part."""
    attempts: list[Attempt] = field(default_factory=list)

    @property
    def failed(self) -> Attempt | None:
        """The first drill that failed."""
        return next((each for each in self.attempts if each.failed), None)

    def document(self) -> dict[str, Any]:
        """The content of `sequence.json`."""
        return {
            "sequence": VERSION,
            "made_by": f"quorate {__version__}",
            "cluster": self.cluster,
            "seed": self.seed,
            "after": self.after,
            "failed": self.attempts.index(self.failed) if self.failed else None,
            "summary": dataclasses.asdict(summary(self.attempts)),
            "steps": [
                {
                    "fault": each.fault,
                    "on": each.on,
                    "result": each.result,
                    "why": each.why or "; ".join(each.verdict.broken if each.verdict else ()),
                    "folder": Path(each.folder).name,
                }
                for each in self.attempts
            ],
        }

    def save(self) -> None:
        """Writes `sequence.json`."""
        (self.folder / NAME).write_text(json.dumps(self.document(), indent=2) + "\n")


@dataclass(frozen=True)
class Summary:
    """Figures over all drills of a series."""

    results: Mapping[Result, int]
    lost: int
    """Lost acknowledged operations, over all services and drills."""
    unasked: int
    """The number of drills after which some service could not be searched."""
    worst: Mapping[str, tuple[float, str]]
    """By service: the longest downtime in seconds, and its drill."""


def summary(attempts: Sequence[Attempt]) -> Summary:
    """Counts results and losses, and finds each service's longest downtime."""
    verdicts = [(each, each.verdict) for each in attempts if each.verdict]
    worst: dict[str, tuple[float, str]] = {}
    for each, verdict in verdicts:
        for name, part in verdict.services.items():
            downtime = part.clients.outage.downtime if part.clients.outage else 0.0
            if name not in worst or downtime > worst[name][0]:
                worst[name] = downtime, f"{each.fault} on {each.on}"
    return Summary(
        results=dict(Counter(each.result for each in attempts)),
        lost=sum(part.holding.lost or 0 for _, verdict in verdicts for part in verdict.services.values()),
        unasked=sum(verdict.lost is None for _, verdict in verdicts),
        worst=worst,
    )


def create(drill: Drill, name: str, *, seed: int | None = None, after: str = "") -> Series:
    """Creates the folder of a new series, `TIME-NAME`. For the other arguments see `Series`."""
    folder = new_folder(drill.reports, name, datetime.now(UTC))
    saved.write_cluster(folder, drill.cluster)
    series = Series(folder, drill.cluster.name, seed, after)
    series.save()
    return series


async def run(
    drill: Drill,
    steps: Iterable[DrillStep],
    series: Series,
    progress: Progress,
    *,
    over: Callable[[], bool] = lambda: False,
    keep_going: bool = False,
) -> AsyncIterator[Attempt]:
    """Runs steps until one fails. After the last step the cluster must become ready, too.

    Args:
        drill: the site, and the options for each step.
        steps: may be endless.
        series: gets each result, and is saved.
        progress: shows the phases.
        over: ends the series before the next step when it returns True. A running drill is finished.
        keep_going: continue after a failed drill if the cluster is ready again.

    Raises:
        Interrupted: the user stopped it.
    """
    drill, last = dataclasses.replace(drill, reports=series.folder), None
    for number, step in enumerate(steps):
        if over():
            break
        fault = named(step.fault)
        assert fault, "steps are drawn from the faults, or checked when they are read"
        last = dataclasses.replace(drill, fault=fault, on=step.on)
        if unready := await _made_ready(last, step.serving, f"{number + 1}: {step}", progress):
            yield _add(series, unready)
            return
        ended = await campaign.attempt(last, progress)
        yield _add(series, ended)
        if ended.failed and (not keep_going or campaign.must_end(drill, ended)):
            return
    if last and (unready := await _made_ready(last, {}, "Checking that the cluster is ready", progress)):
        yield _add(series, unready)


def _add(series: Series, attempt: Attempt) -> Attempt:
    series.attempts.append(attempt)
    series.save()
    return attempt


async def _made_ready(
    drill: Drill, serving: Mapping[str, str | None], title: str, progress: Progress
) -> Attempt | None:
    """Waits for the cluster, and moves services to these nodes. Returns a stopped drill if that fails."""
    try:
        with progress.phase(title) as say:
            if not await campaign.ready_again(drill, say):
                unmet = live.unmet(drill.design, await live.read(drill.hosts, drill.design))
                raise DrillStopped(
                    f"the cluster was not ready within {SETTLE_LIMIT:g} s", means=" ".join(unmet) or "It is ready now."
                )
            await _move_services(drill, serving, say)
    except QuorateError as error:
        return campaign.save_failed_start(drill, error)
    return None


async def _move_services(drill: Drill, serving: Mapping[str, str | None], say: Say) -> None:
    """Moves each service to its node, if a planned switch-over can do it."""
    for service, node in serving.items():
        design = drill.design.services.get(service)
        if design is None or node not in design.hosts or not replicas.movable(drill.design, service):
            continue
        if (await live.read(drill.hosts, drill.design)).active.get(service) != node:
            say(f"moving {service} to {node}, where it was active in the saved drill")
            await switching.switch_over(drill.hosts, drill.design, service, node)
            await settle(drill.hosts, drill.design, say, SETTLE_LIMIT)
