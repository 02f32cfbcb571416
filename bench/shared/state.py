"""What is missing in the state of a cluster of Pacemaker and DRBD, whoever has configured it. Pure."""

from bench.shared.waiting import Stuck

from quorate.hosts.pacemaker import STEADY_ROLES
from quorate.live import State


def absent(state: State) -> list[str]:
    """Nodes that aren't members of the cluster."""
    found = [] if state.dc else ["the cluster has no coordinator"]
    return found + [f"{node.name} is not online" for node in state.nodes.values() if not node.online]


def unsteady(state: State) -> list[str]:
    """Resources that have failed, start or stop."""
    return [
        f"{each.id} is {'failed' if each.failed else each.role} on {each.node or 'no node'}"
        for each in state.resources
        if each.failed or each.role not in STEADY_ROLES
    ]


def unsynchronised(state: State) -> list[str]:
    """Sides of the database's DRBD that aren't connected or lack data. StandAlone doesn't try to connect."""
    found: list[str] = []
    for name, side in state.replicas["database"].items():
        if (side.connection, side.disk) != ("Connected", "UpToDate"):
            percent = "" if side.percent_synced is None else f", {side.percent_synced:.0f} %"
            sentence = f"DRBD on {name} is {side.connection}, {side.disk}{percent}"
            found.append(Stuck(sentence) if side.connection == "StandAlone" else sentence)
    return found
