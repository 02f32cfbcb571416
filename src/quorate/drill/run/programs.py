"""Programs that systemd restarts without Pacemaker: as targets of a series, and their restart beside its prediction."""

import time
from collections.abc import Iterator, Sequence

from quorate.drill.faults.targets import Target, single_units
from quorate.drill.spec import Drill
from quorate.hosts.facts import Request, UnitState
from quorate.hosts.inspection import inspect_host
from quorate.proof import unmanaged
from quorate.services import front

MARGIN = 20.0
"""Seconds that a restart may be later than predicted: for the monitor itself, and for systemd's pause."""


def of_cloud(drill: Drill) -> Iterator[str]:
    """All targets with processes in a cloud with a server: its services, and each program with a prediction of its own.

    A program with several instances is taken on the server's compute node, or else on its first controller.
    """
    assert drill.server
    yield from (f"active:{name}" for name in drill.design.services)
    found = dict.fromkeys(single_units(drill.design), "active")
    for host in (drill.server.host, *drill.design.hosts):
        for unit in drill.design.all_hosts[host].units:
            if unit.watched or unit.beside or unit.name == front.UNIT:
                found.setdefault(unit.name, host)
    yield from (f"{host}:{unit}" for unit, host in found.items())


async def restarts(drill: Drill, target: Target, injected: float, units: Sequence[str] = ()) -> dict[str, float | None]:
    """By program of the target: seconds from the fault until its restart began; None if it doesn't run again yet.

    `units` defaults to the programs that systemd restarts.
    """
    node = target.nodes[0]
    state = await inspect_host(drill.hosts, node, Request(units=frozenset(units or _predicted(drill, target))))
    fault = state.time - (time.time() - injected)  # the node's clock may differ
    return {name: restarted_after(unit, fault) for name, unit in state.units.items()}


def restarted_after(unit: UnitState, fault: float) -> float | None:
    """Seconds from the fault until the unit's restart; None if it doesn't run again yet."""
    # With `RestartMode=direct` a unit is never inactive, so systemd only notes the end of its restart.
    moment = unit.started if unit.started > fault else unit.changed
    return moment - fault if unit.active == "active" and moment > fault else None


def late(drill: Drill, target: Target, seen: dict[str, float | None]) -> list[str]:
    """A sentence for each restart that was later than `quorate check` predicts."""
    return [
        f"{name} was restarted after {seconds:.0f} s, but the prediction is {limit:g} s"
        for name, limit in _predicted(drill, target).items()
        if (seconds := seen.get(name)) and seconds > limit + MARGIN
    ]


def _predicted(drill: Drill, target: Target) -> dict[str, float]:
    units = (unit for unit in drill.design.all_hosts[target.nodes[0]].units if unit.name in target.units)
    return {unit.name: limit for unit in units if (limit := unmanaged.restart_limit(unit, drill.cluster))}
