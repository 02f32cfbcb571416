"""The fault and the recovery from it, with the load running all the time."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Collection, Mapping
from dataclasses import dataclass

from quorate import live
from quorate.design.model import Design
from quorate.drill.audit import fencing
from quorate.drill.audit.audit import Injection
from quorate.drill.clients import probing
from quorate.drill.clients.probing import Probing
from quorate.drill.clients.record import Record
from quorate.drill.faults import Fencing
from quorate.drill.faults.targets import Target
from quorate.drill.prediction.expectation import majority_remains
from quorate.drill.prediction.forecast import Fate, Snapshot
from quorate.drill.prediction.recovery import may_be_unnoticed
from quorate.drill.run import compute_nodes, detection, evacuation, guard, new_servers, overlap, programs, status
from quorate.drill.run.lasting import observe
from quorate.drill.run.preparation import PreparedDrill
from quorate.errors import QuorateError
from quorate.hosts.waiting import until
from quorate.live.settling import settle
from quorate.live.state import State
from quorate.progress import Progress

STEADY = 3.0
"""Seconds without a failed operation that the drill waits for before the fault, and again after it."""
START_LIMIT = 60.0
REACTION_LIMIT = 90.0
"""Seconds for the cluster to detect a fault. A process that hangs is detected by a monitor's time-out."""
BOOT_LIMIT = 600.0
"""Replaces the drill's patience if the remaining nodes have no majority: they wait for lost nodes to boot."""
POWER_OFF_SECONDS = 5.0
"""How long the power then stays off."""


@dataclass
class Load:
    """All probes, while they run."""

    probings: list[Probing]

    async def steady(self, since: float, limit: float, only: Collection[str] | None = None) -> list[str]:
        """Waits until services answer without failures for `STEADY` seconds, all of them or `only` some.

        Returns:
            A sentence for each service that didn't within the limit.
        """
        waited_for = [probing for probing in self.probings if only is None or probing.service in only]
        found = await asyncio.gather(*(probing.steady(STEADY, since, limit) for probing in waited_for))
        return [
            f"{probing.service} did not answer reliably within {limit:g} s ({probing.last_error()})"
            for probing, steady in zip(waited_for, found, strict=True)
            if not steady
        ]

    async def stop(self) -> dict[str, Record]:
        """Ends all probes at once, and returns their records by service."""
        records = await asyncio.gather(*(probing.stop() for probing in self.probings))
        return {probing.service: record for probing, record in zip(self.probings, records, strict=True)}


@dataclass(frozen=True)
class Measurement:
    """What was measured from the fault until the cluster was ready again."""

    injection: Injection
    records: Mapping[str, Record]
    """By service: each operation of its clients."""
    snapshot: Snapshot | None
    """The cluster while the fault lasted; None if nothing was predicted for that time."""
    failures: tuple[str, ...]
    """The cluster's actions that failed."""
    problems: tuple[str, ...]
    """What else went wrong, in sentences."""


async def break_under_load(prepared: PreparedDrill, progress: Progress) -> Measurement:
    """Injects the fault, waits for the recovery, and heals anything left of the fault.

    Raises:
        QuorateError: the load didn't start, a probe ended, or the fault couldn't be injected.
        Aborted: a guardrail ended the drill.
    """
    drill, target, forecast = prepared.drill, prepared.target, prepared.forecast
    fault, lost = drill.fault, prepared.lost_nodes
    majority = majority_remains(drill, lost)
    limit = drill.patience if majority else BOOT_LIMIT
    problems: list[str] = []
    async with (
        new_servers.prepared(drill, prepared.folder, progress) as servers,
        _load(prepared, progress) as load,
        _guardrails(prepared),
        status.watched(drill, target, load.probings) as watch,
        overlap.prepared(drill, target, prepared.state, prepared.folder, progress) as work,
    ):
        if drill.tools.commands:
            drill.tools.commands.pending_timers.clear()  # of an earlier drill; the cluster has been ready since
        if drill.tools.rebuilding:
            drill.tools.rebuilding.shown = progress
        try:
            if fault.prepare:
                with progress.phase(f"Preparing {fault.name}"):
                    await fault.prepare(drill.tools, target)
            await servers.begin()
            await work.begin()
            with progress.phase(fault.description.format(target=target, service=target.service)):
                injected = time.time()
                await fault.inject(drill.tools, target)
                watch.begin()
                powerless = dict.fromkeys(_powerless(prepared), time.time())
            await work.bring_back(lost)
            snapshot: Snapshot | None = None
            healed: float | None = None
            drill_heals = bool(fault.lasts) or fault.evacuates or not majority or bool(forecast and fault.targets_parts)
            if fault.evacuates:
                snapshot = await evacuation.observe(drill, injected, load.steady, problems, progress)
            elif forecast and (fault.targets_parts or fault.lasts):
                snapshot = await observe(drill, forecast, injected, load.steady, problems, progress)
            elif fault.lasts or not majority:
                seconds = fault.lasts or POWER_OFF_SECONDS
                with progress.phase(f"Keeping {fault.name} on {target} for {seconds:g} s"):
                    problems.extend(await detection.wait(drill, seconds))
            if fault.targets_parts and forecast and Fate.GONE not in forecast.fates.values():
                problems.extend(await servers.await_builds())  # this fault lasts as long as the drill wants
            if drill_heals:
                healed = time.time()
                with progress.phase(f"Healing {fault.name} on {target}"):
                    await fault.heal(drill.tools, target)
            elif fault.overlaps:  # the work itself may hide the fault: `apply` restarts a killed server
                await until(lambda: _reacted(prepared, injected), REACTION_LIMIT, every=1)
            problems.extend(await work.resume())
            with progress.phase("Service restored for clients") as say:
                unreliable = await load.steady(healed or injected, limit)
                problems.extend(unreliable)
                for line in unreliable:
                    say(line)
            with progress.phase("Cluster ready again") as say:
                is_due = healed is None and not fault.overlaps
                if is_due and not await until(lambda: _reacted(prepared, injected), REACTION_LIMIT, every=1):
                    problems.append(f"the cluster did not detect the fault within {REACTION_LIMIT:g} s")
                if healed is None and fault.failed_operation and not target.resources:
                    restarts = await programs.restarts(drill, target, injected)
                    for name, after in restarts.items():
                        say(f"{name} was restarted after {after:.1f} s" if after else f"{name} wasn't restarted")
                    problems.extend(programs.late(drill, target, restarts))
                if fault.evacuates and snapshot:
                    problems.extend(await evacuation.await_clean(drill, snapshot))
                problems.extend(await compute_nodes.await_return(drill, compute_nodes.lost(drill, target, forecast)))
                settled = await settle(drill.hosts, drill.design, say, limit)
                ready = time.time() if settled.ready else None
                if not settled.ready:
                    problems.append(f"the cluster was not ready again within {limit:g} s")
                    say(f"{problems[-1]}; healing {fault.name}")
                    await fault.heal(drill.tools, target)
                    await settle(drill.hosts, drill.design, say, limit)
                await watch.await_health(say)
            if settled.ready:
                problems.extend(await work.verify())
        finally:
            await fault.heal(drill.tools, target)
        injection = Injection(
            target,
            injected,
            powerless,
            lost,
            majority,
            over=time.time(),
            lying_bmcs=lost if fault.bmcs_lie else (),
            crashes=fault.crashes,
            claimed_addresses=(target.address,) if fault.service_needs == "address" else (),
            healed=healed,
            ready=ready,
        )
        problems += watch.problems
        records = await load.stop()
        problems += [*await servers.await_builds(), *await servers.delete()]
        return Measurement(injection, records, snapshot, settled.failures, tuple(problems))


