"""Compute nodes: their configuration, their registration in Nova, and their state there.

They follow when the controllers are ready, because their programs need the cluster's services. Each is on its own:
neither the controllers nor the other compute nodes wait for one that is off. `apply` names it at its end.

A change of working compute nodes may break them. So those that need a restart change in batches: the first alone, then
a fifth at a time. A failure stops the rest.

nova-compute registers itself. But the scheduler starts servers only on hosts in a list of Nova's API database, to which
`nova-manage cell_v2 discover_hosts` adds them.
"""

import math
import time
from collections.abc import Awaitable, Callable, Collection, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar

from quorate.cluster.model import Cluster
from quorate.cluster.releases import Release
from quorate.converge import obstacles
from quorate.converge.apply import StepFailed, run
from quorate.converge.plan import differing, foreseen
from quorate.converge.summary import by_host
from quorate.design.model import Design, HostDesign
from quorate.errors import HostError, QuorateError, Refused
from quorate.hosts import Hosts
from quorate.hosts.facts import HostState, Request
from quorate.hosts.inspection import inspect_host, inspect_hosts, states_of
from quorate.hosts.turns import in_turns
from quorate.hosts.waiting import until
from quorate.node.health import members
from quorate.progress import Progress, Say
from quorate.services import compute
from quorate.services.blocks import node_programs
from quorate.services.compute.hypervisor import COMPUTE
from quorate.services.database import mariadb
from quorate.services.identity import ADMIN_SECRET
from quorate.steps import locks
from quorate.steps.data import broker_accounts
from quorate.steps.data.compute_nodes import SetZone
from quorate.steps.data.databases import HYPERVISORS, sql_state, why_no_sql
from quorate.steps.host import clocks, environment, hypervisors, own_settings, paths, programs
from quorate.steps.host.files import in_transfers, write
from quorate.steps.host.packages import InstallPackages, InstallPython
from quorate.steps.host.units import SetUnits, StartUnits
from quorate.steps.obstacle import Obstructed
from quorate.steps.step import Change, ClusterStep, Phase, Planned, Step, View, is_active
from quorate.steps.storage import volume_stores
from quorate.steps.storage.ceph_access import ceph_steps
from quorate.steps.storage.stores import KeepStore, store_steps

UP, DOWN, UNREGISTERED, UNKNOWN = "up", "down", "not registered", "unknown"
"""The states of a compute node according to Nova. The last one means that no database answers."""
UP_TIMEOUT = 180.0
"""Seconds until Nova counts a started nova-compute as up. On a lab node, libvirt alone takes half a minute to start."""
REGISTER_TIMEOUT = 300.0
BATCHES = 5


def steps(host: HostDesign, secret: Callable[[str], bytes]) -> tuple[Step, ...]:
    """The steps of one compute node, in order."""
    return (
        InstallPython(host.name),
        clocks.InstallChrony(host.name),
        InstallPackages(host.name, host.packages, tuple(unit.name for unit in host.units)),
        *paths.steps(host, secret),
        *own_settings.steps(host, secret),
        programs.install(host.name, secret),
        *(write(host.name, file, secret) for file in host.files),
        SetUnits(host.name, host.units),
        StartUnits(host.name, {unit.name: host.files_of(unit.name) for unit in host.units if unit.enabled}),
    )


@dataclass(frozen=True)
class Register(ClusterStep):
    """Adds compute nodes to the hosts on which Nova's scheduler starts servers."""

    names: tuple[str, ...]
    controllers: tuple[str, ...]
    """The hosts with Nova's tools."""
    servers: tuple[str, ...]
    """The hosts on which the SQL server may run."""
    release: Release
    phase: ClassVar[Phase] = Phase.COMPUTE_NODES
    title: ClassVar[str] = "register compute nodes in Nova"

    def requests(self) -> Mapping[str, Request]:
        """Nova's lists."""
        return dict.fromkeys(self.servers, Request(hypervisors=HYPERVISORS))

    def differs(self, view: View) -> str | None:
        """The unregistered hosts."""
        if (sql := sql_state(view)) is None:
            return why_no_sql(view)
        return ", ".join(name for name in self.names if name not in sql.mapped) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Runs Nova's own command. Two at a time would try to add the same host."""
        host, command = await hosts.host(self.controllers[0]), ("nova-manage", "cell_v2", "discover_hosts")
        as_user = node_programs.as_user("nova", self.release)
        await locks.run_locked(host, "nova-hosts", *command, "--by-service", under=as_user, timeout=REGISTER_TIMEOUT)


