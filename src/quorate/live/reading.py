"""Reads the state of a running cluster: one request to each node, in parallel, combined into one `State`."""

from collections.abc import Iterator, Mapping

from quorate.design.model import Design, ServiceDesign
from quorate.errors import HostError
from quorate.hosts import Hosts, pacemaker
from quorate.hosts.facts import HostState, Request
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.hosts.pacemaker import ClusterStatus, Member
from quorate.live import backups, brokers
from quorate.live.copies import lone_writers
from quorate.live.state import NodeState, Replica, ResourceState, State
from quorate.services import messaging
from quorate.services.blocks.backup_schedule import IMAGES_RESULT, LOGS_RESULT, RESULT, VERIFIED_RESULT
from quorate.services.blocks.links import DEAD, PREFIX
from quorate.services.database import mariadb
from quorate.services.parts import AttributeRule, Primitive

SCORE = "master-"
"""The prefix of the node attributes with promotion scores; the name of the primitive follows (crm_attribute(8),
`--promotion`).
"""
ALL_STOPPED = "All resources are stopped by a cluster option (stop-all-resources)"
CLUSTER_TOOLS = pacemaker.STATUS | Request(cluster=frozenset({"links"}))


def requests(design: Design) -> dict[str, Request]:
    """The facts that are needed for a `State`, by host."""
    of_broker, routed = brokers.requests(design), _routed(design)
    single = {
        name: {unit: service.socket for unit, service in design.single_services.items() if name in service.hosts}
        for name in design.hosts
    }
    return {
        name: CLUSTER_TOOLS
        | of_broker.get(name, Request())
        | Request(
            units=frozenset(
                {*_systemd_units(name, design), *_workers(name, design), *_apis(name, design), *single[name]}
            ),
            listeners=frozenset(single[name].values()),
            galera=routed.servers.get(name, "") if routed else "",
            router=routed.socket if routed else "",
            texts=backups.results(design, name),
        )
        for name in design.hosts
    }


async def active_on(hosts: Hosts, design: Design, service: str) -> str:
    """The node on which a service is active. Raises HostError if there is none."""
    if node := (await read(hosts, design)).active[service]:
        return node
    raise HostError(f"the {service} isn't active on any node", todo="`quorate status` shows the reason.")


async def read(hosts: Hosts, design: Design) -> State:
    """The current state. Nodes that don't answer are marked as unreachable and raise no error."""
    brief = {name: each | Request(brief=True) for name, each in requests(design).items()}
    return interpret(await inspect_hosts(hosts, brief), design)


def interpret(answers: Mapping[str, HostState | HostError], design: Design) -> State:
    """Combines the answers of the nodes. Pure."""
    states = states_of(answers)
    status = pacemaker.best_status(states)
    known = status or pacemaker.ClusterStatus("")
    resources = tuple(
        ResourceState(each.id, each.node, each.role, each.failed or each.blocked, each.disabled)
        for each in known.instances
    )
    texts = {name: answer.texts for name, answer in states.items()}
    active = {name: _started_on(service.active_resource, resources) for name, service in design.services.items()}
    if routed := _routed(design):
        active[routed.name] = _routed_to(routed, states, known)
    return State(
        nodes={name: _node(name, answers.get(name), known) for name in design.hosts},
        quorate=known.has_quorum,
        dc=known.coordinator,
        resources=resources,
        replicas={
            volume.name: {host: _replica(states[host], volume.minor) for host in volume.hosts if host in states}
            for volume in design.volumes
        },
        links={name: _links(states[name]) for name in design.hosts if name in states},
        fencing=_fencing(design, resources) if status else dict.fromkeys(design.hosts, "unknown"),
        failed_actions=tuple(f"{each.operation} on {each.node}: {each.reason}" for each in known.failures),
        active=active,
        bans=tuple(_bans(known, design)),
        alone=lone_writers(known.bans, design),
        withheld=(*_disabled_actions(known), *_maintenance(known)),
        maintenance=(*_standby(known), *_maintenance(known)),
        unheard=_dead_links(known),
        promotable=_promotable(known),
        not_listening=_not_listening(states, active, design),
        brokers={name: answer.members for name, answer in states.items() if answer.members},
        broker_states=brokers.interpret(states, design),
        backups=backups.read(texts, RESULT),
        changes=backups.read(texts, LOGS_RESULT),
        verifications=backups.read(texts, VERIFIED_RESULT),
        image_copies=backups.read(texts, IMAGES_RESULT),
        servers={name: answer.galera for name, answer in states.items() if answer.galera},
        starting={
            name: units for name in design.hosts if name in states and (units := _starting_units(states[name], design))
        },
        units_down={
            name: down for name in design.hosts if name in states and (down := _stopped_units(states[name], design))
        },
    )