@contextlib.asynccontextmanager
async def _load(prepared: PreparedDrill, progress: Progress) -> AsyncIterator[Load]:
    """Runs all probes. Raises QuorateError if some service doesn't answer reliably before the fault."""
    load, rates = Load([]), prepared.rates
    probes = {**prepared.probes, **prepared.addresses}
    async with contextlib.AsyncExitStack() as stack:
        for name, probe in probes.items():
            running = probing.running(name, probe.module, probe.config(rates[name]), prepared.folder)
            load.probings.append(await stack.enter_async_context(running))
        operations = ", ".join(f"{rates[name]:g} {probe.what}" for name, probe in probes.items())
        with progress.phase(f"Starting the load: {operations} per second, all acknowledged for {STEADY:g} s"):
            if unreliable := await load.steady(time.time(), START_LIMIT):
                raise QuorateError(
                    "; ".join(unreliable),
                    means="The fault was not injected.",
                    todo="`quorate status` shows the cluster. If it is ready, set a smaller load with --rate.",
                )
        yield load


def _guardrails(prepared: PreparedDrill) -> contextlib.AbstractAsyncContextManager[None]:
    """The guardrails of a real cluster; none in a lab, unless the drill has `guarded`."""
    drill, target = prepared.drill, prepared.target
    if drill.tools.in_lab and not drill.guarded:
        return contextlib.nullcontext()
    watch = guard.watch(drill, target, prepared.lost_nodes, prepared.state)
    return guard.guarded(drill, target, watch, prepared.folder)


def _powerless(prepared: PreparedDrill) -> tuple[str, ...]:
    """The nodes without power once the fault is injected."""
    fault = prepared.drill.fault
    if prepared.forecast and fault.targets_parts:
        return prepared.forecast.damage.powerless
    return prepared.lost_nodes if fault.cuts_power else ()


async def _reacted(prepared: PreparedDrill, injected: float) -> bool:
    """Whether the cluster has detected the fault: it fenced the nodes, they left, or it recorded a failed action."""
    drill, target = prepared.drill, prepared.target
    if drill.fault.fencing is Fencing.REQUIRED:
        lost = drill.fault.loses(target, tuple(drill.design.hosts))
        return set(lost) <= set(fencing.requests_since(drill.bmcs, lost, injected))
    if drill.fault.nodes_leave:
        state = await live.read(drill.hosts, drill.design)
        return any(not state.nodes[node].online for node in target.nodes)
    if not target.resources:
        return (
            not drill.fault.failed_operation or None not in (await programs.restarts(drill, target, injected)).values()
        )
    if may_be_unnoticed(drill, target):
        return True
    state = await live.read(drill.hosts, drill.design)
    if not state.failed_actions or not drill.fault.failed_operation:
        return bool(state.failed_actions)
    # Each resource has its own monitor. The first failure says nothing about a resource with a longer interval.
    units = _without_failure(drill.design, target, state)
    return not units or None not in (await programs.restarts(drill, target, injected, units)).values()


def _without_failure(design: Design, target: Target, state: State) -> list[str]:
    """The units of the target that Pacemaker shows as started, without a failed action."""
    return [
        primitive.parameters["unit"]
        for primitive in (each.primitive for each in design.resources)
        if primitive.id in target.resources
        and target.nodes[0] in state.started(primitive.id)
        and not any(action.startswith(f"{primitive.id}_") for action in state.failed_actions)
    ]
