"""`plan` and `apply` for a whole site: the controllers, then the compute nodes, then the offerings."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from quorate.backup import site_settings
from quorate.cloud import offerings
from quorate.cloud.rotating import choice
from quorate.converge import (
    ComputeNodes,
    Converging,
    Outcome,
    Phase,
    Planned,
    Step,
    changed_lines,
    consequences,
    failed_starts,
    plan,
    sizes,
)
from quorate.converge.compute_nodes import Result
from quorate.converge.requirements import all_at_once, unmet
from quorate.design import Design, work_out
from quorate.errors import QuorateError, Refused
from quorate.hosts import Hosts
from quorate.live import State, faults, interpret, planned, releases, requests, wait_until_ready
from quorate.live.effects import Effect, by_service
from quorate.live.settling import settle
from quorate.progress import Progress, Say
from quorate.site import Site, clouds, holders
from quorate.site.locks import only_one
from quorate.steps.host import clocks
from quorate.steps.step import View
from quorate.steps.storage import volume_stores

SETTLE_TIMEOUT = 180.0
"""Seconds for changed services to start and for temporary failures to end, before the wait for "ready" begins."""
Revise = Callable[[Design, Sequence[Step]], Sequence[Step]]
"""Changes the steps of the controllers for a stage of `upgrade`. Only with it may the hosts have another release."""


@dataclass(frozen=True)
class Prospect:
    """A step that is due, with the lines that it changes in a file, and its effects on clients."""

    planned: Planned
    lines: list[str]
    effects: list[Effect]


@dataclass(frozen=True)
class Preview:
    """The result of `plan`."""

    prospects: list[Prospect]
    warnings: list[str]
    would_fail: bool


async def preview(site: Site, revise: Revise | None = None) -> Preview:
    """What `apply` would do. Changes nothing. Raises QuorateError."""
    async with site.hosts() as hosts:
        prospects, result, view = await _prospects(site, hosts, revise)
        due = [each.planned.step for each in prospects]
        bare = [step.host for step in due if step.host and step.phase is Phase.PYTHON]
        found = await unmet(site.cluster, site.design, hosts, bare)
        offered = await offerings.plan(site, view)
        prospects += [Prospect(each, lines, []) for each, lines in offered.steps]
        warnings = [
            *result.notices,
            *await _clocks(site, hosts, result),
            *(f"`apply` will refuse {each.host}: {each.what}. {each.todo}" for each in found),
            *failures(result.failures),
            *offered.notices,
            *offered.failures,
        ]
        return Preview(prospects, warnings, bool(found or result.failures or offered.failures))


def apply(site: Site, shown: Progress, *, verbose: bool = False, max_outage: float | None = None) -> Outcome:
    """Applies the cluster file, and waits until the cluster is ready, or only planned work is missing.

    Raises QuorateError.
    """
    clouds.write(site)
    plan.whole(site.cluster, site.design, site.secret)  # refuses bad secrets before any connection
    with only_one(site):
        outcome = asyncio.run(bring_about(site, shown, verbose=verbose, max_outage=max_outage))
        outcome.notices += choice.offers(site)
        site_settings.save_if_outdated(site, shown)
    return outcome


async def bring_about(
    site: Site, shown: Progress, *, verbose: bool = False, max_outage: float | None = None, revise: Revise | None = None
) -> Outcome:
    """The work of `apply`, for a caller that holds the lock. Raises QuorateError."""
    all_steps = plan.whole(site.cluster, site.design, site.secret)
    holders.note(site)
    async with site.hosts() as hosts:
        if max_outage is not None:
            await _refuse_outages(site, hosts, max_outage)
        async with all_at_once(site.cluster, site.design, hosts):
            converging, compute_nodes = await _converging(site, hosts, all_steps, revise)
            outcome = await converging.apply(shown, verbose=verbose)
        state = interpret(outcome.view, site.design)
        if outcome.done or faults(site.design, state):
            with shown.phase("Wait until the cluster is ready") as say:
                state = await _until_ready(hosts, site, say, after_changes=bool(outcome.done))
            if outcome.notices:  # Pacemaker may have restarted these services in the meantime
                outcome.notices = await converging.notices()
        outcome.maintenance = tuple(planned(site.design, state))
        of_compute_nodes = await compute_nodes.apply(shown, verbose=verbose)
        outcome.done += of_compute_nodes.done
        outcome.notices += of_compute_nodes.notices
        if any(each.clock for each in outcome.view.values()):
            outcome.notices += await _clocks(site, hosts, of_compute_nodes)
        outcome.compute_failures = of_compute_nodes.failures
        await offerings.apply(site, hosts, shown, outcome)
        return outcome


async def of_controllers(site: Site, hosts: Hosts, revise: Revise) -> Converging:
    """For a run that leaves the compute nodes as they are. Raises QuorateError."""
    return (await _converging(site, hosts, plan.whole(site.cluster, site.design, site.secret), revise))[0]


async def verify_stores(site: Site, shown: Progress) -> list[str]:
    """Waits until Cinder's drivers work. Returns a sentence for each that doesn't."""
    async with site.hosts() as hosts:
        return await volume_stores.verify(hosts, site.cluster, shown)


def failures(errors: Mapping[str, QuorateError]) -> list[str]:
    """Why compute nodes aren't ready, with the solutions."""
    return [
        f"compute node {name}: {error.what.removesuffix('.')}. {error.todo}".rstrip() for name, error in errors.items()
    ]