def registration(design: Design, names: Iterable[str]) -> Register:
    """The step that registers these compute nodes."""
    controllers, servers = design.services[compute.NAME].hosts, design.services[mariadb.NAME].hosts
    return Register(tuple(names), controllers, servers, design.releases[compute.NAME])


async def look(hosts: Hosts, design: Design) -> dict[str, str]:
    """The state of all compute nodes according to Nova."""
    if not design.compute_hosts:
        return {}
    sql = sql_state(await _lists(hosts, registration(design, design.compute_hosts)))
    return members.in_nova(design.compute_hosts, sql.hypervisors if sql else None, sql.mapped if sql else ())


async def _lists(hosts: Hosts, step: Step) -> dict[str, HostState]:
    """The state of the controllers that a step asks, as far as they answer."""
    return states_of(await inspect_hosts(hosts, step.requests()))


@dataclass
class Result:
    """The changes of the compute nodes."""

    done: list[tuple[Planned, float]] = field(default_factory=list)
    """The steps that ran, with their duration in seconds. For a plan, the steps that are due."""
    failures: dict[str, QuorateError] = field(default_factory=dict)
    """By compute node: why it isn't ready."""
    notices: list[str] = field(default_factory=list)
    """Warnings for the operator."""
    view: View = field(default_factory=dict, compare=False)
    """For a plan: the hosts after their files have been written."""


