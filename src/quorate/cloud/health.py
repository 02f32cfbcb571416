"""Everything that `quorate status` reports, and its verdict."""

import asyncio
import json
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from quorate import live
from quorate.backup import warnings as backup_warnings
from quorate.cloud import last_survey
from quorate.design import evacuation
from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.hosts.facts import HostState, Request
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.hosts.turns import AT_ONCE
from quorate.live import State, double_servers, environments, parts, protection, releases, reserves
from quorate.live.protection import Protection
from quorate.live.settling import EVERY
from quorate.node.health import conditions, members
from quorate.node.health.conditions import DEGRADED, DOWN, HEALTHY, UNKNOWN, WARNING, Condition
from quorate.reconcile import pending
from quorate.services.blocks import watched_stores
from quorate.site import Site
from quorate.steps.data.databases import HYPERVISORS, sql_state
from quorate.steps.host import clocks
from quorate.steps.removal import aside
from quorate.steps.removal.aside import Aside

OUTAGE = "outage"
VERDICTS = {
    OUTAGE: "Outage: some users aren't served now.",
    UNKNOWN: "Unknown: some parts can't be seen, so users may not be served.",
    DEGRADED: "Degraded: users are served, but one more failure may cause an outage.",
}
SETTLING = 5
"""Seconds that a part gets before the second look: longer than an election in OVN, and than a test of the monitor."""
TITLES = {
    "monitor": "Health monitors",
    "root": "Root file systems",
    "link": "Links to {}",
    "store": "Store of {}",
    "ceph": "Ceph",
    "gateway": "Object store at {}",
    "tunnels": "Tunnels on {}",
    "uplink": "Uplinks to {}",
    "router": "Router {}",
    "broker": "RabbitMQ",
    "ovn": "{}",
    "agent": "{}",
    "cinder": "{}",
}
"""The kinds of parts that `status` and the page list, in their order."""


@dataclass(frozen=True)
class Health:
    """A cloud at one moment."""

    state: State
    missing: list[str]
    """The unmet conditions of "ready", each a sentence."""
    warnings: list[str]
    compute_nodes: dict[str, str]
    """Their states in Nova."""
    set_aside: list[Aside]
    protection: Protection | None = None
    """None without `evacuate`."""
    parts: list[Condition] = field(default_factory=list)
    openstack: dict[str, environments.Software] = field(default_factory=dict)
    """By host."""

    @property
    def verdict(self) -> str:
        """First whether users are served, and then whether one more failure is survivable."""
        if not self.missing:
            return HEALTHY
        states = {each.state for each in self.parts}
        return OUTAGE if DOWN in states else UNKNOWN if UNKNOWN in states else DEGRADED

    def conclusion(self, design: Design) -> str:
        """The verdict for the operator."""
        return VERDICTS.get(self.verdict) or healthy(design, self.protection)

    def groups(self) -> dict[str, dict[str, list[str]]]:
        """By title, then by state: the hosts of the parts."""
        found: dict[str, dict[str, list[str]]] = {}
        for kind, title in TITLES.items():
            for each in (each for each in self.parts if each.kind == kind):
                hosts = found.setdefault(title.format(each.name), {}).setdefault(each.state, [])
                hosts += [each.host] if each.host else []
        return found

    @property
    def canary(self) -> str:
        """The age of its last run, and the seconds of each step. Empty without one."""
        if not (own := [each for each in self.parts if each.kind == "canary" and each.figures]):
            return ""
        said = (
            f"{each.name} {'failed after ' * each.is_fault}{each.figures['canary_step_seconds']:g} s"
            for each in own[1:]
        )
        return f"Canary, {own[0].figures['canary_age_seconds']:.0f} s ago: {', '.join(said)}"


def healthy(design: Design, servers: Protection | None = None) -> str:
    """What an operator may conclude if nothing is missing."""
    if design.compute_hosts:
        rest = servers.dated(servers.summary) if servers else "Servers stop if their compute node fails."
        return f"Healthy: users are served, and the control plane can survive any single failure. {rest}"
    return "Healthy: users are served, and the cluster can survive any single failure."


