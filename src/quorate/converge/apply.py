"""Runs the steps, phase by phase.

The hosts are inspected before each phase, unless nothing has changed since the last inspection. So a run without
differences needs one inspection.
"""

import asyncio
import contextlib
import textwrap
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from quorate.cluster.model import Cluster
from quorate.converge import failed_starts, obstacles, plan
from quorate.converge.summary import by_host
from quorate.design.model import Design
from quorate.errors import HostError, QuorateError
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.operations import moving, to_galera
from quorate.progress import Progress, Say
from quorate.steps.data import broker_accounts, migrations, passwords
from quorate.steps.host.files import in_transfers
from quorate.steps.obstacle import Obstructed
from quorate.steps.pacemaker import restarts
from quorate.steps.removal import departed, departed_compute_nodes
from quorate.steps.step import Change, Phase, Planned, Step, View
from quorate.steps.storage import volumes

NEED_SERVICES = (Phase.SCHEMAS, Phase.MIGRATIONS, Phase.IDENTITY, Phase.CATALOGUE, Phase.VOLUME_TYPES)
"""Phases whose steps use services that Pacemaker has just started."""


class StepFailed(QuorateError):
    """A step failed. The steps before it are complete."""

    def __init__(self, failures: Sequence[tuple[Change, QuorateError]]) -> None:
        self.failures = tuple(failures)
        first, error = failures[0]
        others = "".join(f"\nAlso: {step.host or 'cluster'}: {step.title}: {other}" for step, other in failures[1:])
        super().__init__(
            f"could not {first.title}: {error.what}{others}",
            where=error.where or first.host or "the cluster",
            means=error.means or "`apply` stopped there. Completed steps stay in place.",
            todo=error.todo or "Solve the problem, then run `quorate apply` again. It continues from here.",
        )


class _Stopped(Exception):
    """Ends the steps of a host, because a step has failed there or elsewhere."""


class HostsFailed(HostError):
    """The inspection of several hosts failed."""

    def __init__(self, errors: Sequence[HostError]) -> None:
        self.errors = tuple(errors)
        lines = "\n".join(f"{error}" + (f"\n    -> {error.todo}" if error.todo else "") for error in errors)
        super().__init__(
            f"the inspection of {len(errors)} hosts failed:\n{textwrap.indent(lines, '  ')}",
            todo="Solve these problems, then run the same command again.",
        )


def raise_any(answers: Iterable[object]) -> None:
    """Raises the HostError among the answers of hosts. For several hosts, one error has all messages."""
    errors = [answer for answer in answers if isinstance(answer, HostError)]
    if errors:
        raise errors[0] if len(errors) == 1 else HostsFailed(errors)


@dataclass
class Outcome:
    """The result of `apply`."""

    done: list[tuple[Planned, float]] = field(default_factory=list)
    """The steps that ran, with their duration in seconds."""
    view: View = field(default_factory=dict)
    """The last inspection. It doesn't show the changes of the last phase."""
    notices: list[str] = field(default_factory=list)
    """Changes that an operator must make, each a sentence. A service may have restarted since the last inspection."""
    maintenance: tuple[str, ...] = ()
    """Planned work because of which the cluster isn't ready, each a sentence."""
    compute_failures: Mapping[str, QuorateError] = field(default_factory=dict)
    """By compute node: why it isn't ready."""
    offering_failures: list[str] = field(default_factory=list)
    """Offerings that couldn't be compared or changed, each with the reason and the solution."""


@dataclass(frozen=True)
class Plan:
    """The changes that `apply` would make."""

    planned: list[Planned]
    notices: list[str]
    """Changes that would be left to an operator, each a sentence."""
    view: View = field(default_factory=dict)
    """The hosts after their files have been written."""


