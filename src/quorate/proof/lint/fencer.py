"""What Pacemaker's fencer does with a node that is dead or hangs (daemons/fenced/fenced_remote.c).

It tries the node's levels in order, until all devices of one level succeed. A node with levels gets no other device.
A node without levels gets each device for it in turn, in no defined order.
"""

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.pacemaker import Level, Primitive, value
from quorate.proof.lint import sbd_settings
from quorate.proof.lint.external import disks_of
from quorate.proof.lint.fence_devices import (
    NEED_HELP,
    WATCHDOG,
    agent_delays,
    agent_name,
    cuts_off,
    devices,
    targets,
    time_limit,
    users,
    uses_shared_disk,
    watchdog_fencing_active,
)


@dataclass(frozen=True)
class Fencing:
    """How the fencing of one node ends."""

    by: tuple[Primitive, ...] = ()
    """The devices that report success. Without any, Pacemaker waits for the node."""
    failed: tuple[Primitive, ...] = ()
    """Those that fail before, by a time-out."""
    obstacles: tuple[str, ...] = ()
    """Why each earlier attempt fails."""
    works: bool = False
    """Whether the node is really cut off."""

    @property
    def reason(self) -> str:
        """Why it doesn't work. Empty if no device is meant for the node."""
        return "; ".join(
            (*self.obstacles, *(f"{each.id} ({agent_name(each)}) switches nothing off" for each in self.by))
        )


class Fencer:
    """The fencing of one cluster."""

    def __init__(self, pacemaker: Pacemaker, evidence: Evidence) -> None:
        self._pacemaker, self._evidence = pacemaker, evidence
        self.machines = tuple(dict.fromkeys((*evidence.nodes, *pacemaker.members, *pacemaker.remotes)))
        """The nodes that need a fence device. A guest node is fenced by the stop of its resource."""
        self._devices = {each.id: each for each in devices(pacemaker)}
        self._users = {id_: users(pacemaker, each, evidence.nodes) for id_, each in self._devices.items()}
        if watchdog_fencing_active(pacemaker) and WATCHDOG not in map(agent_name, pacemaker.primitives.values()):
            self._devices["watchdog"] = Primitive("watchdog", f"stonith:{WATCHDOG}", {}, {}, (), (), pacemaker.spot)
        self._targets = {
            id_: None
            if value(each.parameters, "pcmk_host_check") in ("none", "status", "dynamic-list")
            else targets(each)
            for id_, each in self._devices.items()
        }

    def levels(self, node: str) -> list[Level]:
        """The levels of a node in order. Those with its name have precedence over patterns and attributes."""
        found = [each for each in self._pacemaker.levels if self._matches(each, node)]
        named = [each for each in found if not (each.is_pattern or each.attribute)]
        return sorted(named or found, key=lambda each: each.index)

    def of(self, node: str, lost: Collection[str] = ()) -> Fencing:
        """The fencing of a node while other nodes or disks of SBD are `lost`."""
        failed: list[Primitive] = []
        obstacles: list[str] = []
        for ids in [each.devices for each in self.levels(node)] or self._without_levels(node):
            for id_ in ids:
                if why := self._unavailable(id_, node, lost):
                    break
                if why := next(self._failures(self._devices[id_], lost), ""):
                    failed.append(self._devices[id_])
                    break
            else:
                by = tuple(self._devices[id_] for id_ in ids)
                return Fencing(by, tuple(failed), tuple(obstacles), any(cuts_off(self._pacemaker, each) for each in by))
            obstacles.append(why)
        return Fencing((), tuple(failed), tuple(obstacles))

    def is_unsafe(self, node: str, lost: Collection[str] = ()) -> bool:
        """Whether fencing that doesn't work may count as successful all the same. SBD confirms no reset."""
        fencing = self.of(node, lost)
        is_disabled = any(map(uses_shared_disk, fencing.failed)) and any(
            sbd_settings.disabling(self._pacemaker, self._evidence)
        )
        return bool(fencing.by) or WATCHDOG in map(agent_name, fencing.failed) or is_disabled

    def _matches(self, level: Level, node: str) -> bool:
        if level.attribute:
            known = self._pacemaker.nodes.get(node)
            return known is not None and value(known.attributes, level.attribute) == level.target
        if not level.is_pattern:
            return level.target.lower() == node.lower()
        pattern = level.target
        for name, characters in (("digit", "0-9"), ("alpha", "a-zA-Z"), ("alnum", "a-zA-Z0-9"), ("lower", "a-z")):
            pattern = pattern.replace(f"[:{name}:]", characters)
        try:
            return re.search(pattern, node) is not None
        except re.error:
            return False

    def _without_levels(self, node: str) -> list[tuple[str, ...]]:
        """The devices for a node, in the order that takes longest to cut it off."""

        def rank(device: Primitive) -> tuple[bool, ...]:
            agent = agent_name(device)
            return (
                not cuts_off(self._pacemaker, device),
                agent not in NEED_HELP,
                agent != WATCHDOG,
                not uses_shared_disk(device),
            )

        own = [self._devices[id_] for id_, names in self._targets.items() if names is None or node in names]
        return [(each.id,) for each in sorted(own, key=rank)]

    def _unavailable(self, id_: str, node: str, lost: Collection[str]) -> str:
        """Why the fencer skips a device at once."""
        if id_ not in self._devices:
            return f"its level needs {id_}, which is missing or disabled"
        if node not in (self._targets[id_] or {node}):
            return f"its level needs {id_}, which isn't configured for it"
        others = {*self._evidence.nodes} - {node, *lost}
        if others and agent_name(self._devices[id_]) != WATCHDOG and others.isdisjoint(self._users[id_]):
            return f"constraints keep {id_} from all other nodes"
        return ""

    def _failures(self, device: Primitive, lost: Collection[str]) -> Iterator[str]:
        """Why an attempt with a device fails."""
        pacemaker, evidence, agent = self._pacemaker, self._evidence, agent_name(device)
        if agent in NEED_HELP:
            yield f"{device.id} ({agent}) {NEED_HELP[agent]}"
        if agent_delays(device) >= time_limit(pacemaker, device):
            yield f"the delays of {device.id} outlast its time-out"
        if agent == WATCHDOG or uses_shared_disk(device):
            yield from (each.what for each in sbd_settings.disabling(pacemaker, evidence))
        if uses_shared_disk(device):
            disks = disks_of(device, evidence)
            if len({*disks} - {*lost}) < min(len(disks), 2):  # sbd(8): both of two disks, or any two of three
                yield f"{device.id} has too few disks"
        if agent == WATCHDOG:
            yield from self._failures_of_watchdog()

    def _failures_of_watchdog(self) -> Iterator[str]:
        pacemaker, evidence, conf = self._pacemaker, self._evidence, self._evidence.corosync
        if not watchdog_fencing_active(pacemaker):
            yield "the watchdog needs SBD and `stonith-watchdog-timeout`"
        if any(
            sbd_settings.watchdog_wait(pacemaker, evidence) < fires for _, fires in sbd_settings.watchdogs(evidence)
        ):
            yield "the cluster doesn't wait long enough for its watchdog"
        if (
            conf
            and conf.size == 2
            and conf.quorum.number("two_node", 0)
            and not conf.has_device
            and not sbd_settings.has_disk(pacemaker)
        ):
            yield "with `two_node`, SBD without a disk resets both nodes"
        yield from (each.what for each in sbd_settings.late_quorum(pacemaker, evidence))
