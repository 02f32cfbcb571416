"""The steps for a compute node that answers pings, but has lost a path of its servers, or hangs.

It is disabled, and the affected servers migrate. Where that can't work, `recovery` fences and evacuates the node. A
server can't migrate without its store, because QEMU must first finish its writes.

Invariant: this switches off no server that still works, and no node unless a healthy one has room for a server of it.
The health monitor decides whether a fault is local (`health.paths`). Without its conditions nothing happens here.
"""

import contextlib
import select
import socket
import sys
import time
from collections.abc import Mapping, Sequence

from quorate.node.evacuation import room, servers, stages
from quorate.node.evacuation.nova import FOR_SURVEYS, IMPAIRED, STATE, TASK, VOLUMES, Nova, Record, age
from quorate.node.evacuation.order import Order
from quorate.node.evacuation.servers import Server
from quorate.node.health.conditions import Condition
from quorate.node.health.paths import SKEW
from quorate.node.shared.cloud import Rejected
from quorate.node.shared.members import can_be_spared

HUNG = 30
"""Seconds without a report to the monitor and to Nova."""
STABLE = 30
"""Seconds without a fault before a node is enabled again."""
MIGRATION_LIMIT = 300
"""Seconds in which the next server must have left."""
REMEMBER = 30
"""Seconds for which the room on other nodes counts."""
AT_ONCE = 2
FENCE = "fence"
"""The result of a step that needs it."""
RUNNING = ("active", "paused", "rescued", "resized")
SSH, GREETING = 22, 3
"""Its port, and the seconds for its greeting."""
Services = Mapping[str, Record]


