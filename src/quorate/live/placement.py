"""Which cluster resources don't run as designed, with one sentence for each cause.

A resource that waits for another one isn't a cause: without its file system, MariaDB can't start. Only the resource at
the beginning of such a chain is reported. A node that is offline, in standby or in maintenance has a sentence of its
own (`readiness`), so nothing is expected of it here.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping

from quorate.design.model import Design
from quorate.live.state import ResourceState, State
from quorate.services.parts import Clone, Colocation, Order, Primitive, Resource
from quorate.services.parts import allowed as allowed_hosts

PROMOTED = "Promoted"
ACTIVE = ("Started", PROMOTED)

Needs = Mapping[str, Collection[tuple[str, tuple[str, ...]]]]
"""By resource: the primitives that it needs, and the roles that will do."""


def misplaced(design: Design, state: State, absent: Collection[str]) -> dict[str, str]:
    """By primitive: why it doesn't run as designed, as a sentence. Nothing is expected of `absent` nodes."""
    needs, found = _needs(design), {}
    for resource in design.resources:
        if resource.primitive.agent.startswith("stonith:"):
            continue
        own = [each for each in state.resources if each.id == resource.primitive.id]
        waits = any(not _where(state, *needed) for needed in needs.get(resource.id, ()))
        if waits and own and not any(each.failed for each in own):
            continue
        if sentence := _wrong(resource, own, design, absent):
            reasons = [each for each in state.failed_actions if each.startswith(f"{resource.primitive.id}_")]
            found[resource.primitive.id] = f"{sentence}{f' ({reasons[0]})' if reasons else ''}."
    return found


def kept_stopped(design: Design, state: State, resting: Collection[str]) -> dict[str, str]:
    """The same for what can't run anywhere because of planned work on the nodes `resting`."""
    idle = {each.primitive.id for each in design.resources if _allowed(each, design) <= {*resting}}
    return {name: line for name, line in misplaced(design, state, resting).items() if name in idle} if idle else {}


def torn(design: Design, state: State) -> Iterator[str]:
    """Services whose resources run on different nodes."""
    promotable = {clone.id: clone.primitive.id for clone in design.resources if isinstance(clone, Clone)}
    for service in design.services.values():
        places = {
            name: _where(state, promotable.get(name, name), (PROMOTED,) if name in promotable else ACTIVE)
            for name in service.resources
        }
        if len({place for nodes in places.values() for place in nodes}) > 1:
            where = ", ".join(f"{name} on {' and '.join(nodes) or 'no node'}" for name, nodes in places.items())
            yield f"The resources of {service.name} run on different nodes: {where}."


def _needs(design: Design) -> Needs:
    primitives = {each.id: each.primitive.id for each in design.resources}
    needs = defaultdict(set)
    for each in design.constraints:
        if isinstance(each, Colocation) and each.score == "INFINITY":
            roles = (PROMOTED,) if each.with_role == PROMOTED else (*ACTIVE, "Unpromoted")
            needs[each.resource].add((primitives[each.with_resource], roles))
        elif isinstance(each, Order) and each.kind == "Mandatory":
            roles = (PROMOTED,) if each.first_action == "promote" else (*ACTIVE, "Unpromoted")
            needs[each.then].add((primitives[each.first], roles))
    return needs


def _where(state: State, id_: str, roles: tuple[str, ...]) -> list[str]:
    return [each.node for each in state.resources if each.id == id_ and each.role in roles and each.node]


def _wrong(resource: Resource, own: list[ResourceState], design: Design, absent: Collection[str]) -> str:
    """The difference of one resource, as a sentence without its period; empty if there is none."""
    allowed = _allowed(resource, design)
    if not own:
        return f"{resource.id} isn't configured in the cluster"
    if any(each.disabled for each in own):
        return f"{resource.id} is disabled (target-role=Stopped); `quorate apply` enables it again"
    if isinstance(resource, Primitive) and any(each.failed for each in own):
        return f"{resource.id} has failed on {' and '.join(each.node or 'no node' for each in own)}"
    running = [each for each in own if each.node and not each.failed]
    if not running and allowed <= {*absent}:
        return f"{resource.id} is stopped, because it can run only on {' and '.join(sorted(allowed))}"
    if isinstance(resource, Clone):
        running = [each for each in running if each.node not in absent or each.role != "Starting"]
        return _incomplete(resource, own, running, len(allowed - ({*absent} - {each.node for each in running})))
    if [each.role for each in own] != ["Started"]:
        return f"{resource.id} is {' and '.join(_at(each) for each in own)}"
    return ""


def _incomplete(clone: Clone, own: list[ResourceState], running: list[ResourceState], hosts: int) -> str:
    """The missing instances of a clone that can run on this number of hosts."""
    instances = min(int(clone.meta.get("clone-max", hosts)), hosts)
    is_promotable = clone.meta.get("promotable") == "true"
    promoted = min(int(clone.meta.get("promoted-max", 1)), instances) if is_promotable else 0
    wanted = [PROMOTED] * promoted + ["Unpromoted" if is_promotable else "Started"] * (instances - promoted)
    if sorted(each.role for each in running) == sorted(wanted):
        return ""
    now = ", ".join(_at(each) for each in own if each.node) or "stopped everywhere"
    expected = f"{instances} instances" + (f", {promoted} promoted" if promoted else "")
    return f"{clone.id} is incomplete: {now}; expected {expected}"


def _allowed(resource: Resource, design: Design) -> set[str]:
    return allowed_hosts(resource, design.hosts, design.constraints)


def _at(each: ResourceState) -> str:
    return f"{each.role.lower()} on {each.node}" if each.node else each.role.lower()
