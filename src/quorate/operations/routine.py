"""Routine work on a running cluster: the standby of a controller, and the switch-over or restart of a service.

Each function checks that the cluster can afford the work, and returns it with its effects. So an operator sees them
first. All raise Refused and HostError.
"""

import copy
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass

from lxml import etree

from quorate import live
from quorate.design.model import Design, ServiceDesign
from quorate.errors import HostError, InputError, Refused
from quorate.hosts import Hosts, pacemaker
from quorate.hosts.idle import wait_until_idle
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.hosts.waiting import Patience, until
from quorate.live import State, effects
from quorate.live.effects import RECONNECT, UNKNOWN, Effect, Kind
from quorate.live.placement import misplaced
from quorate.live.scheduler import predict_change
from quorate.operations import standby, switching
from quorate.progress import Say, without_repeats
from quorate.steps.pacemaker.bans import RESTART_TIMEOUT
from quorate.steps.pacemaker.managed import managed
from quorate.steps.pacemaker.restarts import RestartManaged, restart_at_once

Element = etree._Element


@dataclass(frozen=True)
class Work:
    """Work that hasn't begun."""

    title: str
    effects: list[Effect]
    do: Callable[[Say], Awaitable[None]]


async def maintain(hosts: Hosts, design: Design, node: str) -> Work:
    """Puts a controller in standby. Its volumes switch over first: that is faster while both replicas are connected."""
    state = await live.read(hosts, design)
    if not state.nodes[node].standby:
        _require(f"the cluster can't spare {node}", design, state, node)

    def in_standby(cib: Element) -> None:
        for each in cib.iterfind("configuration/nodes/node"):
            if each.get("uname") == node:
                attributes = etree.SubElement(each, "instance_attributes", id="planned", score="INFINITY")
                etree.SubElement(attributes, "nvpair", id="planned-standby", name="standby", value="on")

    found = await _predict(hosts, design, state, in_standby)
    stopping = [each.service for each in found if each.seconds == UNKNOWN and each.service in design.services]
    if stopping:
        todo = "Give the service another node in `on`, or remove the constraint that `quorate status` shows."
        raise Refused(f"the cluster can't spare {node}: no other node would run {' and '.join(stopping)}", todo=todo)

    async def do(say: Say) -> None:
        for name, service in design.services.items():
            if service.volume and state.active[name] == node and not state.nodes[node].standby:
                to = next(each for each in _places(design, service) if each != node)
                await switching.switch_over(hosts, design, name, to)
                say(f"{name} is active on {to}")
        await standby.begin(hosts, node, through=state.dc)

    return Work(f"Put {node} in standby", found, do)


async def end_maintenance(hosts: Hosts, design: Design, node: str) -> Work:
    """Ends the standby of a controller. No service moves back."""

    async def has_joined() -> bool:
        found = (await live.read(hosts, design)).nodes[node]
        return found.reachable and (found.online or found.standby)

    async def do(say: Say) -> None:
        if not await has_joined():
            say(f"waiting until {node} joins the cluster")
            if not await until(has_joined, RESTART_TIMEOUT, every=2):
                todo = "Start the node, or Pacemaker on it. Then run this command again."
                raise HostError("it hasn't joined the cluster", where=node, means="It stays in standby.", todo=todo)
        if not await standby.end(hosts, node, design.hosts):
            raise HostError("Pacemaker answers on no node", todo="`quorate status` shows the reason.")
        await wait_until_idle(await hosts.host(node), RESTART_TIMEOUT)

    return Work(f"End the standby of {node}", [], do)


async def move(hosts: Hosts, design: Design, service: ServiceDesign, to: str | None) -> Work:
    """Makes another node the active one. Raises InputError if the service can't run there."""
    if service.servers:
        return await _move_writer(hosts, design, service, to)
    resource, role = switching.resource_to_move(design, service.name)
    if all(each.id != resource for each in design.resources):
        raise InputError(f"{service.name} is active on all its nodes", todo="`quorate maintain NODE` frees a node.")
    places = _places(design, service)
    if to and to not in places:
        raise InputError(f"{service.name} can't run on {to}", where="--to", todo=f"Choose {' or '.join(places)}.")
    state = await live.read(hosts, design)
    active = state.active[service.name] or ""
    target = to or next((each for each in places if each != active), active)
    if target != active:
        _require(f"{service.name} can't leave {active or 'its node'}", design, state, active)

    def preferred(cib: Element) -> None:
        wanted = {"id": f"cli-prefer-{resource}", "rsc": resource, "node": target, "score": "INFINITY"}
        for constraints in cib.iterfind("configuration/constraints"):
            constraints[:] = [each for each in constraints if each.get("id") != wanted["id"]]  # of a killed command
            etree.SubElement(constraints, "rsc_location", wanted, role="Promoted" if role else "Started")

    found = await _predict(hosts, design, state, preferred)
    if target != active and not found:
        raise Refused(f"Pacemaker wouldn't move {service.name} to {target}", todo="`quorate status` shows the reason.")
    return Work(
        f"Move {service.name} to {target}", found, lambda _: switching.switch_over(hosts, design, service.name, target)
    )


