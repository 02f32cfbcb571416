"""Observing the cluster while a fault lasts, long enough to compare it with the prediction."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection
from functools import partial

from quorate import live
from quorate.drill.audit import fencing
from quorate.drill.faults.fault import DURATION
from quorate.drill.prediction.forecast import Fate, Forecast, Snapshot
from quorate.drill.spec import Drill
from quorate.hosts.waiting import until
from quorate.progress import Progress

FENCING_LIMIT = 90.0

Steady = Callable[[float, float, Collection[str]], Awaitable[list[str]]]
"""Waits until services answer reliably. Arguments: since when, seconds at most, which services."""


async def observe(
    drill: Drill, forecast: Forecast, injected: float, steady: Steady, problems: list[str], progress: Progress
) -> Snapshot:
    """Waits for everything predicted, then until the fault has lasted for `DURATION` seconds, and reads the state.

    The minimum time is there for predictions that nothing happens: a wrong one would show within it. The caller heals
    the fault.
    """
    parts = " and ".join(forecast.parts)
    with progress.phase(
        f"Comparing the failure of {parts} with its prediction: {'; '.join(forecast.sentences())}"
    ) as say:
        available = [service for service, fate in forecast.fates.items() if fate is not Fate.GONE]
        for line in await steady(injected, max(DURATION, drill.patience), available):
            problems.append(line)
            say(line)
        await until(partial(_fenced, drill, forecast, injected), min(FENCING_LIMIT, drill.patience), every=1)
        await asyncio.sleep(max(0.0, injected + DURATION - time.time()))
        state = await live.read(drill.hosts, drill.design)
        fencible = drill.design.all_hosts if drill.fault.targets_link else drill.design.hosts
        return Snapshot(
            lost=tuple(name for name, node in state.nodes.items() if not node.online),
            fenced=tuple(fencing.requests_since(drill.bmcs, list(fencible), injected)),
            serving=dict(state.active),
            healed=time.time(),
        )


async def _fenced(drill: Drill, forecast: Forecast, injected: float) -> bool:
    return set(forecast.fenced) <= set(fencing.requests_since(drill.bmcs, forecast.fenced, injected))
