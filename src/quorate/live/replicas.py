"""Which replicated volumes lack redundancy, with one sentence for each cause.

A volume whose peer is down has lost its connection, and the fence-peer handler has banned the peer. Both follow from
the peer, so only that is reported.
"""

from collections.abc import Collection, Iterator

from quorate.design.model import Design
from quorate.live.state import Replica, State
from quorate.node.agents.fence_peer import fence_id
from quorate.services.parts import Clone

APART = ("StandAlone", "WFConnection", "WFReportParams", "Connecting", "Disconnecting")
"""States of a connection that isn't established. Every other state, such as SyncSource, includes a connection."""


def wrong(state: State, absent: Collection[str], explained: Collection[str] = ()) -> Iterator[str]:
    """The replicas that are down, outdated or disconnected, except on `absent` hosts.

    The clone of an `explained` volume doesn't run as designed, which is already reported.
    """
    for volume, sides in state.replicas.items():
        there = {host: side for host, side in sides.items() if host not in absent}
        faults = {host: fault for host, side in there.items() if (fault := _fault(volume, host, side))}
        if volume in explained:
            faults = {host: fault for host, fault in faults.items() if there[host].connection != "Unconfigured"}
        yield from faults.values()
        apart = [f"{host} ({side.connection})" for host, side in there.items() if side.connection in APART]
        if apart and not faults and volume not in explained and len(there) == len(sides) > 1:
            todo = " `quorate apply` connects both sides." if any("StandAlone" in each for each in apart) else ""
            yield f"{volume} is not connected to its peer on {' and '.join(apart)}.{todo}"


def volumes_of(design: Design, primitives: Collection[str]) -> set[str]:
    """The volumes of these resources."""
    return {volume for volume, clone in _clones(design).items() if clone.primitive.id in primitives}


def not_promotable(design: Design, state: State) -> Iterator[str]:
    """Replicas that Pacemaker never promotes, because they have no promotion score. One with old data has none."""
    for volume, clone in _clones(design).items():
        for each in state.resources:
            side = state.replicas.get(volume, {}).get(each.node)
            runs = each.id == clone.primitive.id and each.role in ("Promoted", "Unpromoted") and not each.failed
            if runs and each.node not in state.promotable.get(each.id, ()) and (not side or side.disk == "UpToDate"):
                yield f"{clone.id} can't be promoted on {each.node}: it has no promotion score there."


def unexplained_bans(design: Design, state: State, absent: Collection[str]) -> Iterator[str]:
    """Bans, without those of the fence-peer handler that are as they should be: one side is primary, and the banned
    one is absent, or its replica has a fault.
    """
    expected = []
    for volume, clone in _clones(design).items():
        if any(each.id == clone.primitive.id and each.role == "Promoted" for each in state.resources):
            sides = state.replicas.get(volume, {})
            whole = {host for host, side in sides.items() if side.disk == "UpToDate" and side.connection not in APART}
            reason = f"because of constraint {fence_id(volume)}"
            expected += [
                f"{clone.id} can't run on {host}, {reason}"
                for host in design.hosts
                if host in absent or host not in whole
            ]
    yield from (ban for ban in state.bans if not ban.startswith(tuple(expected)))


def _clones(design: Design) -> dict[str, Clone]:
    """The promotable clone of each volume."""
    clones = (each for each in design.resources if isinstance(each, Clone))
    return {name: each for each in clones if (name := each.primitive.parameters.get("drbd_resource"))}


def _fault(volume: str, host: str, side: Replica) -> str:
    if side.connection == "Unconfigured":
        return f"{volume} isn't active on {host}."
    if side.disk == "UpToDate":
        return ""
    done = "" if side.percent_synced is None else f", {side.percent_synced:.0f} % synchronised"
    return f"{volume} on {host} is {side.disk} ({side.connection}{done})."