def _routed(design: Design) -> ServiceDesign | None:
    """The service for which HAProxy chooses the active node."""
    return next((service for service in design.services.values() if service.servers), None)


def _routed_to(service: ServiceDesign, states: Mapping[str, HostState], status: ClusterStatus) -> str | None:
    """The node to which HAProxy sends the service's clients. The HAProxy with their address is asked first."""
    holders = [each.node for each in status.instances if each.id == service.address_resource and each.node in states]
    return next((chosen for name in (*holders, *states) if (chosen := states[name].routed_to)), None)


def _systemd_units(name: str, design: Design) -> list[str]:
    """The units of a host that systemd should keep running. Corosync and Pacemaker are checked in other ways."""
    return [unit.name for unit in design.hosts[name].units if unit.enabled and unit.name not in pacemaker.DAEMONS]


def _workers(name: str, design: Design) -> set[str]:
    """The units that systemd runs beside others, and those others."""
    return {unit for each in design.hosts[name].units if each.beside for unit in (each.name, each.beside)}


def _apis(name: str, design: Design) -> set[str]:
    """The units of OpenStack services on a host, with those that systemd runs beside the APIs."""
    services = [each for each in design.services.values() if each.name not in (mariadb.NAME, messaging.NAME)]
    return {unit for each in services if name in each.hosts for unit in each.units}


def _stopped_units(state: HostState, design: Design) -> tuple[str, ...]:
    """The units that should run, but neither run nor start."""
    beside = {unit.name: unit.beside for unit in design.hosts[state.host].units if unit.beside}
    active = {name for name, unit in state.units.items() if unit.active == "active"}
    due = (*_systemd_units(state.host, design), *(name for name, other in beside.items() if other in active))
    up = active.union(_starting_units(state, design))
    return tuple(name for name in due if name in state.units and name not in up)


def _starting_units(state: HostState, design: Design) -> tuple[str, ...]:
    apis = sorted(_apis(state.host, design) & state.units.keys())
    return tuple(name for name in apis if state.units[name].active == "activating")


def _not_listening(states: Mapping[str, HostState], active: Mapping[str, str | None], design: Design) -> dict[str, str]:
    """The services with one instance that doesn't listen at its address, with the state of the instance's unit."""
    found = {}
    for unit, service in design.single_services.items():
        state = states.get(active[service.name] or "")
        if state and unit in state.units and state.listeners.get(service.socket) is False:
            found[service.name] = state.units[unit].active
    return found


def links(text: str, names: Mapping[str, str]) -> dict[str, tuple[bool, ...]]:
    """Parses `corosync-cfgtool -n`: by peer, whether each of Corosync's links to it is connected.

    `names` has the nodes' names by Corosync's node id.
    """
    found: dict[str, tuple[bool, ...]] = {}
    peer = ""
    for words in map(str.split, text.splitlines()):
        if words[:1] == ["nodeid:"]:
            node_id = words[1].rstrip(":")
            peer = names.get(node_id, node_id)
            found[peer] = ()
        elif words[:1] == ["LINK:"] and peer:
            found[peer] += ("connected" in words and "disconnected" not in words,)
    return found


def _links(state: HostState) -> dict[str, tuple[bool, ...]]:
    output = state.outputs.get("links")
    return links(output.stdout, state.corosync_nodes) if output and output.status == 0 else {}


def _node(name: str, answer: HostState | HostError | None, status: ClusterStatus) -> NodeState:
    problem = ""
    if isinstance(answer, HostError):
        problem = answer.what
    elif isinstance(answer, HostState):
        problem = pacemaker.missing_reason(answer)
    member = status.members.get(name, Member())
    return NodeState(
        name,
        reachable=isinstance(answer, HostState),
        online=member.online and not member.standby,
        unclean=member.unclean,
        standby=member.standby,
        problem=problem,
        maintenance=status.is_in_maintenance(name),
    )


