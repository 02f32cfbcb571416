"""What clients notice of a planned change: for each service the kind of interruption, and its seconds. Pure.

The seconds are those of `quorate.proof.budget`. They are expectations, not limits.
"""

import enum
import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from quorate.design.model import Design, ServiceDesign
from quorate.live.state import State
from quorate.proof.budget import duration
from quorate.proof.dependencies.downtime import required_services
from quorate.proof.scheduler.transition import Action
from quorate.services import front
from quorate.services.parts import Primitive

UNKNOWN = math.inf
"""The seconds of an outage without an estimate, or without an end."""
RECONNECT = 1.0
"""Seconds until the clients of a stopping Galera server or broker use another one."""


class Kind(enum.StrEnum):
    """From the mildest to the most severe."""

    NONE = "none"
    RELOAD = "reload"
    ROLLING_RESTART = "rolling restart"
    SWITCH_OVER = "switch-over"
    STOP = "stop"


@dataclass(frozen=True)
class Effect:
    """The effect on one service."""

    service: str
    """Its name in the cluster file. For a program beside the services, that of its unit or resource."""
    kind: Kind = Kind.NONE
    seconds: float = 0.0
    why: str = ""

    @property
    def outage(self) -> str:
        """The seconds in words."""
        if self.seconds == UNKNOWN:
            return "outage of unknown length"
        return f"outage of about {math.ceil(self.seconds)} s" if self.seconds else "no outage"


def primitives(design: Design, service: ServiceDesign) -> list[Primitive]:
    """What the clients of a service need: its resources, its address, and HAProxy if they connect through it."""
    own = [
        each.primitive
        for each in design.resources
        if each.id in service.resources or each.primitive.parameters.get("ip") == str(service.address)
    ]
    is_api = any(each.id == front.ADDRESS for each in own)
    shared = (front.BALANCER, front.PUBLIC_ADDRESS) if is_api else (front.BALANCER,) if service.servers else ()
    return own + [each.primitive for each in design.resources if each.primitive.id in shared]


def users(design: Design, primitive: str) -> list[ServiceDesign]:
    """The services that need a resource."""
    return [each for each in design.services.values() if any(one.id == primitive for one in primitives(design, each))]


def of_restart(design: Design, primitive: str, *, is_rolling: bool) -> Iterator[Effect]:
    """The effects of a restart of one resource."""
    agent = next(each.primitive.agent for each in design.resources if each.primitive.id == primitive)
    for service in users(design, primitive):
        if is_rolling:
            yield Effect(service.name, Kind.ROLLING_RESTART, RECONNECT if primitive == service.active_resource else 0)
        else:
            seconds = duration("stop", agent)[0] + duration("start", agent)[0]
            yield Effect(service.name, Kind.STOP, seconds, f"{primitive} restarts")


def of_actions(design: Design, state: State, actions: Sequence[Action]) -> Iterator[Effect]:
    """The effects of actions that Pacemaker's scheduler has planned."""

    def nodes(id_: str, *what: str) -> set[str]:
        return {each.node for each in actions if each.resource == id_ and each.what in what}

    def ends(id_: str) -> bool:
        return bool(running := state.started(id_)) and nodes(id_, "stop", "demote").issuperset(running)

    for service in design.services.values():
        ending = [each for each in primitives(design, service) if ends(each.id)]
        ending = [each for each in ending if "ip" not in each.parameters] or ending[:1]  # addresses move in parallel
        seconds, targets = 0.0, set()
        for each in ending:
            down, up = ("demote", "promote") if nodes(each.id, "demote") else ("stop", "start")
            start = duration(up, each.agent, is_address="ip" in each.parameters)[0] if nodes(each.id, up) else UNKNOWN
            seconds += duration(down, each.agent)[0] + start
            targets |= nodes(each.id, up).difference(state.started(each.id))
        stopping = nodes(service.active_resource, "stop")
        if seconds == UNKNOWN:
            yield Effect(service.name, Kind.STOP, seconds, "no node starts it again")
        elif targets:
            yield Effect(service.name, Kind.SWITCH_OVER, seconds, f"{ending[-1].id} moves to {min(targets)}")
        elif ending:
            yield Effect(service.name, Kind.STOP, seconds, f"{ending[-1].id} restarts")
        elif state.active[service.name] in stopping if service.servers else stopping:
            yield Effect(service.name, Kind.SWITCH_OVER, RECONNECT, "clients reconnect to another Galera node")
    removed = {each.resource for each in actions} - {each.primitive.id for each in design.resources}
    yield from (Effect(id_, Kind.STOP, UNKNOWN, "it isn't in the cluster file") for id_ in sorted(removed) if ends(id_))


def by_service(design: Design, effects: Iterable[Effect]) -> list[Effect]:
    """One effect for each service. Its outages add up, and it also waits for the services on which it depends."""
    found: dict[str, list[Effect]] = {name: [Effect(name)] for name in design.services}
    for each in dict.fromkeys(effects):
        found.setdefault(each.service, []).append(each)
    seconds = {name: sum(each.seconds for each in own) for name, own in found.items()}
    joined = []
    for name, own in found.items():
        longest = max((name, *sorted(required_services(name) & found.keys())), key=seconds.__getitem__)
        reasons = [each.why for each in own if each.why] + ([f"waits for {longest}"] if longest != name else [])
        kind = max((each.kind for each in own), key=list(Kind).index)
        joined.append(Effect(name, kind, seconds[longest], "; ".join(reasons)))
    return joined
