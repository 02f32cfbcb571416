"""One fault under load, with the open-loop client of drills: for the database, 100 transactions a second.

A fault lasts until clients are served again, and at least as long as in a drill: some configurations react late, and
interrupt clients that had been served again. Then the fault is healed: the power is on, the links work, the process
runs.

The load goes on until everything is redundant again, because the return of a node may cause an outage, too. But it ends
after `RETURN_LIMIT`. With DRBD's defaults a resynchronisation takes a quarter of an hour beside it, as a volume in use
leaves only 250 KiB/s.

A short trial measures the failover alone: the fault may end sooner (`lasts`, `SHORT_LIMIT`), and the load ends with it.
"""

import asyncio
import contextlib
import shutil
import time
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from bench.failover import faults
from bench.failover.configuration import Configuration
from bench.failover.trials import Injection, Trial
from bench.shared.client import READ_LIMIT, client
from bench.shared.place import Place
from bench.shared.results import name
from bench.shared.waiting import settled

from quorate.drill.audit import journals, phases
from quorate.drill.clients import ledger, outage, probing
from quorate.drill.clients.probe import Probe
from quorate.drill.clients.record import Record
from quorate.drill.faults.fault import DURATION
from quorate.drill.faults.targets import Target
from quorate.drill.run import diagnostics
from quorate.drill.run.breaking import START_LIMIT, STEADY
from quorate.drill.spec import REPAIR_LIMIT
from quorate.errors import HostError, QuorateError
from quorate.hosts.waiting import until
from quorate.progress import Progress

RETURN_LIMIT = 90.0
"""Seconds after the end of a fault in which the load still runs. A node starts and joins the cluster in half of it."""
SHORT = 10.0
"""Seconds. A lost node is fenced in this time, also if clients are served again before."""
SHORT_LIMIT = 75.0
"""Seconds after which a short trial heals its fault at the latest. The slowest known recovery takes 60."""
FIRST_REQUESTS = 15.0
"""Seconds. Each process of Keystone needs up to ten for its first requests, and then answers several at once."""
LOGINS = 1.0
"""Operations per second of Identity's client. At twice this rate, requests pile up in a healthy lab on 2 cores."""


@dataclass(frozen=True)
class Observed:
    """A fault under load."""

    target: Target
    injected: float
    """The time just before the injection."""
    over: float
    """The end of the load."""
    unaided: bool
    """Clients were served again before the fault was healed."""
    record: Record


def lasts(injection: Injection, configuration: Configuration) -> float:
    """The shortest duration of a fault, in seconds.

    An isolation is never shortened. Without fencing, clients still reach the isolated server and seem to be served,
    until the other nodes start a second one. Planned work with DRBD needs twice the time: Pacemaker may first move two
    fence devices, and `fence_ipmilan` takes 5 s for each.
    """
    if not injection.short or injection.fault == "active-isolated":
        return DURATION
    return 2 * SHORT if injection.fault in faults.PLANNED and configuration.counterpart == "quorate-drbd" else SHORT


def warm_up(service: str) -> float:
    """The seconds in which nearly all due operations must end before a fault. A backlog would add to the outage."""
    return FIRST_REQUESTS if service == "identity" else STEADY


async def measure(
    place: Place, configuration: Configuration, key: tuple[int, str, Injection], folder: Path, progress: Progress
) -> Trial:
    """Injects a fault and returns what was measured.

    Args:
        place: a lab in which nothing is missing.
        configuration: the configuration of this lab.
        key: the number of the round, the name of the configuration, and the fault.
        folder: gets a folder with the clients' record, and with diagnostics of a cluster that didn't recover.
        progress: shows the phases.

    Raises:
        QuorateError: the load didn't start, or the fault couldn't be injected or had no effect.
    """
    round_, title, injection = key
    records = folder / "records" / name(round_, title, injection.name)
    shutil.rmtree(records, ignore_errors=True)  # of an interrupted run
    records.mkdir(parents=True)
    began = time.time()
    async with client(place, partial(configuration.active, place), records, faults.service(injection.fault)) as probe:
        observed = await _observe(place, configuration, injection, probe, records, progress)
        with progress.phase("Everything redundant again, without load") as say:
            missing = await settled(partial(configuration.missing, place), REPAIR_LIMIT, say, give_up=True)
        with progress.phase("Looking for lost writes, and for the phases of the recovery"):
            lost = await _lost(probe, observed.record)
            found = await _phases(place, configuration, observed, injection.fault)
    if missing:
        await diagnostics.collect(place.hosts, place.site.design, records, began)
    else:
        await configuration.tidy(place)
    seen = outage.summarize(observed.record, observed.injected)
    if seen.outage is None:
        raise QuorateError("no write was acknowledged before the fault", where=str(records))
    return Trial(
        round_,
        title,
        injection.fault,
        node=observed.target.nodes[0],
        outage=round(seen.outage.downtime, 3),
        precision=round(seen.outage.precision, 3),
        ended=seen.outage.gap.end is not None,
        unaided=observed.unaided,
        recovered=not missing,
        acknowledged=seen.outcomes["acknowledged"],
        lost=lost,
        phases=found,
        missing=tuple(missing),
        number=injection.number,
        short=injection.short,
        cut_off=seen.outcomes["unknown"],
    )