class Converging:
    """A design, its steps and its hosts. `guard` gets each inspection first, and may raise."""

    def __init__(
        self,
        cluster: Cluster,
        design: Design,
        all_steps: Sequence[Step],
        hosts: Hosts,
        also: Mapping[str, Request] | None = None,
        guard: Callable[[View], None] = lambda _: None,
    ) -> None:
        self._cluster, self._design, self._hosts = cluster, design, hosts
        self.steps, self._guard = all_steps, guard
        self._requests = plan.requests(cluster, all_steps)
        for host, request in (also or {}).items():
            self._requests[host] |= request

    async def inspect(self) -> View:
        """The current state of every host.

        Raises:
            HostError: the inspection of a host failed. For several hosts, one error has all messages.
        """
        answers = await inspect_hosts(self._hosts, self._requests)
        raise_any(answers.values())
        return states_of(answers)

    def _refuse_obstacles(self, view: View, *, changed: bool = False) -> None:
        self._guard(view)
        found = [
            *obstacles.find(self._cluster, self._design, view, self.steps),
            *restarts.obstacles(self._design, view),
            *departed_compute_nodes.obstacles(self._design, view),
        ]
        if found:
            raise Obstructed(found, changed=changed)

    def _notices(self, view: View) -> list[str]:
        return [
            *volumes.notices(self._design.volumes, view),
            *restarts.notices(self._design, view),
            *passwords.notices(self.steps, view),
            *broker_accounts.notices(self.steps, view),
            *departed.notices(tuple(self._design.hosts), view),
            *departed_compute_nodes.notices(self._design, view),
        ]

    async def plan(self) -> Plan:
        """The changes that `apply` would make now, as far as they are known. Changes nothing. Raises HostError or
        Obstructed.
        """
        view = await self.inspect()
        self._refuse_obstacles(view)
        planned, written = plan.foreseen(self.steps, view)
        return Plan(planned, self._notices(written), written)

    async def notices(self) -> list[str]:
        """The changes that are left to an operator, according to a new inspection. Raises HostError."""
        return self._notices(await self.inspect())

    async def apply(self, progress: Progress, *, verbose: bool = False) -> Outcome:
        """Makes all changes that are due. With `verbose` it reports each file.

        Raises:
            HostError, Obstructed: before the first change, or later if a problem was hidden until then.
            StepFailed: a step failed. Steps in progress on other hosts were completed, and no other step was started.
        """
        with progress.phase("Inspect the hosts"):
            outcome = Outcome(view=await self.inspect())
        self._refuse_obstacles(outcome.view)
        _, written = plan.foreseen(self.steps, outcome.view)
        outages = [
            *moving.outages(self._design.volumes, outcome.view),
            *to_galera.outages(self.steps, outcome.view),
            *restarts.outages(self._design, written),
            *migrations.outages(self.steps, outcome.view),
        ]
        if outages:
            with progress.phase("Expected outages") as say:
                for outage in outages:
                    say(outage)
        fresh = True
        for phase in Phase:
            if not fresh:
                outcome.view, fresh = await self.inspect(), True
                self._refuse_obstacles(outcome.view, changed=True)
            if not (due := plan.differing(self.steps, outcome.view, phase)):
                continue
            with progress.phase(phase.value) as say:
                try:
                    await self._do(due, outcome, say, verbose)
                except StepFailed as failed:
                    raise await self._cause(phase) or failed from None
            fresh = False
        outcome.notices = self._notices(outcome.view)
        return outcome

    async def _cause(self, phase: Phase) -> HostError | None:
        """The resource whose failed start explains a failed step of this phase."""
        if phase in NEED_SERVICES:
            with contextlib.suppress(HostError):
                return await failed_starts.explain(self._design, self._hosts, await self.inspect())
        return None

    async def _do(self, due: Sequence[Planned], outcome: Outcome, say: Say, verbose: bool) -> None:
        """Runs the steps of one phase: all hosts in parallel, each in order, then the steps of the whole cluster."""
        failures: list[tuple[Change, QuorateError]] = []

        async def in_order(row: Sequence[Planned]) -> None:
            with contextlib.suppress(_Stopped), by_host(row, say, verbose=verbose) as details:
                for change, steps in in_transfers(row):
                    if failures:
                        raise _Stopped
                    try:
                        seconds = await run(change, self._hosts, outcome.view, details)
                    except QuorateError as error:
                        failures.append((change, error))
                        raise _Stopped from None
                    outcome.done += [(planned, seconds / len(steps)) for planned in steps]

        rows: dict[str, list[Planned]] = {}
        for planned in due:
            if planned.step.host:
                rows.setdefault(planned.step.host, []).append(planned)
        async with asyncio.TaskGroup() as group:
            for row in rows.values():
                group.create_task(in_order(row))
        await in_order([planned for planned in due if planned.step.host is None])
        if failures:
            raise StepFailed(failures)


async def run(change: Change, hosts: Hosts, view: View, say: Say) -> float:
    """Makes a change, and reports it. Returns its duration in seconds. Raises what the change raises."""
    start = time.monotonic()
    await change.do(hosts, view, say)
    seconds = time.monotonic() - start
    say(f"{f'{change.host}: ' if change.host else ''}{change.title}  {seconds:.1f} s")
    return seconds
