"""The content of the live page: health, recent events, drills, and the effect of each controller's failure."""

import contextlib
import functools
import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from quorate import live
from quorate.cloud import health
from quorate.drill.prediction.recovery import time_budgets
from quorate.drill.report import reading
from quorate.errors import HostError, InputError
from quorate.hosts import Hosts
from quorate.live import effects, journal
from quorate.live.effects import UNKNOWN, Effect
from quorate.proof.scheduler.transition import Action
from quorate.site import Site

MOST_EVENTS, MOST_DRILLS, DAY = 20, 10, 86400
EVENTS = {
    r"Peer (\S+) was terminated": "{} was fenced",
    r"Node (\S+) state is now lost": "{host} lost contact with {}",
    r"Result of start operation for (?!fence-|links )(\S+) on (\S+): (?i:ok)": "{} started on {}",
    r"Result of promote operation for (\S+) on (\S+): (?i:ok)": "{} was promoted on {}",
}
SAME_EVENT = 5.0
"""Seconds within which all nodes log the same event."""


@dataclass(frozen=True)
class Drill:
    """The essence of a report."""

    time: datetime
    fault: str
    on: str
    result: str
    outage: float | None
    lost: int | None


@dataclass(frozen=True)
class Overview:
    """The cloud at one moment. Lists begin with the latest."""

    time: datetime
    health: health.Health
    events: list[tuple[datetime, str]]
    drills: list[Drill]
    failures: Mapping[str, list[Effect]]
    """By controller. Empty unless the cluster is ready: the scheduler knows nothing of Galera's or DRBD's state."""

    def effects_of(self, node: str) -> dict[str, list[str]]:
        """Each effect of a controller's failure in words, with its services."""
        found: dict[str, list[str]] = {}
        for each in self.failures[node]:
            found.setdefault(f"{each.why}, {each.outage}" if each.seconds else each.why, []).append(each.service)
        return found


async def look(site: Site, hosts: Hosts, last: Overview | None) -> Overview:
    """Reads everything. Predictions stay while no resource moves."""
    now, found = datetime.now(UTC), await health.look(site, hosts)
    state = found.state
    failures: Mapping[str, list[Effect]] = {}
    if not live.unmet(site.design, replace(state, failed_actions=())):
        if last and (last.health.state.resources, last.health.state.active) == (state.resources, state.active):
            failures = last.failures
        with contextlib.suppress(HostError):
            failures = failures or await _failures(site, hosts, state)
    return Overview(now, found, await _events(hosts, state), drills(site.folder / "drills"), failures)


async def _failures(site: Site, hosts: Hosts, state: live.State) -> dict[str, list[Effect]]:
    design, host = site.design, await hosts.host(str(state.dc))
    seconds = {name: each.expected for name, each in time_budgets(site.cluster, design, "node").items()}
    found = {}
    for node in design.hosts:
        stops = [Action("stop", each.id, node) for each in state.resources if each.node == node]
        stops += [
            Action("demote", each.id, node) for each in state.resources if (each.node, each.role) == (node, "Promoted")
        ]
        timed = {
            each.service: each if each.seconds == UNKNOWN else replace(each, seconds=seconds.get(each.service, 0))
            for each in effects.of_actions(design, state, [*stops, *await live.predict_recovery(host, lost=[node])])
        }
        if (database := site.cluster.services.database) and database.member_timeout:
            service = design.services["database"]
            if node in (*service.servers, service.arbitrator) and node not in state.started(service.address_resource):
                waits = database.member_timeout.total_seconds()
                timed[service.name] = Effect(
                    service.name, seconds=waits, why="writes wait until Galera evicts the node"
                )
        found[node] = [each for each in effects.by_service(design, timed.values()) if each.why]
    return found


async def _events(hosts: Hosts, state: live.State) -> list[tuple[datetime, str]]:
    options = ("--identifier=pacemaker-controld", f"--grep={'|'.join(EVENTS)}")
    filters = {name: options for name, node in state.nodes.items() if node.reachable}
    found: list[tuple[datetime, str]] = []
    for line in (await journal.read(hosts, filters, DAY, MOST_EVENTS * len(state.nodes))).lines:
        for pattern, form in EVENTS.items():
            if match := re.search(pattern, line.message):
                text = form.format(*match.groups(), host=line.host)
                if not any(text == seen and (line.time - at).total_seconds() < SAME_EVENT for at, seen in found):
                    found.append((line.time, text))
    return found[::-1][:MOST_EVENTS]


def drills(folder: Path) -> list[Drill]:
    """The latest saved drills. The name of a drill's folder begins with its time."""
    found = []
    for file in sorted(folder.rglob(reading.NAME), key=lambda each: each.parent.name, reverse=True)[:MOST_DRILLS]:
        with contextlib.suppress(InputError, OSError):
            found.append(_drill(file, file.stat().st_mtime))
    return found


@functools.lru_cache(maxsize=MOST_DRILLS * 2)
def _drill(file: Path, written: float) -> Drill:
    report = reading.read(file)
    gaps = [each.clients.outage.gap.seconds for each in report.services.values() if each.clients.outage]
    time = datetime.fromtimestamp(report.injected or written, UTC)
    return Drill(time, report.fault, report.on, report.result.value, max(gaps, default=None), report.lost)