async def _observe(
    place: Place, configuration: Configuration, injection: Injection, probe: Probe, records: Path, progress: Progress
) -> Observed:
    """Injects and heals a fault under load."""
    tools, fault = faults.tools(place), faults.FAULTS[injection.fault](configuration)
    service = faults.service(injection.fault)
    target = faults.target(configuration, place, await faults.node_for(injection.fault, configuration, place))
    config = probe.config(LOGINS if service == "identity" else probe.rate_alone)
    async with probing.running(service, probe.module, config, records) as load:
        with progress.phase("Starting the load"):
            if not await load.steady(warm_up(service), time.time(), START_LIMIT):
                raise QuorateError(f"no reliable answers before the fault: {load.last_error()}")
        try:
            with progress.phase(fault.description.format(target=target, service=service)) as say:
                injected = time.time()
                await fault.inject(tools, target)
                await asyncio.sleep(lasts(injection, configuration))
                limit = injected + SHORT_LIMIT - time.time() if injection.short else REPAIR_LIMIT
                if not (unaided := await load.steady(STEADY, injected, limit)):
                    say(f"clients are not served within {time.time() - injected:.0f} s")
            if injection.short:
                observed = Observed(target, injected, time.time(), unaided, await load.stop())
                await require_effect(place, configuration, injection, target.nodes[0])
                return observed
        finally:
            await fault.heal(tools, target)
        with progress.phase("Everything redundant again, under load") as say, contextlib.suppress(TimeoutError):
            async with asyncio.timeout(RETURN_LIMIT):
                await settled(partial(configuration.missing, place), RETURN_LIMIT, say)
        await load.steady(STEADY, time.time(), START_LIMIT)
        record = await load.stop()
        return Observed(target, injected, time.time(), unaided, record)


async def require_effect(place: Place, configuration: Configuration, injection: Injection, node: str) -> None:
    """Raises QuorateError if planned work hasn't moved the database from this node yet, so its outage wasn't seen."""
    if injection.fault not in faults.PLANNED:
        return
    with contextlib.suppress(HostError):  # a server that is stopping isn't active, but may still answer clients
        if await configuration.active(place) != node:
            return
    raise QuorateError(
        f"the database hadn't moved from {node} at the end of the short trial, so there is no result",
        todo="Run the same command again.",
    )


async def _lost(probe: Probe, record: Record) -> int | None:
    """The number of acknowledged writes that are missing; None if no active node answers."""
    found: list[int] = []

    async def compared() -> bool:
        found.append(len(ledger.compare(record, await probe.read_back()).lost))
        return True

    return found[0] if await until(compared, READ_LIMIT) else None


async def _phases(
    place: Place, configuration: Configuration, observed: Observed, fault: str
) -> dict[str, float | None]:
    """The phases of the recovery. A lost node's own journal is about its return, so it is ignored."""
    target, injected, lost_node = observed.target, observed.injected, fault in faults.NODE_LOST
    signs = phases.node_loss_signs(target.nodes) if lost_node else phases.service_failure_signs(target)
    read = await journals.collect(place.hosts, place.site.cluster.nodes, injected)
    entries = [
        entry
        for entry in read.entries
        if injected <= entry.time <= observed.over and not (lost_node and entry.node in target.nodes)
    ]
    found = phases.find(entries, injected, {**signs, **faults.signs(fault, configuration, place.site)})
    return {phase.name: None if phase.seconds is None else round(phase.seconds, 2) for phase in found}
