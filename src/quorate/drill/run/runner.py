"""One drill from its preparation to its verdict.

However a drill ends, Ctrl-C included, the fault is healed, the probes stop, and the drill's accounts are removed. The
folder with all records stays. Test data is deleted only after a drill that is `kept`: otherwise it may show the cause.
"""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from quorate import live
from quorate.drill import report
from quorate.drill.audit import audit, journals, leftovers
from quorate.drill.audit.audit import Audit
from quorate.drill.audit.journals import Journals
from quorate.drill.clients.probe import Probe
from quorate.drill.faults import Tools, targets
from quorate.drill.judgement import addresses, durability, replicas
from quorate.drill.judgement.verdict import Verdict
from quorate.drill.report.model import Result
from quorate.drill.run import broker_access, diagnostics
from quorate.drill.run.breaking import Measurement, break_under_load
from quorate.drill.run.judging import judge
from quorate.drill.run.preparation import PreparedDrill, parse_target, prepare
from quorate.drill.spec import Drill, DrillStopped, Interrupted
from quorate.errors import HostError, QuorateError
from quorate.hosts.waiting import until
from quorate.live.settling import settle
from quorate.operations import switching
from quorate.progress import Progress
from quorate.reconcile.audit import look

SETTLE_LIMIT = 10.0
"""Seconds for a cluster that was ready a moment ago: a connection may have dropped since, and comes back by itself."""
REMOVAL_LIMIT = 60.0
"""Seconds to remove the drill's account from a service that doesn't answer."""


async def repeat(drill: Drill, count: int, progress: Progress) -> AsyncIterator[Verdict]:
    """Runs the same drill several times. A role such as `active:database` moves to another node in between, if it can.

    Raises: see `run`.
    """
    last: Verdict | None = None
    for _ in range(count):
        if last:
            await _change_node(drill, last, progress)
        last = await run(drill, progress)
        yield last


async def run(drill: Drill, progress: Progress) -> Verdict:
    """Runs a drill and writes its report.

    Raises:
        InputError: there is no such target, or the fault can't be applied to it.
        Refused: the cluster isn't ready, or the site lacks something that the fault needs; nothing was changed.
        DrillStopped: the drill ended without a verdict. The fault is healed, and the message names the drill's folder.
    """
    prepared = await prepare(drill, progress)
    try:
        with _stopped_with_report(drill, prepared.folder):
            async with (
                broker_access.opened(drill, prepared.probes, progress),
                _accounts(prepared.probes, drill.tools, progress),
            ):
                verdict = await _measure_and_judge(prepared, progress)
    except Interrupted:
        raise
    except DrillStopped:
        await _collect_diagnostics(prepared, progress)
        raise
    if not verdict.kept:
        await _collect_diagnostics(prepared, progress)
    return verdict


async def _measure_and_judge(prepared: PreparedDrill, progress: Progress) -> Verdict:
    """The fault, the checks after it, the verdict and its report."""
    drill = prepared.drill
    measured = await break_under_load(prepared, progress)
    after = await live.read(drill.hosts, drill.design)
    checked = await durability.check(drill, prepared.probes, measured.records, progress)
    read, audited = await _audit(prepared, measured, checked.failures, progress)
    verdict = judge(prepared, measured, after, checked, read, audited)
    verdict = replace(verdict, problems=(*verdict.problems, *await _new_differences(prepared, progress)))
    report.write(verdict, measured.records, read, prepared.folder)
    if verdict.kept:
        with progress.phase("Deleting test data"):
            await asyncio.gather(*(probe.erase() for probe in prepared.probes.values()))
    return verdict


async def _audit(
    prepared: PreparedDrill, measured: Measurement, later_failures: Sequence[str], progress: Progress
) -> tuple[Journals, Audit]:
    """Reads the nodes' journals, the BMCs' logs and the cluster's constraints."""
    drill, injection = prepared.drill, measured.injection
    with progress.phase("Checking journals, BMC logs and constraints") as say:
        settled = await settle(drill.hosts, drill.design, say, SETTLE_LIMIT)
        failures = [*measured.failures, *later_failures, *settled.failures]
        left = await leftovers.leftovers(drill.hosts, drill.design)
        read = await journals.collect(drill.hosts, drill.design.hosts, injection.injected)
    arp_logs = addresses.arp_logs(prepared.addresses)
    found = audit.audit(
        injection, prepared.state, read, time.time(), drill.bmcs, left, failures, arp_logs, drill.design
    )
    return read, found


