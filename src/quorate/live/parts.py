"""The conditions of a cloud's parts (`quorate.node.health`), from the answers of the controllers. Pure."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from quorate.cluster.model import Cluster
from quorate.design import health, monitoring
from quorate.design.model import Design
from quorate.hosts.facts import HostState, SqlState
from quorate.live.state import State
from quorate.node.health import conditions, members
from quorate.node.health.conditions import DOWN, UNKNOWN, Condition
from quorate.services import messaging

NO_MONITOR = (
    "No controller has a recent result of its health monitor, so stores, tunnels and uplinks are unknown. "
    f"`journalctl -u {health.UNIT}` there shows why."
)


def of_monitors(design: Design, view: Mapping[str, HostState]) -> list[Condition]:
    """Those of the controller that knows most. One without its links knows only itself."""
    if not health.is_monitored(design):
        return []
    reports = (each.reports[conditions.FILE] for each in view.values() if conditions.FILE in each.reports)
    recent = [[Condition(**each) for each in content] for age, content in reports if abs(age) <= conditions.OLD]
    without = [Condition("monitor", "", "", UNKNOWN, NO_MONITOR if view else "")]
    return min(recent, key=lambda own: sum(each.state == UNKNOWN for each in own), default=without)


def of_services(cluster: Cluster, design: Design, state: State, sql: SqlState | None) -> Iterator[Condition]:
    """Those of the services, of the brokers and of Cinder. `readiness` has the sentences for the first two."""
    is_known = any(node.reachable for node in state.nodes.values())
    peers = messaging.peers(design.services)
    listening = [host for host, each in state.broker_states.items() if each.listens]
    for name in design.services:
        works = state.quorate and state.active.get(name) and name not in state.not_listening
        if name == messaging.NAME and peers:
            works = 2 * len(listening) > len(peers)
        yield Condition("service", name, "", *(() if works else (DOWN if is_known else UNKNOWN,)))
    for host in peers:
        leaderless = state.broker_states[host].leaderless if host in state.broker_states else 0
        yield members.broker(host, host in listening, state.brokers.get(host, ()), len(peers), leaderless)
    yield from members.cinder(monitoring.cinder_programs(cluster), sql.cinder if sql else None)


def explained(part: Condition, state: State, in_nova: Mapping[str, str], *, is_ready: bool) -> Condition:
    """The condition without its text, if another line has the cause. A host that is known to be down isn't unknown."""
    node = state.nodes.get(part.host)
    is_down = not (node.reachable or node.online) if node else in_nova.get(part.host) == DOWN
    if part.kind == "monitor" and part.is_fault and is_down:
        return replace(part, state=conditions.DEGRADED, text="")
    return replace(part, text="") if part.kind == "api" and not is_ready else part
