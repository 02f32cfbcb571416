"""Makes one copy of a replicated volume the current one, although the other copy has data that it lacks.

Only an operator can decide that: after the loss of the node that wrote last, or in a split brain. `examine` changes
nothing. It refuses unless the decision is needed, the chosen copy is complete, and the other node is off or answers.
`keep` carries the decision out. An interrupted run can be repeated, because each step depends on the current state.

In a split brain:

1. The fence-peer handler's constraint passes to the chosen node, so the other copy can't be promoted. A service that is
   active on the other node moves. The constraint stays until both copies are in sync (`node/agents/fence_peer.py`).
2. The other side discards its changes, and DRBD copies the chosen side's blocks.

A forced promotion starts two generations at once. On a volume that never had a resync, DRBD then knows no common past
of both copies, and refuses to connect them. In that case the other side gets new metadata, and DRBD copies all blocks.

After the loss of a node:

1. The lost node gets the constraint, if it hasn't got it. So Pacemaker doesn't try to promote the chosen copy, which
   fails before the next step, and each failure stops DRBD.
2. The chosen copy becomes UpToDate by `drbdadm primary --force`. That also starts a new generation of data. So if the
   lost node returns and has written alone, DRBD recognises a split brain, and overwrites neither copy.
3. The constraint passes to the chosen node, and Pacemaker promotes it. The other copy can't be promoted from now on.
"""

from collections.abc import Callable
from dataclasses import dataclass

from lxml import etree

from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Host, Hosts, pacemaker
from quorate.hosts.facts import DrbdState
from quorate.hosts.generations import Generations, Relation
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.hosts.waiting import Patience
from quorate.live.copies import APART, may_still_run, nothing_to_decide
from quorate.node.agents import fence_peer
from quorate.progress import Say
from quorate.services.blocks.replicated_filesystem import clone_id
from quorate.services.parts import Volume
from quorate.steps.storage.replication import reaches, replica
from quorate.steps.storage.volumes import run_locked

COMPLETE = ("UpToDate", "Consistent", "Outdated")
"""States of a disk with all data of some moment."""
CONNECTING = (*APART, "Unconnected", "WFReportParams", "Disconnecting")
DISCARD = """\
drbdadm disconnect "$1" || grep --quiet --fixed-strings "$2" /proc/drbd # it fails on a side that is StandAlone
drbdadm connect --discard-my-data "$1"
"""
CONNECT = 'if grep --quiet --fixed-strings "$2" /proc/drbd; then drbdadm connect "$1"; fi'
"""On each side in one step: the cluster may start the volume at any time, and a second `connect` fails."""
LIMIT = 180.0
"""Seconds for each step. A database may take long to stop."""


@dataclass(frozen=True)
class Decision:
    """A choice between two copies, and its consequences."""

    volume: Volume
    keep: str
    other: str
    is_split: bool
    """Both nodes answer. Otherwise the other one is off."""
    is_related: bool
    """DRBD knows a common past of both copies, so it needs to copy only the blocks that have changed."""
    since: int | None
    """When one node began to write alone, in seconds since 1970; None if that is unknown."""
    wrote_alone: bool
    """The other node has a record of writing alone, or a generation of data of its own."""
    changed: dict[str, int | None]
    """By node: the bytes in blocks that it changed since then, if it answers."""
    moves: bool
    """The service is active on the other node."""
    coordinator: str
    """A node of the partition with quorum."""