class ComputeNodes:
    """The compute nodes of a design, with their steps."""

    def __init__(self, cluster: Cluster, design: Design, secret: Callable[[str], bytes], hosts: Hosts) -> None:
        self._cluster, self._design, self._secret, self._hosts = cluster, design, secret, hosts
        self._steps = {
            name: (*steps(host, secret), *environment.steps(cluster, design, host))
            for name, host in design.compute_hosts.items()
        }
        for name in self._steps.keys() & design.hosts.keys():  # the steps of a controller include these
            shared = (InstallPython, clocks.InstallChrony, programs.InstallPrograms)
            self._steps[name] = tuple(each for each in self._steps[name] if not isinstance(each, shared))
        self._steps = {
            name: (*own, *ceph_steps(cluster, own, secret), *store_steps(cluster, own))
            for name, own in self._steps.items()
        }
        self._zones = [
            SetZone(name, host.availability_zone, design, secret(ADMIN_SECRET))
            for name, host in cluster.compute_nodes.items()
            if host.availability_zone
        ]
        self._requests = {
            name: obstacles.links(cluster, host) | hypervisors.REQUEST for name, host in cluster.compute_nodes.items()
        }
        for name, request in (each for own in self._steps.values() for step in own for each in step.requests().items()):
            self._requests[name] |= request

    async def plan(self) -> Result:
        """The changes that `apply` would make. Changes nothing."""
        found: dict[str, list[Planned]] = {}
        notices: list[str] = []
        view: dict[str, HostState] = {}

        async def one(name: str) -> None:
            state = await self._inspect(name)
            found[name], written = foreseen(self._steps[name], {name: state})
            view.update(written)
            notices.extend(hypervisors.notices(state))

        failures = await self._each(self._steps, one)
        planned = [each for name in self._steps for each in found.get(name, ())]
        if found:
            step = registration(self._design, found)
            if why := step.differs(await _lists(self._hosts, step)):
                planned.append(Planned(step, why))
        planned += await self._due_zones(failures)
        if found and not failures:
            planned += (await self._old_accounts())[0]
        return Result([(each, 0.0) for each in planned], failures, sorted(notices), view)

    async def apply(self, progress: Progress, *, verbose: bool = False) -> Result:
        """Makes all changes that are due. Raises nothing for a compute node that fails: it is in the result."""
        result = Result()
        if not self._steps:
            return result
        with progress.phase(Phase.COMPUTE_NODES.value) as say:
            states: dict[str, HostState] = {}

            async def change(name: str, state: HostState | None = None) -> None:
                state = state or await self._inspect(name)
                for phase in Phase:
                    if due := differing(self._steps[name], {name: state}, phase):
                        with by_host(due, say, verbose=verbose) as details:
                            for each, steps in in_transfers(due):
                                await self._do(each, steps, {name: state}, result, details)
                        state = await self._inspect(name, changed=True)

            async def inspect(name: str) -> None:
                states[name] = await self._inspect(name)
                result.notices += hypervisors.notices(states[name])

            result.failures = await self._each(self._steps, inspect)
            result.failures |= await self._keep_one_store(states)
            fit = [name for name in self._steps if name not in result.failures]
            restarting = {name for name in fit if _restarts(self._steps[name], states[name])}
            at_once = [name for name in fit if name not in restarting]
            result.failures |= await self._each(at_once, lambda name: change(name, states[name]))
            if configured := [name for name in self._steps if name not in result.failures and name not in restarting]:
                await self._register(configured, result, say)
            # A node that is off or refused says nothing about the change. One that an earlier run has broken does.
            changed = {*restarting, *configured}
            changed |= {name for name, error in result.failures.items() if isinstance(error, StepFailed)}
            for batch in batches([name for name in self._steps if name in restarting]):
                if failed := next((name for name in result.failures if name in changed), None):
                    result.failures |= {name: _held_back(name, failed) for name in batch}
                    continue
                result.failures |= await self._each(batch, change)
                for name in await self._without_new_report([name for name in batch if name not in result.failures]):
                    result.failures[name] = _not_up(name, DOWN)
                if configured := [name for name in batch if name not in result.failures]:
                    await self._register(configured, result, say)
            for planned in await self._due_zones(result.failures):
                try:
                    await self._do(planned.step, [planned], {}, result, say)
                except QuorateError as error:
                    result.failures[str(planned.step.host)] = error
            await self._remove_old_accounts(result, say)
        return result

    async def _old_accounts(self) -> tuple[list[Planned], View]:
        step = broker_accounts.after_compute_nodes(self._cluster, self._design, self._secret)
        view = await _lists(self._hosts, step)
        return [Planned(step, why)] if (why := step.differs(view)) else [], view

    async def _remove_old_accounts(self, result: Result, say: Say) -> None:
        """A node that has failed, or is off, may still need its old account in RabbitMQ."""
        due, view = await self._old_accounts()
        if due and result.failures:
            result.notices.append(f"RabbitMQ keeps {due[0].why} until `apply` has succeeded on all compute nodes.")
        elif due:
            await self._do(due[0].step, due, view, result, say)

    async def _keep_one_store(self, view: View) -> dict[str, QuorateError]:
        """The nodes that must not get a new store for disks, because some node has servers or wasn't inspected.

        A server would lose its disk in a move between nodes with different stores.
        """
        checks = {name: step for name in view for step in self._steps[name] if isinstance(step, KeepStore)}
        switching = [name for name, step in checks.items() if step.differs(view)]
        refused = await self._each(switching, lambda name: checks[name].do(self._hosts, view, lambda _: None))
        keeping = [name for name in self._steps if name in refused or name not in view]
        if not switching or not keeping:
            return {}
        held = (name for name, step in checks.items() if name in switching or step.is_new(view))
        return {name: refused.get(name) or _held_back(name, keeping[0]) for name in held}

    async def _due_zones(self, failed: Container[str]) -> list[Planned]:
        zones = [step for step in self._zones if step.host not in failed]
        view = await _lists(self._hosts, zones[0]) if zones else {}
        return [Planned(step, why) for step in zones if (why := step.differs(view))]

    async def _without_new_report(self, names: list[str]) -> list[str]:
        """Waits for their next report. Nova counts a node as up for a minute after the last one of its old process."""
        first: dict[str, str | None] = {}
        silent = names

        async def have_reported() -> bool:
            nonlocal silent
            if sql := sql_state(await _lists(self._hosts, registration(self._design, names))):
                times = {name: sql.reported.get(name) for name in silent}
                silent = [name for name, last in times.items() if first.setdefault(name, last) == last]
            return not silent

        await until(have_reported, UP_TIMEOUT, every=UP_TIMEOUT / 90)
        return silent

    async def _register(self, names: list[str], result: Result, say: Say) -> None:
        """Registers those that Nova doesn't know, and waits until all are up."""
        step = registration(self._design, names)

        async def missing() -> dict[str, str]:
            states = await look(self._hosts, self._design)
            return {name: states[name] for name in names if states[name] != UP}

        async def are_up() -> bool:
            sql = sql_state(await _lists(self._hosts, step))
            return sql is not None and all(sql.hypervisors.get(name) for name in names)

        if not await missing():
            return
        await until(are_up, UP_TIMEOUT, every=2)
        view = await _lists(self._hosts, step)
        if why := step.differs(view):
            try:
                await self._do(step, [Planned(step, why)], view, result, say)
            except QuorateError as error:
                result.failures |= dict.fromkeys(names, error)
                return
        result.failures |= {name: _not_up(name, state) for name, state in (await missing()).items()}

    async def _inspect(self, name: str, *, changed: bool = False) -> HostState:
        """Raises HostError, and Obstructed if an operator must solve a problem first."""
        asked = time.time()
        state = await inspect_host(self._hosts, name, self._requests[name])
        found = obstacles.of_host(self._cluster, self._design, state)
        found += hypervisors.obstacles(self._cluster.name, state, asked, time.time())
        found += volume_stores.obstacles(self._cluster, state, self._steps[name])
        if found:
            raise Obstructed(found, changed=changed)
        return state

    async def _each(self, names: Collection[str], work: Callable[[str], Awaitable[None]]) -> dict[str, QuorateError]:
        """Does the work for these compute nodes, many at a time. Returns the errors."""

        async def one(name: str) -> QuorateError | None:
            try:
                await work(name)
            except QuorateError as error:
                return error
            return None

        answers = await in_turns(self._hosts, names, one)
        return {name: error for name, error in zip(names, answers, strict=True) if error}

    async def _do(self, change: Change, steps: Sequence[Planned], view: View, result: Result, say: Say) -> None:
        """Runs one or more steps as one change. Raises StepFailed."""
        try:
            seconds = await run(change, self._hosts, view, say)
        except QuorateError as error:
            raise StepFailed([(change, error)]) from None
        result.done += [(planned, seconds / len(steps)) for planned in steps]


def batches(names: Sequence[str]) -> list[Sequence[str]]:
    """The first alone, then the others in equal parts."""
    size = math.ceil(len(names) / BATCHES)
    return [names[:1], *(names[start : start + size] for start in range(1, len(names), size))] if names else []


def _restarts(own: Sequence[Step], state: HostState) -> bool:
    """Whether the steps restart a program of a working compute node."""
    if not is_active(COMPUTE, state):
        return False
    planned, written = foreseen(own, {state.host: state})
    return any(isinstance(each.step, StartUnits) and each.step.outdated(written) for each in planned)


def _held_back(name: str, failed: str) -> Refused:
    return Refused(
        f"not changed, because {failed} has failed", where=name, todo="Solve that, and run `quorate apply` again."
    )


def _not_up(name: str, state: str) -> HostError:
    unit = COMPUTE.removesuffix(".service")
    todo = f"`journalctl -u {unit}` on {name} shows the reason. Then run `quorate apply` again."
    if state == UNKNOWN:
        todo = "`quorate status` shows the reason."
    return HostError(f"its state in Nova is {state!r}", where=name, means="Nova starts no servers on it.", todo=todo)