class Impaired:
    """The active controller's work on such nodes."""

    def __init__(self, settings: Record, nova: Nova) -> None:
        self._settings, self._nova = settings, nova
        self._order = Order()
        self._conditions: dict[str, list[Condition]] = {}
        self._tried: dict[str, set[str]] = {}
        """By node: the servers whose migration was requested."""
        self._progress: dict[str, tuple[int, float]] = {}
        """By node: the number of its servers, and since when it has that many."""
        self._room: dict[str, tuple[float, set[str], set[str]]] = {}

    def update(self, conditions: Sequence[Condition] | None) -> set[tuple[str, bool]]:
        """Takes the monitor's conditions. Returns the compute nodes with a local fault, and whether it has lasted."""
        self._conditions = {}
        for each in conditions if conditions and self._settings.get("impaired") else ():
            is_store = each.kind == "store" and each.name in ("servers", "volumes")
            if is_store or each.kind in ("tunnels", "uplink", "monitor"):
                self._conditions.setdefault(each.host, []).append(each)
        return {
            (name, bool(self._lasting(name)))
            for name, own in self._conditions.items()
            if name in self._settings["addresses"] and any(each.is_local for each in own)
        }

    def is_sound(self, name: str, seconds: int = 0) -> bool:
        """Whether all paths of a node have worked for so long."""
        own = self._conditions.get(name, ())
        works = bool(own) and all(not each.is_fault and each.seconds >= seconds for each in own)
        return works or not self._settings.get("impaired")

    def has_fault(self, name: str) -> bool:
        """Whether a path of a node is known to be broken."""
        return any(each.is_fault and each.kind != "monitor" for each in self._conditions.get(name, ()))

    def causes(self, name: str, service: Record) -> list[Condition]:
        """The faults of a node that answers pings. A silent monitor counts only if nova-compute and SSH are, too."""
        found = self._lasting(name)
        if any(each.kind == "monitor" for each in found):
            is_quiet = age(service["updated_at"]) > HUNG or service["disabled_reason"] == stages.FENCING
            return found if is_quiet and ssh_hangs(self._settings["addresses"][name]) else []
        return found

    def release(self, name: str, watched: Services) -> str:
        """The step for a node without a cause. Returns a sentence while it is still disabled."""
        service = watched[name]
        if any(each.kind == "store" and each.is_local for each in self._conditions.get(name, ())):
            self._fitting(name, self._usable(watched))  # takes seconds, so it is done during the wait
        self._tried.pop(name, None)
        self._progress.pop(name, None)
        if service["disabled_reason"] != IMPAIRED:
            return ""
        if not self.is_sound(name, STABLE):
            return f"is enabled again when its stores and networks have worked for {STABLE} s."
        self._nova.enable(service)
        print(f"{name}: enabled", file=sys.stderr)
        return ""

    def step(self, name: str, causes: Sequence[Condition], watched: Services, own: Sequence[Server]) -> str:
        """Takes the next step. Returns `FENCE`, or a sentence."""
        service, what = watched[name], " and ".join(dict.fromkeys(map(_words, causes)))
        if not (usable := self._usable(watched)):
            return f"{what}, but no other node is healthy."
        result = self._relieve(name, causes, watched, usable, [each for each in own if each.record[STATE] in RUNNING])
        if result == FENCE:
            print(f"{name} {what}: fencing it", file=sys.stderr)
            return FENCE
        # Nova tells a node that it counts as up, and would wait for the answer of a silent one.
        if service["status"] == "enabled" and (service["state"] != "up" or age(service["updated_at"]) < stages.OVERDUE):
            self._nova.disable(service, IMPAIRED)
        return f"{what}. {result}"

    def _relieve(
        self, name: str, causes: Sequence[Condition], watched: Services, usable: Services, running: Sequence[Server]
    ) -> str:
        if not (hit := self._affected(name, causes, running)):
            return "No running server is affected."
        kinds, force = {each.kind for each in causes}, f"To fence it: {stages.SET.format(stages.FENCING, name)}"
        is_blocked = "monitor" in kinds or age(watched[name]["updated_at"]) > HUNG
        is_blocked |= any(self._path(each) == self._settings["migration"] for each in causes)
        if not is_blocked and "store" not in kinds and self._migrate(name, hit, running):
            return "Its servers are migrating."
        if obstacle := self._why_not_fence(name, hit, watched, usable):
            return f"It isn't fenced: {obstacle}. {force}"
        if not (working := [each for each in running if each not in hit]):
            return FENCE
        if not is_blocked and self._migrate(name, working, running):
            return "Its other servers migrate before it is fenced."
        staying = servers.listed({each.record["id"]: "can't migrate" for each in working})
        return f"It isn't fenced, because some servers still work: {staying}. {force}"

    def _lasting(self, name: str) -> list[Condition]:
        after: int = self._settings["after"]
        waits = {"monitor": max(after, HUNG), "store": max(after - SKEW, SKEW)}  # it is local only after `SKEW`
        own = (each for each in self._conditions.get(name, ()) if each.is_local)
        return [each for each in own if each.seconds >= waits.get(each.kind, after)]

    def _path(self, cause: Condition) -> str:
        """The network of a fault."""
        return str(self._settings["store_networks"][cause.name]) if cause.kind == "store" else cause.name

    def _affected(self, name: str, causes: Sequence[Condition], running: Sequence[Server]) -> list[Server]:
        lost = {each.name for each in causes if each.kind == "store"}
        if not running or any(each.kind == "monitor" for each in causes):
            return [*running]
        networks = {each.name if each.kind == "uplink" else None for each in causes if each.kind != "store"}
        attached = self._nova.attached(name, networks) if networks else ()
        return [
            each
            for each in running
            if each.record["id"] in attached
            or ("volumes" in lost and each.record.get(VOLUMES))
            or ("servers" in lost and each.has_shared_disks and each.record["image"])
        ]

    def _migrate(self, name: str, wanted: Sequence[Server], running: Sequence[Server]) -> bool:
        """Tries each server once. Returns whether one may still leave."""
        tried = self._tried.setdefault(name, set())
        if self._progress.get(name, (0,))[0] != len(running):
            self._progress[name] = len(running), time.monotonic()
        moving = sum(each.record[TASK] == "migrating" for each in running)
        due = [
            each
            for each in wanted
            if each.record["id"] not in tried and not each.record[TASK] and not each.record.get("encrypted")
        ]
        places = self._order.places(each.record for each in due)
        for server in sorted(due, key=lambda each: places[each.record["id"]])[: max(0, AT_ONCE - moving)]:
            self._order.note_turn(server.record)
            try:
                self._nova.act(server.record, "os-migrateLive", host=None, block_migration="auto")
                print(f"{name}: migration of {server.record['id']} requested", file=sys.stderr)
            except Rejected as error:
                print(f"{name}: {error}", file=sys.stderr)
            tried.add(server.record["id"])
            self._progress[name] = len(running), time.monotonic()
        return bool(moving or due) and time.monotonic() - self._progress[name][1] < MIGRATION_LIMIT

    def _why_not_fence(self, name: str, hit: Sequence[Server], watched: Services, usable: Services) -> str:
        began = max(each.seconds for each in self._lasting(name))
        faults = (each for other in watched for each in self._conditions.get(other, ()) if each.is_fault)
        together = {each.host for each in faults if abs(each.seconds - began) < servers.TOGETHER}
        if len(together) > self._settings["at_most"]:
            return f"{len(together)} nodes have failed together"
        if not self._settings["devices"][name] and not can_be_spared(name):
            return "another controller is out of service"
        if not (movable := {each.record["id"] for each in hit if each.needs_fencing}):
            return "it has no affected server that could move"
        return "" if movable & self._fitting(name, usable) else "no healthy node has room for its servers"

    def _usable(self, watched: Services) -> Services:
        return {
            name: each
            for name, each in watched.items()
            if each["status"] == "enabled" and age(each["updated_at"]) < HUNG and self.is_sound(name)
        }

    def _fitting(self, name: str, usable: Services) -> set[str]:
        """The servers of a node that would each fit on one of these. Nova keeps an affinity group on its node."""
        until, targets, found = self._room.get(name, (0.0, set(), set()))
        if time.monotonic() > until or targets != usable.keys():
            groups, own = self._nova.groups(), self._nova.listed(FOR_SURVEYS, host=name)
            policies = {member: each["policy"] for each in groups for member in each["members"]}
            every = self._nova.listed() if any(each["id"] in policies for each in own) else own
            free = room.read(self._nova, usable, every, groups)
            found = {
                each["id"]
                for each in own
                if policies.get(each["id"]) != "affinity" and not free.left_over({name}, [each])
            }
            self._room[name] = time.monotonic() + REMEMBER, {*usable}, found
        return found


def ssh_hangs(addresses: Sequence[str]) -> bool:
    """Whether the kernel accepts a connection, but SSH sends no greeting. During a boot or a shutdown it is refused."""
    for address in addresses:
        with contextlib.suppress(OSError), socket.create_connection((address, SSH), 1) as connection:
            return not select.select([connection], [], [], GREETING)[0]
    return False


def _words(cause: Condition) -> str:
    words = {"monitor": "hangs", "store": "has lost its storage", "tunnels": "has lost its tunnels"}
    return words.get(cause.kind, f"has lost the provider network {cause.name}")
