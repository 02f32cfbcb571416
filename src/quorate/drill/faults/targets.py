"""The target of a drill, as given with `--on`. Pure.

active:SERVICE                 the active node of a service
standby:SERVICE                the first other node that can run it
NODE, NODE,NODE,..., all       one or more nodes, in this order
NODE:SERVICE, NODE:UNIT        a service, or a systemd unit of the design: `ctl2:haproxy.service`
COMPUTE-NODE:UNIT              a systemd unit of a compute node: `cmp1:nova-compute.service`
gateway                        a compute node that is a gateway (`drill.run.compute_nodes`)
server                         the compute node of the first server
HOST:NETWORK                   a link; HOST may be `server` or `gateway` (`drill.run.paths`)
dc                             Pacemaker's designated controller
one, minority, half, majority  that many nodes, those with most active services first

`parse` checks the text against the design, and `resolve` finds the nodes that it means at the moment. Parts of the
facility (`domain-loss`) are resolved by `drill.prediction.forecast`.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import PurePath

from quorate.cluster.findings import suggestion
from quorate.design.model import Design
from quorate.drill.faults.wiring import NO_WIRING, Wiring
from quorate.errors import InputError, Refused
from quorate.live.state import State
from quorate.services import front, identity
from quorate.services.parts import Clone, File, Volume

ROLES = ("active", "standby")
DC = "dc"
GATEWAY, SERVER = "gateway", "server"
SHARES = ("one", "minority", "half", "majority")
ALL = "all"


@dataclass(frozen=True)
class Aim:
    """A parsed target: nodes, or a role that `resolve` turns into nodes."""

    text: str
    nodes: tuple[str, ...]
    """Empty for a role."""
    role: str | None
    service: str | None
    """The name of a service or unit."""
    network: str = ""
    """That of a link."""


@dataclass(frozen=True)
class Target:
    """The nodes and services that a target means at the moment."""

    nodes: tuple[str, ...]
    """In the given order."""
    service: str | None
    """The name of a service or unit."""
    units: tuple[str, ...]
    """The service's systemd units."""
    resources: tuple[str, ...] = ()
    """The cluster resources that manage these units; empty if only systemd manages them."""
    parts: tuple[str, ...] = ()
    """The parts of the facility that fail. `nodes` are then the nodes that the cluster loses."""
    web: bool = False
    """Whether all units have an HTTP interface."""
    configuration: tuple[str, ...] = ()
    """The files that the units' programs read when they start."""
    address: str = ""
    """The virtual address of the service."""
    volume: Volume | None = None
    """The replicated volume with the service's data."""
    certificate: str = ""
    """The certificate file that the front presents to the service's clients. Empty if it isn't behind the front."""
    keys: str = ""
    """The folder of the keys that encrypt tokens."""
    wiring: Wiring = NO_WIRING
    """The connections between all nodes."""
    network: str = ""
    """That of a link."""

    def __str__(self) -> str:
        return " and ".join(self.parts or self.nodes) + (self.network and f":{self.network}")


def parse(text: str, design: Design) -> Aim:
    """Parses a target.

    Raises:
        InputError: it has an unknown node, role or service.
    """
    place, colon, service = text.partition(":")
    if not colon and (text in (DC, *SHARES) or (text in (GATEWAY, SERVER) and text not in design.all_hosts)):
        return Aim(text, (), text, None)
    if not colon:
        return Aim(text, _nodes(text, design), None, None)
    if place not in ROLES and place not in design.all_hosts:
        raise _unknown(
            text, place, (*ROLES, *design.all_hosts), f"`{place}` is neither a node nor `active` or `standby`"
        )
    units = [unit.name for unit in design.all_hosts[place].units] if place in design.all_hosts else []
    units += single_units(design) if place == "active" else ()
    if service not in design.services and service not in units:
        raise _unknown(text, service, (*design.services, *units), f"there is no service `{service}`")
    if place in ROLES:
        return Aim(text, (), place, service)
    return Aim(text, (place,), None, service)