def _standby(status: ClusterStatus) -> Iterator[str]:
    for name, member in status.members.items():
        if member.standby:
            yield f"{name} is in standby and runs no services; to end that, run: quorate maintain {name} --end"


def _maintenance(status: ClusterStatus) -> Iterator[str]:
    """In maintenance mode, every node is also reported as in maintenance, so it isn't listed again."""
    effect, end = "Pacemaker doesn't start, stop or recover anything", "to end that, run on any node: crm_attribute"
    if status.options.get("maintenance-mode") == "true":
        yield f"The cluster is in maintenance (maintenance-mode): {effect}; {end} --name maintenance-mode --delete"
        return
    for name, member in status.members.items():
        if member.maintenance:
            yield f"{name} is in maintenance: {effect} there; {end} --node {name} --name maintenance --delete"


def _bans(status: ClusterStatus, design: Design) -> Iterator[str]:
    """Constraints against a node that aren't part of the design: from an operator or the fence-peer handler."""
    declared = {constraint.id for constraint in design.constraints}
    declared |= {constraint.rule for constraint in design.constraints if isinstance(constraint, AttributeRule)}
    for ban in status.bans:
        if ban.id not in declared:
            yield f"{ban.resource} can't run on {ban.node}, because of constraint {ban.id}"


def _disabled_actions(status: ClusterStatus) -> Iterator[str]:
    """Disabled actions, except for maintenance, in which every resource is also reported as unmanaged."""
    options = status.options
    # Since Pacemaker 3.0.2 the option has the second name.
    if "false" in (options.get("stonith-enabled"), options.get("fencing-enabled")):
        yield "Fencing is switched off: resources of a lost node start elsewhere although they may still run there"
    if options.get("stop-all-resources") == "true":
        yield ALL_STOPPED
    unmanaged: dict[str, list[str]] = {}
    for each in status.instances:
        if not (each.managed or each.blocked or status.is_in_maintenance(each.node)):
            unmanaged.setdefault(each.id, []).extend([each.node] if each.node else [])
    for id_, nodes in unmanaged.items():
        where = f" on {' and '.join(nodes)}" if nodes else ""
        yield f"{id_} is not managed{where}: Pacemaker wouldn't recover it"


def _dead_links(status: ClusterStatus) -> dict[str, tuple[str, ...]]:
    """By node: the networks on which no other node answers it."""
    found = {
        node: tuple(
            name.removeprefix(PREFIX) for name, value in attributes.items() if name.startswith(PREFIX) and value == DEAD
        )
        for node, attributes in status.attributes.items()
    }
    return {node: networks for node, networks in found.items() if networks}


def _promotable(status: ClusterStatus) -> dict[str, tuple[str, ...]]:
    """By primitive: the nodes with a promotion score."""
    found: dict[str, tuple[str, ...]] = {}
    for node, attributes in status.attributes.items():
        for name in attributes:
            if name.startswith(SCORE):
                primitive = name.removeprefix(SCORE)
                found[primitive] = (*found.get(primitive, ()), node)
    return found


def _replica(state: HostState, minor: int) -> Replica:
    found = state.drbd.get(minor)
    if found is None:
        return Replica("Unknown", "DUnknown", "Unconfigured")
    syncing = found.connection.startswith("Sync") or found.connection.startswith("PausedSync")
    return Replica(found.role, found.disk, found.connection, found.percent if syncing else None, found.generations)


def _fencing(design: Design, resources: tuple[ResourceState, ...]) -> dict[str, str]:
    found = {}
    for target in design.hosts:
        devices = [
            resource.id
            for resource in design.resources
            if isinstance(resource, Primitive)
            and resource.agent.startswith("stonith:")
            and target in resource.parameters.get("pcmk_host_list", "").replace(",", " ").split()
        ]
        nodes = {device: _started_on(device, resources) for device in devices}
        states = (f"{device} on {node}" if node else f"{device} is not started" for device, node in nodes.items())
        found[target] = ", ".join(states) or "no device"
    return found


def _started_on(id_: str, resources: tuple[ResourceState, ...]) -> str | None:
    return next(
        (each.node for each in resources if each.id == id_ and each.role == "Started" and not each.failed), None
    )
