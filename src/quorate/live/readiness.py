"""Whether the cluster is ready: the conditions that aren't met.

A cluster is ready if it survives any single failure. That needs:

- all nodes online, quorum, and all of Corosync's links
- a working fence device for every node
- every resource in its place, and no failed action
- both sides of every volume UpToDate and connected
- every unit that systemd should keep running
- a socket at the address and port of each service that runs on one node
- no OpenStack service that is still starting
- all data on each server of a Galera cluster, and the vote of its arbitrator
- one cluster of brokers, each of which accepts clients
- no ban that isn't part of the design, and nothing disabled, such as fencing

One cause gives one sentence. Without power, a node also lacks its links, its instances of each service and its side of
a volume; these are left out. Something is left out only if its cause is reported, so the list is never empty by that.
"""

import itertools
from collections.abc import Iterator, Sequence

from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.waiting import Patience
from quorate.live import brokers, copies, replicas
from quorate.live.placement import kept_stopped, misplaced, torn
from quorate.live.reading import ALL_STOPPED, read
from quorate.live.state import NodeState, State
from quorate.node.galera.start import DIVERGED
from quorate.progress import Say, without_repeats
from quorate.services.database import galera, galera_members

CHOICES = "`quorate recover database` shows what each choice loses."
TIMEOUT = 180.0
INTERVAL = 2.0


def unmet(design: Design, state: State) -> list[str]:
    """The conditions that aren't met, each a sentence. Empty: the cluster is ready."""
    return [*faults(design, state), *planned(design, state)]


def planned(design: Design, state: State) -> list[str]:
    """Planned work, and the services that it stops, because they can run on no other node. Only an operator ends it."""
    return [*_kept_stopped(design, state).values(), *state.maintenance]


def faults(design: Design, state: State) -> list[str]:
    """The same without planned work: nodes in standby or maintenance, and what follows from that."""
    found = [*_nodes(state), *_links(state), *_dead_links(state), *_units(design, state)]
    if state.dc is None:  # without a coordinator, the rest is unknown
        return copies.without_symptoms(design, state, [*found, *replicas.wrong(state, absent=())])
    absent = {node.name for node in state.nodes.values() if node.maintenance or not node.online}
    # Without quorum, or with this option, Pacemaker stops everything.
    runs = state.quorate and ALL_STOPPED not in state.withheld
    placement = misplaced(design, state, absent) if runs else {}
    kept = _kept_stopped(design, state)
    shown = [each for each in state.failed_actions if not any(each in line for line in placement.values())]
    withheld = [each for each in state.withheld if each not in state.maintenance]
    found += [
        *replicas.wrong(state, absent, replicas.volumes_of(design, placement)),
        *_fencing(design, state),
        *(line for name, line in placement.items() if name not in kept),
        *torn(design, state),
        *replicas.not_promotable(design, state),
        *_sockets(design, state),
        *(f"{unit} is still starting on {host}." for host, units in state.starting.items() for unit in units),
        *_servers(design, state),
        *_arbitrator(design, state),
        *brokers.wrong(design, state),
        *(f"A failed action: {action}." for action in shown),
        *(f"{sentence}." for sentence in (*replicas.unexplained_bans(design, state, absent), *withheld)),
    ]
    return copies.without_symptoms(design, state, found)


def _kept_stopped(design: Design, state: State) -> dict[str, str]:
    resting = [node.name for node in state.nodes.values() if node.standby or node.maintenance]
    return kept_stopped(design, state, resting) if resting and state.quorate else {}


def summary(missing: Sequence[str]) -> str:
    """The first unmet condition, and the number of others."""
    return missing[0] + (f" (and {len(missing) - 1} more)" if len(missing) > 1 else "")


def _nodes(state: State) -> Iterator[str]:
    if state.dc is None:
        yield "The cluster has no coordinator (DC)."
    elif not state.quorate:
        yield "The cluster has no quorum."
    for node in state.nodes.values():
        if node.unclean:
            yield copies.unfenced(node.name)
        elif not node.reachable:
            yield f"{node.name}: {node.problem}.{'' if node.online else ' If it is off, switch it on.'}"
        elif not node.online and not node.standby:
            problem = node.problem or ("Corosync has no working link to it" if _is_cut_off(node, state) else "")
            yield f"{node.name} is not online{f': {problem}' if problem else ''}."


def _is_cut_off(node: NodeState, state: State) -> bool:
    seen = [peers[node.name] for peers in state.links.values() if node.name in peers]
    return bool(seen) and not any(itertools.chain(*seen))


def _links(state: State) -> Iterator[str]:
    """Links between members of the cluster. Other nodes have a sentence of their own.

    A link that one node has lost to all others is one fault, not one for each of them.
    """
    members = [name for name, node in state.nodes.items() if node.online or node.standby or state.dc is None]
    down: dict[int, list[tuple[str, str]]] = {}
    for one, other in itertools.combinations([name for name in members if state.links.get(name)], 2):
        sides = [state.links[one].get(other, ()), state.links[other].get(one, ())]
        count = max(map(len, sides))
        if count == 0:
            yield f"Corosync has no link between {one} and {other}."
        for number in range(count):
            if not all(number < len(side) and side[number] for side in sides):
                down.setdefault(number, []).append((one, other))
    for number, pairs in sorted(down.items()):
        common = set.intersection(*map(set, pairs))
        if len(pairs) > 1 and common:
            yield f"Corosync's link {number} of {common.pop()} is down to all other nodes."
        else:
            yield from (f"Corosync's link {number} between {one} and {other} is down." for one, other in pairs)