def resolve(aim: Aim, design: Design, state: State) -> Target:
    """Finds the nodes that a target means at the moment.

    Raises:
        Refused: the service is not active, no other node can run it, or there is no DC.
    """
    if aim.role == DC:
        if state.dc is None:
            raise Refused(
                "there is no designated controller", where=f"--on {aim.text}", todo="`quorate status` shows the reason"
            )
        return Target((state.dc,), None, ())
    if aim.role in SHARES:
        return Target(_share(aim.role, design, state), None, ())
    if aim.service is None:
        return Target(aim.nodes, None, (), network=aim.network)
    running = {unit: state.started(resource) for unit, resource in single_units(design).items()}
    service = design.services.get(aim.service)
    if aim.role is None:
        node = aim.nodes[0]
    elif not (active := state.active.get(aim.service) if service else next(iter(running[aim.service]), None)):
        todo = "`quorate status` shows the reason"
        raise Refused(f"{aim.service} is active on no node", where=f"--on {aim.text}", todo=todo)
    elif aim.role == "active":
        node = active
    elif not (node := next((host for host in design.services[aim.service].hosts if host != active), "")):
        raise Refused(f"no other node can run {aim.service}", where=f"--on {aim.text}")
    units = service.units if service else (aim.service,)
    return _target(node, aim.service, tuple(unit for unit in units if node in running.get(unit, (node,))), design)


def single_units(design: Design) -> dict[str, str]:
    """The units that run on only one of their service's nodes, such as cinder-volume; each with its resource."""
    single = [
        each.primitive for each in design.resources if isinstance(each, Clone) and each.meta.get("clone-max") == "1"
    ]
    return {
        unit: each.id for each in single for key in ("unit", "workers") for unit in each.parameters.get(key, "").split()
    }


def on_first_host(service: str, design: Design) -> Target:
    """A service on its first host, to read properties that are the same on all hosts."""
    found = design.services[service]
    return _target(found.hosts[0], found.name, found.units, design)


def _share(share: str, design: Design, state: State) -> tuple[str, ...]:
    """The nodes for `one`, `minority`, `half` or `majority`. A minority is the most that can fail, but at least one."""
    active = list(state.active.values())
    nodes = sorted(design.hosts, key=lambda node: -active.count(node))
    count = len(nodes)
    sizes = {"one": 1, "minority": max(1, (count - 1) // 2), "half": max(1, count // 2), "majority": count // 2 + 1}
    return tuple(nodes[: sizes[share]])


def _target(node: str, name: str, units: tuple[str, ...], design: Design) -> Target:
    """A service or unit on a node, with its properties there. Units that the node doesn't have are left out."""
    there = {unit.name for unit in design.all_hosts[node].units}
    units = tuple(unit for unit in units if unit in there)
    primitives = [each.primitive for each in design.resources]
    moving = {each.parameters["ip"]: each.id for each in primitives if "ip" in each.parameters}
    address = str(design.services[name].address) if name in design.services else ""
    resources = [each for each in primitives if each.parameters.get("unit") in units]
    return Target(
        (node,),
        name,
        units,
        tuple(each.id for each in resources),
        web=bool(resources) and all(each.parameters.get("url") for each in resources),
        configuration=tuple(
            file.path
            for file in design.all_hosts[node].files
            if set(file.restarts) & {*units} and _is_configuration(file)
        ),
        address=address if address in moving else "",
        volume=_volume(name, design),
        certificate=front.CERTIFICATE if moving.get(address) == front.ADDRESS else "",
        keys=identity.TOKENS if name == identity.NAME else "",
    )


def _volume(service: str, design: Design) -> Volume | None:
    """The volume of a service. A single unit has none."""
    name = design.services[service].volume if service in design.services else None
    return next((volume for volume in design.volumes if volume.name == name), None)


def _is_configuration(file: File) -> bool:
    """Whether the service's program reads the file, not systemd or uWSGI: these have their own folders."""
    path = PurePath(file.path)
    if not path.is_relative_to("/etc") or path.is_relative_to("/etc/systemd"):
        return False
    return path.suffix in (".conf", ".cnf", ".cfg", ".py")


def _nodes(text: str, design: Design) -> tuple[str, ...]:
    if text == ALL:
        return tuple(design.hosts)
    names = tuple(dict.fromkeys(text.split(",")))
    for name in names:
        if name not in design.all_hosts:
            roles = [f"{role}:{service}" for service in design.services for role in ROLES]
            raise _unknown(text, name, (*design.all_hosts, *roles, ALL, DC, *SHARES), f"there is no node `{name}`")
    return names


def _unknown(text: str, word: str, known: Iterable[str], what: str) -> InputError:
    return InputError(what, where=f"--on {text}", todo=suggestion(word, known, within=text))