async def _prospects(site: Site, hosts: Hosts, revise: Revise | None = None) -> tuple[list[Prospect], Result, View]:
    """The hosts' due steps; the plan of the compute nodes, with the notices of all hosts; the controllers' state."""
    async with all_at_once(site.cluster, site.design, hosts):
        all_steps = plan.whole(site.cluster, site.design, site.secret)
        converging, compute_nodes = await _converging(site, hosts, all_steps, revise)
        own = await converging.plan()
    result = await compute_nodes.plan()
    result.notices[:0] = own.notices
    prospects = []
    for due, view in ((own.planned, own.view), ([each for each, _ in result.done], result.view)):
        lines = await changed_lines.read(due, site.design, site.secret, view, hosts)
        for each in due:
            found = await consequences.of_step(each.step, site.design, view, hosts)
            prospects.append(Prospect(each, lines.get((each.step.host, each.step.title), []), found))
    return prospects, result, own.view


async def _refuse_outages(site: Site, hosts: Hosts, limit: float) -> None:
    prospects, _, _ = await _prospects(site, hosts)
    effects = by_service(site.design, (effect for each in prospects for effect in each.effects))
    if over := "".join(f"\n  - {each.service}: {each.outage}" for each in effects if each.seconds > limit):
        raise Refused(
            f"the changes would interrupt services for more than {limit:g} s:{over}",
            where="--max-outage",
            means="Nothing was changed.",
            todo="`quorate plan` shows the reasons. Raise or omit the limit when an outage suits you.",
        )


async def _until_ready(hosts: Hosts, site: Site, say: Say, *, after_changes: bool) -> State:
    async with failed_starts.watched(site.design, hosts, say):
        if after_changes:  # for example a broker that was slow to find its peers
            settled = await settle(hosts, site.design, say, SETTLE_TIMEOUT, despite_maintenance=True)
            for failure in settled.failures:
                say(f"failed temporarily, now recovered: {failure}")
        return await wait_until_ready(hosts, site.design, say, despite_maintenance=True)


async def _converging(
    site: Site, hosts: Hosts, all_steps: Sequence[Step], revise: Revise | None
) -> tuple[Converging, ComputeNodes]:
    cluster, design = site.cluster, site.design
    # Without Identity there is no API.
    if cluster.services.identity and (size := await sizes.measure(hosts, cluster.nodes)) > 1:
        cluster = cluster.model_copy(update={"size": size})
        design = work_out(cluster)
        all_steps = plan.whole(cluster, design, site.secret)

    def guard(view: View) -> None:
        if not revise and (refusal := releases.interpret(design, view).refusal(cluster.openstack)):
            raise refusal

    # The inspection also collects the state that `live` needs. So a run without changes needs no second one.
    also = {name: own | releases.request(design, name) for name, own in requests(design).items()}
    controllers = Converging(cluster, design, revise(design, all_steps) if revise else all_steps, hosts, also, guard)
    return controllers, ComputeNodes(cluster, design, site.secret, hosts)


async def _clocks(site: Site, hosts: Hosts, result: Result) -> list[str]:
    working = [name for name in site.cluster.dedicated_nodes if name not in result.failures]
    return await clocks.look(hosts, site.cluster.nodes, working)