async def _move_writer(hosts: Hosts, design: Design, service: ServiceDesign, to: str | None) -> Work:
    """HAProxy keeps its Galera server until that stops."""
    if to:
        raise InputError("with Galera, HAProxy chooses the next node", where="--to", todo="Leave the option out.")
    (step,) = await _restarts(hosts, design, service)
    active = await live.active_on(hosts, design, service.name)
    _require(f"{service.name} can't leave {active}", design, await live.read(hosts, design), active)
    effect = Effect(service.name, Kind.SWITCH_OVER, RECONNECT, f"MariaDB on {active} restarts")
    return Work(f"Move {service.name} away from {active}", [effect], lambda say: step.restart(hosts, [active], say))


async def restart(hosts: Hosts, design: Design, service: ServiceDesign) -> Work:
    """Restarts the programs of a service: one node at a time, if it has several instances."""
    steps = await _restarts(hosts, design, service)
    state = await live.read(hosts, design)
    _require(f"{service.name} can't restart safely", design, state)
    found: list[Effect] = []
    for each in (step.managed for step in steps):
        found += effects.of_restart(design, each.primitive, is_rolling=each.is_cloned and not each.filesystem)

    async def do(say: Say) -> None:
        for step in steps:
            names = sorted(state.started(step.managed.primitive), key=lambda name: name == state.active[service.name])
            if step.managed.is_cloned:  # the active node is the last, so its clients move once
                await step.restart(hosts, names, say)
            else:
                await restart_at_once(await hosts.host(names[0]), step.managed.resource)

    return Work(f"Restart {service.name}", found, do)


async def _restarts(hosts: Hosts, design: Design, service: ServiceDesign) -> list[RestartManaged]:
    """The steps for a service. An instance that an interrupted restart has stopped is started first."""
    steps = [RestartManaged(each) for each in managed(design) if each.resource in service.resources]
    view = states_of(await inspect_hosts(hosts, dict.fromkeys(design.hosts, pacemaker.STATUS_AND_CIB)))
    for step in steps:
        if await step.clear_bans(hosts, view):
            await wait_for_services(hosts, design, lambda _: None)
    return steps


def weaknesses(design: Design, state: State, spared: str = "") -> Iterator[str]:
    """Why the other nodes can't do the work of one, each a sentence. Faults of that node don't count: they are often
    the reason for its maintenance.
    """
    yield from (f"{sentence}." for sentence in state.withheld)
    for node in (each for each in state.nodes.values() if each.name != spared):
        if not (node.online and node.reachable):
            yield f"{node.name} is {'in standby' if node.standby else 'not online'}."
        yield from (f"{node.name} has lost its link to {network}." for network in state.unheard.get(node.name, ()))
    yield from _incomplete(design, state, spared)


def _incomplete(design: Design, state: State, spared: str) -> Iterator[str]:
    if not state.quorate:
        yield "The cluster has no quorum."
        return
    absent = {spared, *(name for name, node in state.nodes.items() if not (node.online and node.reachable))}
    galera = next((service.servers for service in design.services.values() if service.servers), {})
    for name in (each for each in design.hosts if each not in absent):
        server, broker = state.servers.get(name), state.broker_states.get(name)
        if name in galera and not (server and server.healthy):
            yield f"MariaDB on {name} lacks the current data."
        if broker and not broker.listens:
            yield f"The broker on {name} accepts no clients."
        for volume, sides in state.replicas.items():
            if name in sides and sides[name].disk != "UpToDate":
                yield f"The replica of {volume} on {name} is {sides[name].disk}."
        for unit in (*state.units_down.get(name, ()), *state.starting.get(name, ())):
            yield f"{unit} doesn't run on {name}."
    yield from (f"{name} accepts no clients." for name in state.not_listening if state.active[name] != spared)
    yield from misplaced(design, state, absent).values()


async def wait_for_services(hosts: Hosts, design: Design, say: Say) -> None:
    """Waits until the online nodes run all their services with all data. Unrelated faults, such as that of a BMC, don't
    count.
    """
    say = without_repeats(say)
    async for patience in Patience(RESTART_TIMEOUT, 1):
        state = await live.read(hosts, design)
        if not (missing := tuple(_incomplete(design, state, ""))):
            return
        patience.saw((missing, str(state.replicas)))
        say(missing[0])
    raise HostError(f"no progress for {RESTART_TIMEOUT:g} s: {missing[0]}", todo="`quorate status` has more.")


def _require(what: str, design: Design, state: State, spared: str = "") -> None:
    if reasons := "".join(f"\n  - {each}" for each in weaknesses(design, state, spared)):
        raise Refused(f"{what}:{reasons}", means="Nothing was changed.", todo="`quorate status` shows what to do.")


def _places(design: Design, service: ServiceDesign) -> tuple[str, ...]:
    return next((volume.hosts for volume in design.volumes if volume.name == service.volume), tuple(design.hosts))


async def _predict(hosts: Hosts, design: Design, state: State, change: Callable[[Element], None]) -> list[Effect]:
    host = await hosts.host(state.dc or next(iter(design.hosts)))
    old = etree.fromstring((await host.run("cibadmin", "--query")).stdout.encode(), pacemaker.PARSER)
    change(new := copy.deepcopy(old))
    return list(effects.of_actions(design, state, await predict_change(host, old, new)))
