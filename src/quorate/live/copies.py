"""Replicated volumes that wait for an operator, because no program may choose between their copies.

lost node     The node that wrote last is off. The remaining copy lacks its latest writes, so it isn't promoted.
split brain   Both sides have written without each other. DRBD has disconnected them and discards nothing.

`quorate recover` shows what either decision would lose, and carries it out (`operations/recovery.py`).
"""

from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime

from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts.generations import Generations, Relation
from quorate.hosts.pacemaker import Ban
from quorate.live.state import LoneWriter, Replica, State
from quorate.node.agents.fence_peer import alone_since, fence_id
from quorate.services.blocks.replicated_filesystem import backing_disk_id, clone_id
from quorate.services.parts import ServiceDesign, Volume

APART = ("StandAlone", "WFConnection")
"""DRBD's states without a connection. It stays in the first one until it is told to connect."""


def lone_writers(bans: Iterable[Ban], design: Design) -> dict[str, LoneWriter]:
    """By volume: the only node that may be promoted, according to the fence-peer handler's constraint."""
    bans, found = tuple(bans), {}
    for volume in design.volumes:
        rules = {ban.node: ban.id for ban in bans if ban.id.startswith(f"{fence_id(volume.name)}-")}
        allowed = [host for host in volume.hosts if host not in rules]
        if rules and len(allowed) == 1:
            found[volume.name] = LoneWriter(allowed[0], alone_since(next(iter(rules.values()))))
    return found


def undecided(design: Design, state: State) -> dict[str, str]:
    """By volume: the decision that it waits for, as a sentence with the command."""
    found = {}
    for volume, service in _services(design):
        if why := _split(volume, state) or _lost(volume, state):
            found[volume.name] = why.format(command=f"quorate recover {service.name} --from")
    return found


def split(design: Design, state: State) -> dict[str, str]:
    """The same for split brains only. Waiting doesn't end them."""
    torn = {volume.name for volume in design.volumes if _split(volume, state)}
    return {name: why for name, why in undecided(design, state).items() if name in torn}


def without_symptoms(design: Design, state: State, sentences: Iterable[str]) -> list[str]:
    """Unmet conditions, with one sentence for each undecided volume in place of its symptoms.

    Such a sentence begins with the name of the volume or of a resource. In a split brain the service runs, so other
    resources have faults of their own.
    """
    found, split_ = undecided(design, state), split(design, state)
    symptoms = []
    for volume, service in _services(design):
        if volume.name in found:
            depends = () if volume.name in split_ else (*service.resources, backing_disk_id(volume.name))
            affected = [each for each in design.resources if each.id in (clone_id(volume.name), *depends)]
            names = {id_ for each in affected for id_ in (each.id, each.primitive.id)}
            symptoms += [*(f"{volume.name} {verb} " for verb in ("on", "is", "isn't")), *(f"{name} " for name in names)]
            symptoms += [f"A failed action: {name}_" for name in names]
    return [*found.values(), *(each for each in sentences if not each.startswith(tuple(symptoms)))]


def unfenced(node: str) -> str:
    """The sentence about a node that was lost and may still run."""
    what = f"{node} is unclean and must be fenced: it may still run, so its services don't start elsewhere yet."
    return f"{what} {_confirmation(node)}"


def may_still_run(node: str, where: str) -> Refused:
    """The refusal to continue without such a node."""
    return Refused(
        f"{node} may still run: the cluster hasn't fenced it",
        where=where,
        means="Two nodes could serve clients from separate copies.",
        todo=_confirmation(node),
    )


def _confirmation(node: str) -> str:
    return (
        f"If its BMC has failed too, make sure that {node} has no power. Then run on any other node: "
        f"stonith_admin --confirm {node}"
    )


def nothing_to_decide(why: str, where: str) -> Refused:
    """The refusal of a choice that isn't needed."""
    return Refused(f"there is nothing to decide: {why}", where=where, todo="`quorate status` shows what is missing.")


class SplitBrain(HostError):
    """A split brain keeps the cluster from being ready."""

    def __init__(self, design: Design, found: Mapping[str, str]) -> None:
        super().__init__(" ".join(found.values()), where=design.cluster, todo="Choose the copy to keep.")


def moment(since: float | None) -> str:
    """A time for a message."""
    return datetime.fromtimestamp(since, UTC).strftime("%Y-%m-%d %H:%M:%S UTC") if since else "an unknown time"


def _split(volume: Volume, state: State) -> str:
    sides = _active(volume, state)
    connections = [side.connection for side in sides.values()]
    if len(sides) < 2 or "StandAlone" not in connections or not {*connections} <= {*APART} or _is_related(sides):
        return ""
    writer = state.alone.get(volume.name)
    keep = next((host for host, side in sides.items() if side.role == "Primary"), writer.node if writer else "NODE")
    since = f" since {moment(writer.since)}" if writer and writer.since else ""
    return (
        f"Split brain of {volume.name}: {' and '.join(volume.hosts)} have separate copies{since}, and each may have "
        f"data that the other lacks. `{{command}} {keep}` keeps that of {keep}. It shows first what is lost, and asks."
    )


def _is_related(sides: Mapping[str, Replica]) -> bool:
    """One copy certainly has all data of the other, as after `drbdadm disconnect`. DRBD can update the older one."""
    try:
        one, other = (Generations.parse(side.generations) for side in sides.values())
    except (TypeError, ValueError):
        return False  # unknown
    return one.compare(other) not in (Relation.SPLIT, Relation.UNRELATED)


def _lost(volume: Volume, state: State) -> str:
    sides = _active(volume, state)
    if refused := [host for host in volume.hosts if _was_refused(volume, host, state)]:
        # Each failed promotion restarts DRBD, and several stop it for minutes.
        sides = {refused[0]: Replica("Secondary", "Consistent", "WFConnection")} | sides
    absent = [host for host in volume.hosts if not state.nodes[host].online and not state.nodes[host].standby]
    if len(sides) != 1 or len(absent) != 1 or absent[0] in sides or state.nodes[absent[0]].unclean:
        return ""  # Pacemaker first fences an unclean node
    ((host, side),) = sides.items()
    writer, other = state.alone.get(volume.name), absent[0]
    is_behind = writer is not None and writer.node == other
    if side.role == "Primary" or side.connection not in APART or (side.disk == "UpToDate" and not is_behind):
        return ""
    start = f"{volume.name} waits for {other}, which is off"
    if side.disk not in ("UpToDate", "Consistent", "Outdated"):
        return f"{start} and has the only complete copy: that of {host} is {side.disk}. Start {other}, or use a backup."
    if writer and is_behind:
        why = f"and has written alone since {moment(writer.since)}. The copy of {host} has all data up to then."
    else:
        why = f"and was active last. The copy of {host} is probably complete: no record says that {other} wrote alone."
    return f"{start} {why} Start {other}. If that is impossible, `{{command}} {host}` shows what is lost and continues."


def _was_refused(volume: Volume, host: str, state: State) -> bool:
    """A promotion has failed, and not because of a constraint."""
    return any(
        each.startswith(f"{volume.name}-drbd_promote") and f" on {host}:" in each for each in state.failed_actions
    )


def _active(volume: Volume, state: State) -> dict[str, Replica]:
    sides = state.replicas.get(volume.name, {})
    return {host: side for host, side in sides.items() if side.connection != "Unconfigured"}


def _services(design: Design) -> Iterator[tuple[Volume, ServiceDesign]]:
    """The volumes, each with the service that stores its data there."""
    volumes = {volume.name: volume for volume in design.volumes}
    return ((volumes[each.volume], each) for each in design.services.values() if each.volume)
