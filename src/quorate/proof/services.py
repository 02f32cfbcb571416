"""The services of a cluster: from the design, or from the resources that must run together."""

from dataclasses import dataclass

from quorate.design.model import Design, ServiceDesign
from quorate.proof.dependencies.downtime import required_services
from quorate.proof.evidence import Pacemaker
from quorate.proof.evidence.kinds import ADDRESSES, FILESYSTEMS, WATCHES
from quorate.proof.evidence.pacemaker import FOREVER, REMOTE, Colocation
from quorate.proof.lint.addresses import floating
from quorate.proof.lint.queries import PROMOTED
from quorate.services import front


@dataclass(frozen=True, init=False)
class Service:
    """A service with its primitives, in start order if known."""

    name: str
    primitives: tuple[str, ...]
    depends_on: tuple[str, ...]
    """Other services on which it depends."""

    def __init__(
        self,
        name: str,
        primitives: tuple[str, ...],
        depends_on: tuple[str, ...] = (),
        *,
        stands_on: tuple[str, ...] = (),
    ) -> None:
        vars(self).update(name=name, primitives=primitives, depends_on=depends_on or stands_on)

    @property
    def stands_on(self) -> tuple[str, ...]:
        """The name of `depends_on` in an earlier release."""
        return self.depends_on


def of_design(design: Design, pacemaker: Pacemaker) -> tuple[Service, ...]:
    """The services of the cluster file, each with the address for its clients."""
    return tuple(
        Service(
            name,
            _primitives(pacemaker, [*_front(pacemaker, service), *service.resources, service.active_resource]),
            tuple(sorted((required_services(name) & set(design.services)) - {name})),
        )
        for name, service in design.services.items()
    )


def _front(pacemaker: Pacemaker, service: ServiceDesign) -> list[str]:
    """The resource for a service's address, and the resources that it must run with."""
    addresses = [primitive.id for primitive, address in floating(pacemaker) if address == service.address]
    if front.ADDRESS in addresses and front.PUBLIC_ADDRESS in pacemaker.primitives:
        addresses.append(front.PUBLIC_ADDRESS)
    return addresses + [each.other for each in pacemaker.colocations if each.resource in addresses]


def of_cluster(pacemaker: Pacemaker) -> tuple[Service, ...]:
    """The services of any cluster. Resources in one group or with a mandatory colocation form one service.

    A resource beside any instance of a clone is a service of its own: others may be beside another instance.
    """
    tops = dict.fromkeys(
        pacemaker.top(id_)
        for id_, each in pacemaker.primitives.items()
        if not each.is_fencing and each.agent not in (*WATCHES, REMOTE)
    )
    parent = {top: top for top in tops}

    def root(id_: str) -> str:
        while parent[id_] != id_:
            id_ = parent[id_]
        return id_

    for each in pacemaker.colocations:
        one, other = pacemaker.top(each.resource), pacemaker.top(each.other)
        if each.score == FOREVER and one in parent and other in parent and not _has_instances(pacemaker, each):
            parent[root(one)] = root(other)
    together: dict[str, list[str]] = {}
    for top in tops:
        together.setdefault(root(top), []).append(top)
    order = _depth(pacemaker)
    return tuple(
        Service(_name(pacemaker, found), _primitives(pacemaker, sorted(found, key=lambda id_: order.get(id_, 0))))
        for found in together.values()
    )


def _has_instances(pacemaker: Pacemaker, colocation: Colocation) -> bool:
    """Whether a resource may run beside any of several instances of a clone."""
    return colocation.other_role.lower() not in PROMOTED and pacemaker.instances(colocation.other) > 1


def _primitives(pacemaker: Pacemaker, ids: list[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(member for id_ in ids for member in pacemaker.members_of(id_)))


def _name(pacemaker: Pacemaker, tops: list[str]) -> str:
    """The most descriptive name: that of a group, else of a resource that is neither a clone nor an address."""

    def rank(id_: str) -> int:
        holder = pacemaker.holders.get(id_)
        if holder:
            return 0 if holder.kind == "group" else 2
        return 3 if pacemaker.primitives[id_].agent in (*ADDRESSES, *FILESYSTEMS) else 1

    return min(tops, key=rank)


def _depth(pacemaker: Pacemaker) -> dict[str, int]:
    """The number of resources that start before each one, by the order constraints. Cycles are cut."""
    depth: dict[str, int] = {}
    for _ in range(8):
        for each in pacemaker.orders:
            first, then = pacemaker.top(each.first), pacemaker.top(each.then)
            depth[then] = max(depth.get(then, 0), min(depth.get(first, 0) + 1, 64))
    return depth