async def look(site: Site, hosts: Hosts, *, twice: bool = False) -> Health:
    """With `twice`, it looks again if something is missing. A resource that just restarts is no fault."""
    design = site.design

    async def of_cluster() -> tuple[Health, Mapping[str, HostState]]:
        first, view = await _of_controllers(site, hosts)
        is_new = any(each.text and each.is_fault and each.seconds < SETTLING for each in first.parts)
        if not twice or not {*first.missing}.difference(live.planned(design, first.state)):
            return first, view
        await asyncio.sleep(SETTLING if is_new else EVERY)
        return await _of_controllers(site, hosts)

    async def of_hosts() -> tuple[list[str], list[str], dict[str, Any]]:
        doubled, silent = await double_servers.look(hosts, design.compute_hosts)
        answering = [each for each in site.cluster.dedicated_nodes if each not in silent]
        return doubled, silent, await reserves.ask(hosts, design, answering)

    if len(hosts.names) > AT_ONCE:  # the second would close connections that the first still uses
        (found, view), (doubled, silent, spare) = await of_cluster(), await of_hosts()
    else:
        (found, view), (doubled, silent, spare) = await asyncio.gather(of_cluster(), of_hosts())
    spare = {name: each.reserves for name, each in view.items() if each.reserves} | spare
    up = [name for name, word in found.compute_nodes.items() if word == members.UP and name not in design.hosts]
    standing = releases.interpret(design, view)
    openstack = environments.interpret(design, standing, spare)
    warnings = [
        *environments.warnings(site.cluster, standing, openstack),
        *backup_warnings.of_running(site, found.state),
        *await _after_restore(site, hosts),
        *(f"{name} doesn't answer over SSH, so a server may run twice unnoticed." for name in up if name in silent),
        *(await clocks.look(hosts, view, up) if any(each.clock for each in view.values()) else ()),
        *reserves.warnings(spare, time.time()),
        *found.warnings,
    ]
    last_survey.record(site.folder, found.protection, found.parts)
    urgent = [
        *(Condition("server", "", "", DOWN, each) for each in doubled),
        *reserves.outages(design, spare, time.time()),
    ]
    missing = _texts(urgent, DOWN) + found.missing
    return replace(found, missing=missing, warnings=warnings, parts=urgent + found.parts, openstack=openstack)


async def _after_restore(site: Site, hosts: Hosts) -> list[str]:
    if not pending.read(site.folder):
        return []
    from quorate.backup import cloud  # it imports all steps of `apply`

    return await cloud.unsolved(site, hosts)


async def _of_controllers(site: Site, hosts: Hosts) -> tuple[Health, Mapping[str, HostState]]:
    """All that they know, in one round trip."""
    cluster, design = site.cluster, site.design
    more = aside.REQUEST | Request(
        reports=frozenset({conditions.FILE, evacuation.REPORT}),
        hypervisors=HYPERVISORS if design.compute_hosts else frozenset(),
        cinder="cinder" if cluster.services.block_storage else "",
        clock=True,
        brief=True,
    )
    requests = {
        name: own | more | releases.request(design, name) | Request(reserves=json.dumps(reserves.request(design, name)))
        for name, own in live.requests(design).items()
    }
    answers = await inspect_hosts(hosts, requests)
    view = states_of(answers)
    return judge(site, live.interpret(answers, design), view), view


def judge(site: Site, state: State, view: Mapping[str, HostState]) -> Health:
    """The health according to the controllers. Pure."""
    cluster, design, sql = site.cluster, site.design, sql_state(view)
    in_nova = members.in_nova(design.compute_hosts, sql.hypervisors if sql else None, sql.mapped if sql else ())
    found = [
        *parts.of_monitors(design, view),
        *parts.of_services(cluster, design, state, sql),
        *members.compute_nodes(in_nova, sql.servers if sql else {}),
    ]
    unplanned = tuple(f"{each.host} is in standby" for each in found if each.in_standby)
    unmet = live.unmet(design, state)
    found = [parts.explained(each, state, in_nova, is_ready=not unmet) for each in found]
    missing = [*(each for each in unmet if not each.startswith(unplanned)), *_texts(found, DOWN, DEGRADED, UNKNOWN)]
    missing = missing or [
        f"The {each.kind} {each.name or each.host} is {each.state}." for each in found if each.is_fault
    ]
    unused = aside.find(design, view)
    warnings = _texts(found, WARNING)
    warnings += [f"{each.title} isn't monitored." for each in watched_stores.stores(cluster).values() if not each.test]
    warnings += [
        f"{each.host} had data that the database may lack. It is set aside in {each.name}. `quorate clean` deletes it."
        for each in unused
        if each.kind == "folder"
    ]
    servers = None
    if cluster.evacuation:
        servers = protection.of_view(view, state.active.get("compute"), in_nova)
        missing += servers.missing
        warnings += map(servers.dated, servers.warnings)
    return Health(state, [*dict.fromkeys(missing)], warnings, in_nova, unused, servers, found)


def _texts(found: Iterable[Condition], *states: str) -> list[str]:
    """Each sentence once, in the order of the states."""
    return [*dict.fromkeys(each.text for state in states for each in found if each.state == state and each.text)]
