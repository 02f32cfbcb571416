"""The brokers of a RabbitMQ cluster: which of them have data, and why they don't serve clients as one cluster. Pure."""

import posixpath
from collections.abc import Iterator, Mapping

from quorate.design.model import Design
from quorate.hosts.facts import HostState, Request
from quorate.live.state import Broker, State
from quorate.services import messaging
from quorate.services.messaging import rabbitmq


def requests(design: Design) -> dict[str, Request]:
    """The facts about each broker, by host. A single broker on a volume needs none."""
    peers = messaging.peers(design.services)
    return {
        host: Request(broker=peers[host], listeners=frozenset({socket}), folders=frozenset({rabbitmq.DATA}))
        for host, socket in _sockets(design).items()
    }


def interpret(states: Mapping[str, HostState], design: Design) -> dict[str, Broker]:
    """The brokers of the hosts that have answered."""
    found = {}
    for host, socket in _sockets(design).items():
        if (state := states.get(host)) and socket in state.listeners:
            paths = {posixpath.join(rabbitmq.DATA, name) for name in state.folders.get(rabbitmq.DATA, ())}
            has_data = rabbitmq.folder(host) in paths and rabbitmq.FIRST_START not in paths
            found[host] = Broker(state.listeners[socket], has_data, rabbitmq.BEGINS in paths, state.leaderless)
    return found


def _sockets(design: Design) -> dict[str, str]:
    """By host: the address and port for clients."""
    peers = messaging.peers(design.services)
    return {host: f"{peer.partition(':')[0]}:{design.services[messaging.NAME].port}" for host, peer in peers.items()}


def lack_a_majority(design: Design, state: State) -> bool:
    """Whether no broker runs, and too few have data to ever continue. A host without an answer may have data."""
    brokers = state.broker_states.values()
    empty = sum(not each.has_data for each in brokers)
    return 0 < len(_sockets(design)) <= 2 * empty and not any(each.listens for each in brokers)


def wrong(design: Design, state: State) -> Iterator[str]:
    """The unmet conditions, each a sentence."""
    started, brokers = state.started(messaging.BROKER), state.broker_states
    if lack_a_majority(design, state) and not any(each.begins for each in brokers.values()):
        empty = " and ".join(host for host, each in brokers.items() if not each.has_data)
        yield (
            f"RabbitMQ has no data on {empty}, so its brokers can't form a majority. "
            f"If that data is lost for good: `quorate recover {messaging.NAME}`."
        )
    else:
        for host in (host for host in started if host in brokers and not brokers[host].listens):
            yield f"RabbitMQ on {host} accepts no clients. `journalctl -u {rabbitmq.UNIT}` there shows why."
    for host in (host for host, each in brokers.items() if each.leaderless):
        yield (
            f"RabbitMQ on {host} can't elect a leader for {brokers[host].leaderless} of its queues, so their clients "
            "wait. The other brokers vote too slowly. Reduce the load on their processors and disks."
        )
    yield from _split({members for host, members in state.brokers.items() if host in started})


def _split(memberships: set[tuple[str, ...]]) -> Iterator[str]:
    """Separate clusters of brokers. Clients of one can't get messages from the queues of another."""
    clusters = sorted(memberships, key=len)
    if len(clusters) > 1:
        smallest, largest = clusters[0][0], clusters[-1][0]
        join = f"`rabbitmqctl stop_app`, `rabbitmqctl join_cluster rabbit@{largest}`, `rabbitmqctl start_app`"
        members = " | ".join(map(", ".join, clusters))
        yield (
            f"RabbitMQ is split into {len(clusters)} clusters with separate queues: {members}. "
            f"If the messages on {smallest} aren't needed, run there: {join}."
        )