async def _new_differences(prepared: PreparedDrill, progress: Progress) -> list[str]:
    """Those of servers. The allocation of a lost build isn't one: the conductor removes it later."""
    drill, before = prepared.drill, prepared.compared
    if not drill.design.compute_hosts:
        return []
    with progress.phase("Comparing the records with the compute nodes"):
        try:
            after = await look(drill.hosts, drill.design)
        except HostError as error:
            return [f"the records can't be compared with the compute nodes: {error}"]
    silent = [f"libvirt on {each} doesn't answer" for each in after.silent if each not in before.silent]
    new = (each for each in after.since(before) if each.server)
    return [
        *silent,
        *(f"server {each.server} differs from its records ({each.kind}); see `quorate audit`" for each in new),
    ]


async def _change_node(drill: Drill, last: Verdict, progress: Progress) -> None:
    """Switches a service over if the drill would otherwise break the same node again."""
    aim = parse_target(drill)
    if not (aim.role and aim.service and replicas.movable(drill.design, aim.service)):
        return
    state = await live.read(drill.hosts, drill.design)
    if targets.resolve(aim, drill.design, state).nodes != last.nodes:
        return
    service = drill.design.services[aim.service]
    to = next(host for host in service.hosts if host != state.active[service.name])
    with progress.phase(f"Planned switch-over to {to}, to repeat the drill on another node") as say:
        await switching.switch_over(drill.hosts, drill.design, service.name, to)
        await settle(drill.hosts, drill.design, say, drill.patience)


async def _collect_diagnostics(prepared: PreparedDrill, progress: Progress) -> None:
    drill = prepared.drill
    involved = (*prepared.target.nodes, *([drill.server.host] if drill.server else []))
    with progress.phase("Collecting diagnostics from the nodes") as say:
        for line in await diagnostics.collect(drill.hosts, drill.design, prepared.folder, prepared.started, involved):
            say(line)


@contextlib.contextmanager
def _stopped_with_report(drill: Drill, folder: Path) -> Iterator[None]:
    """Turns any error into `DrillStopped`, which names the drill's folder, and writes a report without a verdict."""
    todo = f"The drill's records are in {folder}."
    stopped: DrillStopped
    try:
        yield
        return
    except QuorateError as error:
        kind = type(error) if isinstance(error, DrillStopped) else DrillStopped
        means = f"{error.means} {drill.tools.rebuilding.unfinished if drill.tools.rebuilding else ''}".strip()
        stopped = kind(error.what, where=error.where, means=means, todo=f"{error.todo} {todo}".strip())
        stopped.__cause__ = error
    except asyncio.CancelledError:
        stopped = Interrupted("the drill was interrupted", means=drill.tools.healing_summary, todo=todo)
    stopped.folder = str(folder)
    report.write_without_verdict(Result.STOPPED, drill.fault.name, drill.on, drill.cluster.name, stopped, folder)
    raise stopped


@contextlib.asynccontextmanager
async def _accounts(probes: Mapping[str, Probe], tools: Tools, progress: Progress) -> AsyncIterator[None]:
    """Creates the accounts and tables that the probes need, and removes the accounts at the end of the block.

    After an interrupted loss of all nodes there is nothing to remove.
    """
    prepared: list[str] = []

    async def withdrawn(probe: Probe) -> bool:
        await probe.revoke_access()
        return True

    try:
        with progress.phase(f"Preparing probes: {', '.join(probes)}"):
            for name, probe in probes.items():
                prepared.append(name)
                await probe.prepare()
        yield
    finally:
        with progress.phase("Removing the drill's accounts") as say:
            for name in () if tools.rebuilding and tools.rebuilding.unfinished else prepared:
                if not await until(partial(withdrawn, probes[name]), REMOVAL_LIMIT):
                    say(f"{name} doesn't answer, so the drill's account and data are still there and can be deleted")