async def examine(hosts: Hosts, design: Design, volume: Volume, keep: str) -> Decision:
    """What it means to continue with the copy of `keep`. Raises Refused if that isn't needed or not safe."""
    (other,) = set(volume.hosts) - {keep}
    answers = await inspect_hosts(hosts, dict.fromkeys(design.hosts, pacemaker.STATUS_AND_CIB))
    states = states_of(answers)
    status = pacemaker.quorate_status(states)
    if status is None or status.cib is None:
        raise Refused("the cluster has no quorum", where=volume.name, todo="Start more nodes first.")
    view = fence_peer.read_cib(etree.tostring(status.cib, encoding="unicode"), volume.name)
    sides = {name: side for name, state in states.items() if (side := state.drbd.get(volume.minor))}
    is_off = other not in states and view.nodes.get(other) == "down"
    if other not in sides and not is_off:
        raise _unknown(volume, other, other in states or view.nodes.get(other) == "member")
    own = sides.get(keep)
    if not (own is None and is_off and view.nodes.get(keep) == "member"):  # promotions that failed may have stopped it
        own = _usable(volume, keep, own)
    if own and own.connection not in APART:
        raise nothing_to_decide(f"{keep} and {other} are connected ({own.connection})", volume.name)
    if own and is_off and own.disk == "UpToDate" and view.holder in (None, keep):
        raise nothing_to_decide(f"the copy of {keep} is current", volume.name)
    related = is_off or await _require_split(hosts, volume, keep, other)
    return Decision(
        volume,
        keep,
        other,
        is_split=not is_off,
        is_related=related,
        since=fence_peer.alone_since(f"{fence_peer.fence_id(volume.name)}-{view.number}"),
        wrote_alone=not is_off or view.holder == other,
        changed={name: side.out_of_sync for name, side in sides.items()},
        moves=not is_off and sides[other].role == "Primary",
        coordinator=status.host,
    )


def _unknown(volume: Volume, other: str, is_up: bool) -> Refused:
    """The other copy can't be compared, and its node isn't certainly off."""
    if is_up:
        return Refused(
            f"{other} is up, but DRBD doesn't run there",
            where=volume.name,
            means="Its copy may be newer.",
            todo=f"`quorate status` shows why. If its disk is lost, switch {other} off and run this command again.",
        )
    return may_still_run(other, volume.name)


def _usable(volume: Volume, keep: str, side: DrbdState | None) -> DrbdState:
    if side is None:
        todo = f"`quorate status` shows why. Pacemaker starts DRBD when {keep} is a member of the cluster."
        raise Refused(f"DRBD doesn't run on {keep}", where=volume.name, todo=todo)
    if side.disk not in COMPLETE:
        means = "A part of its data is missing or from another time."
        todo = "Start the other node, or restore a backup."
        raise Refused(f"the copy of {keep} is {side.disk}", where=volume.name, means=means, todo=todo)
    return side


async def _require_split(hosts: Hosts, volume: Volume, keep: str, other: str) -> bool:
    """Raises Refused unless each copy may have data that the other lacks. Returns whether they have a common past."""
    own, peer = [await _generations(await hosts.host(name), volume) for name in (keep, other)]
    relation = own.compare(peer)
    if relation is Relation.OLDER:
        raise Refused(
            f"the copy of {other} is there, and has all data of {keep} and more",
            where=volume.name,
            todo="Run `quorate apply`: it connects them again, and DRBD updates the older copy.",
        )
    if relation in (Relation.EQUAL, Relation.NEWER):
        raise nothing_to_decide(f"no data is only on {other}, and `quorate apply` connects both again", volume.name)
    return relation is Relation.SPLIT


async def _generations(host: Host, volume: Volume) -> Generations:
    answer = await host.run("drbdadm", "get-gi", volume.name)
    try:
        return Generations.parse(answer.stdout)
    except (TypeError, ValueError):
        raise HostError(f"DRBD's generation identifiers can't be read: {answer.stdout!r}", where=host.name) from None


