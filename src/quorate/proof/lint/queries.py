"""What the rules and the predictions ask about a resource: how it is monitored, and where it may run."""

from collections.abc import Collection, Iterator

from quorate.proof.evidence.pacemaker import FOREVER, Location, Operation, Pacemaker, Primitive

PROMOTED = frozenset({"promoted", "master"})
LEFT_FAILED = ("ignore", "nothing", "block")
"""The values of `on-fail` with which Pacemaker doesn't recover a resource."""


def service_resources(pacemaker: Pacemaker) -> Iterator[Primitive]:
    """All resources except fence devices."""
    return (each for each in pacemaker.primitives.values() if not each.is_fencing)


def monitors(primitive: Primitive) -> list[Operation]:
    """The recurring monitors of a resource that Pacemaker runs."""
    recurring = [each for each in primitive.operations if each.name == "monitor" and each.interval]
    return [each for each in recurring if each.enabled and each.has_role]


def places(pacemaker: Pacemaker, id_: str, nodes: Collection[str]) -> set[str]:
    """Those of the nodes on which location constraints let a resource run, in any role."""
    return pacemaker.allowed((each for each in locations(pacemaker, id_) if each.role.lower() not in PROMOTED), nodes)


def share_one_node(pacemaker: Pacemaker, *ids: str) -> bool:
    """Whether location constraints leave only one node to all of these resources."""
    return len({node for id_ in ids for node in places(pacemaker, id_, pacemaker.nodes)}) == 1


def locations(pacemaker: Pacemaker, id_: str) -> list[Location]:
    """The location constraints of a resource, of those in it, and of those around it."""
    return [*dict.fromkeys(each for member in pacemaker.members_of(id_) for each in pacemaker.locations_of[member])]


def banned_from(pacemaker: Pacemaker, node: str) -> frozenset[str]:
    """The primitives that never run on a node: banned by a constraint, or colocated with a banned resource."""
    tops = {pacemaker.top(id_) for id_ in pacemaker.primitives}
    never = {id_ for id_ in tops if not places(pacemaker, id_, [node])}
    with_others = [each for each in pacemaker.colocations if each.score == FOREVER]
    with_primaries = (each for each in with_others if each.other_role.lower() in PROMOTED)
    never |= {
        each.resource for each in with_primaries if not pacemaker.allowed(locations(pacemaker, each.other), [node])
    }
    while True:
        never |= {each.id for each in pacemaker.primitives.values() if never & {each.id, *each.within}}
        never |= {id_ for each in pacemaker.primitives.values() if each.id in never for id_ in each.within[-1:]}
        further = {each.resource for each in with_others if each.other in never} - never
        if not further:
            return frozenset(never & pacemaker.primitives.keys())
        never |= further
