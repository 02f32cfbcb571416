"""Resources that Pacemaker couldn't start anywhere. A step that needs one would fail with a misleading error."""

import asyncio
import contextlib
from collections.abc import AsyncIterator

from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts, pacemaker
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.hosts.pacemaker import ClusterStatus, Failure
from quorate.progress import Say
from quorate.services.parts import Clone
from quorate.steps.step import View

START = "_start_0"
LINES = 12
INTERVAL = 10.0
"""Seconds in which Pacemaker tries another node."""


def find(status: ClusterStatus) -> Failure | None:
    """The first failed start of a resource that now runs nowhere."""
    running = {each.id for each in status.instances if each.node and not each.failed}
    starts = (each for each in status.failures if each.operation.endswith(START))
    return next((each for each in starts if each.operation.removesuffix(START) not in running), None)


async def explain(design: Design, hosts: Hosts, view: View) -> HostError | None:
    """The error of such a resource, with the last lines of its program; None if there is none."""
    status = pacemaker.quorate_status(view)
    if status is None or (failure := find(status)) is None:
        return None
    resource, lines = failure.operation.removesuffix(START), ""
    if unit := _unit(design, resource):
        with contextlib.suppress(HostError):
            journal = ("journalctl", "--boot", "--output=cat", f"--lines={LINES}", f"--unit={unit}")
            lines = (await (await hosts.host(failure.node)).run(*journal)).stdout
    return HostError(
        f"{resource} can't start: {failure.reason}" + "".join(f"\n    {line}" for line in lines.splitlines()),
        where=failure.node,
        means="It runs on no node, and `apply` can't continue without it.",
        todo=f"Solve the problem (`journalctl -u {unit or 'pacemaker'}` on {failure.node}). Then run "
        f"`crm_resource --cleanup --resource {resource}` there, and `quorate apply` again.",
    )


@contextlib.asynccontextmanager
async def watched(design: Design, hosts: Hosts, say: Say) -> AsyncIterator[None]:
    """For a wait. Such a resource gets one more start. If that fails too, the wait ends with its HostError.

    A single instance of a clone also gets one more start, since `apply` may have corrected the cause.
    """
    try:
        async with asyncio.TaskGroup() as group:
            watch = group.create_task(_watch(design, hosts, say))
            yield
            watch.cancel()
    except ExceptionGroup as errors:
        raise errors.exceptions[0] from None


async def _watch(design: Design, hosts: Hosts, say: Say) -> None:
    repeated: set[str] = set()
    retried: set[tuple[str, str]] = set()
    resource = ""
    while True:
        await asyncio.sleep(INTERVAL)
        view = states_of(await inspect_hosts(hosts, dict.fromkeys(design.hosts, pacemaker.STATUS)))
        failure = find(status) if (status := pacemaker.quorate_status(view)) else None
        for id_, node in sorted(_missing_instances(design, status) - retried) if status else ():
            say(f"{id_} couldn't start on {node}; trying once more")
            with contextlib.suppress(HostError):
                await (await hosts.host(node)).run("crm_resource", "--cleanup", "--resource", id_, "--node", node)
                retried.add((id_, node))
        before, resource = resource, failure.operation.removesuffix(START) if failure else ""
        if status is None or not resource or resource != before:
            continue
        if resource in repeated and (error := await explain(design, hosts, view)):
            raise error
        say(f"{resource} couldn't start; trying once more")
        with contextlib.suppress(HostError):
            await (await hosts.host(status.host)).run("crm_resource", "--cleanup", "--resource", resource)
            repeated.add(resource)
        resource = ""


def _missing_instances(design: Design, status: ClusterStatus) -> set[tuple[str, str]]:
    """Clones that run, each with a node on which its start has failed."""
    clones = {each.primitive.id for each in design.resources if isinstance(each, Clone)}
    clones &= {each.id for each in status.instances if each.node and not each.failed}
    failed = {(each.operation.removesuffix(START), each.node) for each in status.failures}
    return {each for each in failed if each[0] in clones} - {(each.id, each.node) for each in status.instances}


def _unit(design: Design, resource: str) -> str | None:
    """The systemd unit of a resource, if it has one."""
    for primitive in (each.primitive for each in design.resources):
        if primitive.id == resource:
            kind, _, name = primitive.agent.partition(":")
            return name if kind == "systemd" else primitive.parameters.get("unit")
    return None