async def keep(hosts: Hosts, design: Design, decision: Decision, say: Say) -> None:
    """Makes the chosen copy the current one."""
    volume = decision.volume
    chosen, member = await hosts.host(decision.keep), await hosts.host(decision.coordinator)
    if decision.is_split:
        await _hold_constraint(member, volume, decision.keep)
        other = await hosts.host(decision.other)
        await _until(other, volume, lambda side: side is None or side.role != "Primary", "is still primary")
        if not decision.is_related:
            for command in (("down",), ("create-md", "--force"), ("up",)):
                await run_locked(other, "drbdadm", *command, volume.name)
        await _discard(other, chosen, volume)
        say(f"{decision.other} discards its changes and copies those of {decision.keep}")
        return
    await _hold_constraint(member, volume, decision.other)
    await _refresh(chosen, volume)
    await _until_unpromoted(hosts, design, volume, decision.keep)
    if _usable(volume, decision.keep, await replica(chosen, volume)).disk != "UpToDate":
        await run_locked(chosen, "drbdadm", "primary", "--force", volume.name)
        await chosen.run("udevadm", "settle", check=False)  # it reads the device, which must be closed
        await run_locked(chosen, "drbdadm", "secondary", volume.name)
        say(f"the copy of {decision.keep} is UpToDate now")
    await _hold_constraint(member, volume, decision.keep)
    await _refresh(chosen, volume)


async def _refresh(host: Host, volume: Volume) -> None:
    """Makes Pacemaker forget failures of the volume on a host, and look at its present state."""
    await host.run("crm_resource", "--refresh", "--resource", clone_id(volume.name), "--node", host.name, timeout=LIMIT)


async def _until_unpromoted(hosts: Hosts, design: Design, volume: Volume, node: str) -> None:
    """Waits until Pacemaker has started the volume on a node, and has no pending action there."""
    primitive = next(each.primitive.id for each in design.resources if each.id == clone_id(volume.name))
    wanted = (primitive, node, "Unpromoted", False)
    async for _ in Patience(LIMIT, 1):
        status = pacemaker.best_status(states_of(await inspect_hosts(hosts, {node: pacemaker.STATUS})))
        if status and any((each.id, each.node, each.role, each.failed) == wanted for each in status.instances):
            return
    todo = "`quorate status` shows the reason. Then run the same command again."
    raise HostError(f"Pacemaker hasn't started {primitive} after {LIMIT:g} s", where=node, todo=todo)


async def _hold_constraint(member: Host, volume: Volume, holder: str) -> None:
    """Lets only `holder` be promoted, and checks that all members know it.

    The constraint is replaced only in the version that was read, and keeps its time: since then the copies differ.
    """
    view = fence_peer.read_cib((await member.run("cibadmin", "--query")).stdout, volume.name)
    number = view.number
    if view.holder != holder:
        number = fence_peer.new_number(volume.name, view.number or "unknown")
        if view.holder is None:
            change = ("--create", "--scope", "constraints")
        else:
            change = ("--replace", "--xpath", fence_peer.xpath(volume.name, view.number or ""))
        new = fence_peer.constraint(volume.name, view.clone, holder, number)
        await member.run("cibadmin", *change, "--xml-text", new)
    for name in (name for name, state in view.nodes.items() if state == "member"):
        await member.run("cibadmin", "--query", "--node", name, "--xpath", fence_peer.xpath(volume.name, number or ""))


async def _discard(other: Host, chosen: Host, volume: Volume) -> None:
    """Connects both sides, and the other one gives up its changes."""
    for host, script in ((other, DISCARD), (chosen, CONNECT)):
        await run_locked(host, "sh", "-ec", script, "sh", volume.name, f" {volume.minor}: cs:StandAlone ")
    await _until(chosen, volume, lambda side: side is not None and side.connection not in CONNECTING, "isn't connected")


async def _until(host: Host, volume: Volume, done: Callable[[DrbdState | None], bool], problem: str) -> None:
    """Waits for a state of DRBD."""
    if not await reaches(host, volume, done, LIMIT):
        side = await replica(host, volume)
        raise HostError(
            f"volume {volume.name} {problem} after {LIMIT:g} s ({side.connection if side else 'not active'})",
            where=host.name,
            todo="`quorate status` and `journalctl -k` on this host show the reason. Then run the same command again.",
        )