def _dead_links(state: State) -> Iterator[str]:
    for node, networks in state.unheard.items():
        for network in networks:
            yield f"{node} has lost its link to {network}: no other node answers there."


def _units(design: Design, state: State) -> Iterator[str]:
    for host, units in state.units_down.items():
        workers = {unit.name for unit in design.hosts[host].units if unit.beside}
        for unit in units:
            if unit in workers:
                yield f"{unit} doesn't run on {host}; systemd starts it again. `journalctl -u {unit}` there shows why."
            else:
                yield f"{unit} doesn't run on {host}; `quorate apply` starts it."


def _sockets(design: Design, state: State) -> Iterator[str]:
    """Services with one instance that doesn't listen at its address. During a long start that is normal."""
    for name, unit_state in state.not_listening.items():
        service = design.services[name]
        what = f"{name} doesn't listen at {service.socket} on {state.active[name]}"
        if unit_state == "active":
            yield f"{what}, so clients can't connect. `quorate apply` restarts it with its current address and port."
        else:
            yield (
                f"{what} yet: its unit is {unit_state}. Clients can connect when it has started. "
                f"`journalctl -u {service.units[0]}` on this node shows the progress."
            )


def _servers(design: Design, state: State) -> Iterator[str]:
    """Galera servers that are started for Pacemaker, and aren't known to execute statements."""
    service = design.services.get("database")
    for host in state.started(service.active_resource) if service and service.servers else ():
        server = state.servers.get(host)
        if not state.nodes[host].reachable or (server and server.healthy):
            continue
        if server is None:
            yield (
                f"MariaDB on {host} has an unknown state, so HAProxy sends it no clients. "
                f"If that lasts, `journalctl -u {galera.STATE_UNIT}` there shows why."
            )
        elif server.unknown:
            names = " and ".join(server.unknown)
            yield f"MariaDB on {host} waits for {names}, where newer data may be. If that is lost for good: {CHOICES}"
        elif server.waits == DIVERGED:
            yield f"MariaDB on {host} waits: {server.waits}. Choose one: {CHOICES}"
        elif server.waits:
            yield f"MariaDB on {host} waits: {server.waits}."
        elif server.state == "Initialized":
            yield f"MariaDB on {host} has lost the majority of the Galera nodes, and waits for the others."
        else:
            yield f"MariaDB on {host} is getting its data from another node{server.state and f' ({server.state})'}."


def _arbitrator(design: Design, state: State) -> Iterator[str]:
    """An arbitrator that should be a member. A lost node and a stopped unit have sentences of their own."""
    host = design.services["database"].arbitrator if state.servers else ""
    if not host or state.has_arbitrator() is not False:
        return
    if state.nodes[host].reachable and galera_members.UNIT not in state.units_down.get(host, ()):
        yield (
            f"The database's arbitrator on {host} isn't connected, so the loss of one Galera node stops the other. "
            f"`journalctl -u {galera_members.UNIT}` there shows why."
        )


def _fencing(design: Design, state: State) -> Iterator[str]:
    """Nodes with a fence device that doesn't work. The BMC of a node without power may have none either."""
    for node in design.hosts:
        found = state.nodes[node]
        if not state.has_all_fence_devices(node) and (found.reachable or found.online or found.unclean):
            devices = state.fencing.get(node, "no device")
            what = "lacks a fencing level" if " on " in devices else "can't be fenced"
            yield f"{node} {what}: {devices}."


async def wait_until_ready(
    hosts: Hosts,
    design: Design,
    say: Say,
    *,
    timeout: float = TIMEOUT,
    interval: float = INTERVAL,
    despite_maintenance: bool = False,
) -> State:
    """Reads the state every `interval` seconds until the cluster is ready. Reports each change of the first unmet
    condition.

    It doesn't wait for the end of planned work, such as a node in standby, because an operator decides on that. With
    `despite_maintenance` it returns the state if nothing else is missing.

    Raises:
        HostError: `timeout` seconds without progress, or planned work. The message has all unmet conditions.
    """
    say, split = without_repeats(say), {}
    async for patience in Patience(timeout, interval):
        state = await read(hosts, design)
        split, before = copies.split(design, state), split
        if split and split == before:  # not only for the moment in which DRBD connects
            raise copies.SplitBrain(design, split)
        if not (missing := faults(design, state)):
            break
        patience.saw(tuple(missing))
        say(summary(missing))
    else:
        raise HostError(
            f"not ready, and no progress for {timeout:g} s:\n" + _listed(missing),
            where=design.cluster,
            todo="`quorate status` shows the current state, and `journalctl -u pacemaker` on the nodes the reasons.",
        )
    if (work := planned(design, state)) and not despite_maintenance:
        raise HostError("not ready, because of planned work:\n" + _listed(work), where=design.cluster)
    return state


def _listed(sentences: Sequence[str]) -> str:
    return "\n".join(f"  - {sentence}" for sentence in sentences)
