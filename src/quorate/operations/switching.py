"""The switch-over of a service that is active on one node."""

import contextlib
from collections.abc import Sequence

from quorate import live
from quorate.design.model import Design, ServiceDesign
from quorate.errors import HostError, QuorateError
from quorate.hosts import Hosts
from quorate.hosts.waiting import until
from quorate.proof.budget import duration
from quorate.services.parts import Clone

SWITCH_OVER_SECONDS = 120


async def switch_over(hosts: Hosts, design: Design, service: str, to: str) -> None:
    """Moves a service to another node, and removes the constraint that this needs.

    Raises:
        QuorateError: it was not active there in time.
        HostError: the constraint could not be removed.
    """
    resource, role = resource_to_move(design, service)

    async def arrived() -> bool:
        return (await live.read(hosts, design)).active.get(service) == to

    try:
        await (await hosts.host(to)).run("crm_resource", "--resource", resource, "--move", "--node", to, *role)
        if not await until(arrived, SWITCH_OVER_SECONDS):
            raise QuorateError(
                f"{service} did not move to {to} within {SWITCH_OVER_SECONDS} s",
                where=to,
                todo="`quorate status` shows the reason",
            )
    finally:
        await _clear(hosts, (to, *(node for node in design.hosts if node != to)), resource)


async def _clear(hosts: Hosts, nodes: Sequence[str], resource: str) -> None:
    """Removes the constraint of a move on the first node that can do it. Raises HostError if none can."""
    for node in nodes:
        with contextlib.suppress(HostError):
            await (await hosts.host(node)).run("crm_resource", "--resource", resource, "--clear")
            return
    raise HostError(
        f"the constraint that moved {resource} could not be removed on any node",
        means=f"It keeps {resource} on its current node for as long as that node is a member.",
        todo=f"Once a node answers, run this there: crm_resource --resource {resource} --clear",
    )


def resource_to_move(design: Design, service: str) -> tuple[str, tuple[str, ...]]:
    """The service's promotable clone, which the other resources follow; otherwise the resource that clients use."""
    own = design.services[service]
    for resource in design.resources:
        if isinstance(resource, Clone) and resource.id in own.resources and resource.meta.get("promotable") == "true":
            return resource.id, ("--promoted",)
    return own.active_resource, ()


def seconds(design: Design, service: ServiceDesign) -> float:
    """The expected outage of a service on a replicated volume."""
    total = 0.0
    for each in design.resources:
        if each.id in service.resources and "ip" not in each.primitive.parameters:
            single = () if isinstance(each, Clone) else ("stop", "start")
            actions = ("demote", "promote") if each.meta.get("promotable") == "true" else single
            total += sum(duration(action, each.primitive.agent)[0] for action in actions)
    return total
