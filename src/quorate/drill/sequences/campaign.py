"""Every fault that fits a site, one drill after another. A broken drill doesn't end the series."""

import contextlib
import dataclasses
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from quorate.drill import report
from quorate.drill.faults import Fault, processes, targets
from quorate.drill.faults.targets import SERVER
from quorate.drill.judgement.verdict import Verdict
from quorate.drill.report.model import Result
from quorate.drill.run import compute_nodes, paths, programs, runner
from quorate.drill.spec import Drill, DrillStopped, Interrupted, new_folder
from quorate.errors import HostError, LabError, QuorateError, Refused
from quorate.live.settling import settle
from quorate.progress import Progress, Say
from quorate.proof.dependencies.damage import Damage, machine_graph

SETTLE_LIMIT = 300.0
"""Seconds for the cluster to become ready between two drills."""


@dataclass(frozen=True)
class Attempt:
    """One drill of a series, and how it ended."""

    fault: str
    on: str
    result: Result
    verdict: Verdict | None = None
    why: str = ""
    """Why there is no verdict."""
    folder: str = ""
    """The folder with its report."""

    @property
    def failed(self) -> bool:
        """Whether it was broken, or ended without a verdict. A refused drill is no failure."""
        return self.result in (Result.BROKEN, Result.STOPPED)


def all_kept(attempts: Sequence[Attempt]) -> bool:
    """Whether all drills were `kept`, and there was one at least."""
    return bool(attempts) and all(each.result is Result.KEPT for each in attempts)


def none_failed(attempts: Sequence[Attempt]) -> bool:
    """Whether no drill failed, and at least one was `kept`. Random drills may be refused, but that proves nothing."""
    return any(each.result is Result.KEPT for each in attempts) and not any(each.failed for each in attempts)


def programme(faults: Iterable[Fault], drill: Drill) -> list[tuple[Fault, str]]:
    """The drills that the site allows and has the tools for, as faults with their targets."""
    found: dict[tuple[str, str], tuple[Fault, str]] = {}
    for fault in faults:
        if fault.missing(drill.tools) or not (fault.safe or drill.tools.in_lab):
            continue
        if not compute_nodes.is_possible(fault, drill):
            continue
        for on in _domains(drill) if fault.targets_parts else _usual(fault, drill):
            found[fault.name, on] = fault, on
    return list(found.values())


def _usual(fault: Fault, drill: Drill) -> Iterator[str]:
    if drill.server and fault in (processes.KILL, processes.FREEZE):
        yield from programs.of_cloud(drill)
        return
    if fault.targets_link:
        yield from paths.links(drill)
    for usual in fault.default_targets:
        for service in _services(fault, drill) if "*" in usual else ("",):
            yield usual.replace("*", service)
    if compute_nodes.can_evacuate(fault, drill):
        yield SERVER


def _domains(drill: Drill) -> Iterable[str]:
    """The parts of the facility. Of parts with the same effect on all machines only the first in the file is taken."""
    hardware = machine_graph(drill.design, drill.cluster)
    found: dict[Damage, str] = {}
    for name in drill.cluster.facility.parts:
        if name in hardware.tree.parts:
            found.setdefault(hardware.damage((name,)), name)
    return found.values()


def _services(fault: Fault, drill: Drill) -> Iterable[str]:
    """The probed services that the fault can be applied to. Of services that share its object, as an address, only the
    first is taken.
    """
    found: dict[str, str] = {}
    for name in drill.probed():
        wanted = (
            getattr(targets.on_first_host(name, drill.design), fault.service_needs) if fault.service_needs else name
        )
        if wanted:
            found.setdefault(wanted if isinstance(wanted, str) else name, name)
    return found.values()


async def run(drill: Drill, order: Sequence[tuple[Fault, str]], progress: Progress) -> AsyncIterator[Attempt]:
    """Runs these drills in order, and waits for the cluster before each.

    Raises:
        Interrupted: the user stopped the series.
    """
    for number, (fault, on) in enumerate(order):
        with progress.phase(f"{number + 1} of {len(order)}: {fault.name} on {on}") as say:
            await ready_again(drill, say)
        ended = await attempt(dataclasses.replace(drill, fault=fault, on=on), progress)
        yield ended
        if must_end(drill, ended):
            return


def must_end(drill: Drill, last: Attempt) -> bool:
    """Whether the series must end: after a drill without a verdict on a real cluster, such as one that a guardrail
    stopped.
    """
    return last.result is Result.STOPPED and not drill.tools.in_lab


async def ready_again(drill: Drill, say: Say) -> bool:
    """Switches on all nodes, in a lab, and waits for the cluster. Returns whether it is ready."""
    await _restore_power(drill)
    try:
        return (await settle(drill.hosts, drill.design, say, SETTLE_LIMIT)).ready
    except HostError:
        return False


async def attempt(drill: Drill, progress: Progress) -> Attempt:
    """Runs one drill of a series. One without a verdict gets a report with the reason.

    Raises:
        Interrupted: the user stopped it.
    """
    try:
        verdict = await runner.run(drill, progress)
    except Interrupted:
        raise
    except DrillStopped as error:
        return Attempt(drill.fault.name, drill.on, Result.STOPPED, None, str(error), error.folder)
    except QuorateError as error:  # during the preparation, so there is no folder yet
        return save_failed_start(drill, error)
    result = Result.KEPT if verdict.kept else Result.BROKEN
    return Attempt(drill.fault.name, drill.on, result, verdict, folder=verdict.folder)


def save_failed_start(drill: Drill, error: QuorateError) -> Attempt:
    """Saves a report for a drill that did not start."""
    folder = new_folder(drill.reports, drill.fault.name, datetime.now(UTC))
    result = Result.REFUSED if isinstance(error, Refused) else Result.STOPPED
    report.write_without_verdict(result, drill.fault.name, drill.on, drill.cluster.name, error, folder)
    return Attempt(drill.fault.name, drill.on, result, None, str(error), str(folder))


async def _restore_power(drill: Drill) -> None:
    """A broken drill may have left a node off, which would break all later ones, too."""
    if drill.tools.power:
        for node in drill.design.hosts:
            with contextlib.suppress(LabError):
                await drill.tools.power.on(node)
