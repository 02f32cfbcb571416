"""The steps for a silent compute node: fence it, evacuate it, switch it on, and enable it again.

Invariant: a server is evacuated only while none of its node's servers runs.

- `stages.STOPPED` begins when a fence device has confirmed "off".
- If the node gets power again, nova-compute waits, so it resumes no server (`patches.safety.fenced_nodes`).
- That wait ends when no evacuation is under way. Nova's API accepts no further one then.
- An evacuation is repeated only if the last one can start nothing any more (`patches.safety.evacuation_records`).

The stage and the evacuations are in Nova's database. So another controller can continue at any point, and one without
the database fences nothing.
"""

import math
import sys
import time
from collections.abc import Callable, Mapping
from concurrent.futures import Future

from quorate.node.evacuation import servers, stages
from quorate.node.evacuation.impaired import FENCE, Impaired
from quorate.node.evacuation.nova import HOST, Nova, Record, age, is_left_alone
from quorate.node.evacuation.order import Order
from quorate.node.evacuation.servers import TOGETHER, Server
from quorate.node.shared.errors import Failed
from quorate.node.shared.pings import Pings

CALM = 60
"""Seconds without fencing after many nodes have been silent together. They don't all return at once."""
AT_ONCE = 4
"""Evacuations from one node."""
PAUSE = 20
"""Seconds before a failed request is repeated."""


class Recovery:
    """The work of the active controller."""

    def __init__(self, settings: Record, nova: Nova, pings: Pings, switch: Callable[[str, str], Future[str]]) -> None:
        self._settings, self._nova, self._pings, self._switch = settings, nova, pings, switch
        self._order = Order()
        self._switching: dict[str, tuple[str, Future[str]]] = {}
        self._errors: dict[tuple[str, str], tuple[float, str]] = {}
        """By node or server, and action: the time and the text of the last failure."""
        self._returned: dict[str, str] = {}
        """By node: `updated_at` at its return. A new stage sets that too, so only a change proves a report."""
        self._listed: dict[str, tuple[float, object, bool, list[Record]]] = {}
        self._calm_until = 0.0
        self._usable_since: dict[str, float] = {}
        """The nodes that can take servers."""
        self.impaired = Impaired(settings, nova)
        self._fenced_alive: set[str] = set()
        """The pings of these nodes are from before their fencing."""
        self.is_busy = self.is_moving = False
        """Whether the next round should follow at once, and whether evacuations are under way."""
        self.awaited: list[Future[str]] = []
        """Requests to fence devices. The next round should follow when one has ended."""

    @property
    def usable(self) -> set[str]:
        """The nodes that could take servers in the last round."""
        return {*self._usable_since}

    def round(self) -> list[str]:
        """Takes the next step for each node. Returns a sentence about each that isn't healthy. Raises Failed."""
        self.is_busy, self.is_moving, self.awaited, found = False, False, [], []
        services = {name: each for name, each in self._nova.services().items() if name in self._pings.missed}
        watched = {name: each for name, each in services.items() if not is_left_alone(each)}
        usable = (name for name, each in services.items() if (each["status"], each["state"]) == ("enabled", "up"))
        self._usable_since = {name: self._usable_since.get(name, time.monotonic()) for name in usable}
        for name, service in services.items():
            if service["disabled_reason"] != self._switching.get(name, (None,))[0]:
                self._switching.pop(name, None)  # an operator has intervened; an old "off" proves nothing later
            try:
                if name in watched and (state := self._step(name, service, watched)):
                    found.append(f"Compute node {name} {state}")
            except Failed as error:
                found.append(f"The recovery of {name} waits: {error}")
        return found

    def _step(self, name: str, service: Record, watched: Mapping[str, Record]) -> str:
        stage, updated = service["disabled_reason"], service["updated_at"]
        is_alive, is_dead = self._pings.answers(name), self._pings.missed[name] >= self._settings["after"]
        if stage != stages.RETURNING:
            self._returned.pop(name, None)
        if stage not in (stages.FENCING, stages.FENCED):
            self._fenced_alive.discard(name)
        if stage == stages.FENCING:
            if is_dead or name in self._switching:
                return self._fence(name, service)
            if self.impaired.causes(name, service):
                self._fenced_alive.add(name)
                return self._fence(name, service)
            return self._enter(service, stages.RETURNING) if is_alive else "is silent."
        if stage in stages.STOPPED:
            if name in self._fenced_alive:
                is_dead, is_alive = True, False
            return self._evacuate(name, service, watched, is_dead=is_dead, is_alive=is_alive)
        if is_dead and age(updated) > stages.OVERDUE:
            obstacle = self._why_not_fence(name, watched)
            return f"is silent, but isn't fenced: {obstacle}" if obstacle else self._enter(service, stages.FENCING)
        if stage != stages.RETURNING:
            return "" if is_dead else self._relieve(name, service, watched)
        if self.impaired.has_fault(name):  # so the same fault never fences it twice
            return "has returned. It is enabled when its stores and networks work."
        if self._returned.setdefault(name, updated) != updated and is_alive:
            return self._enable(name, service)
        return "has returned. It is enabled when nova-compute runs."

    def _relieve(self, name: str, service: Record, watched: Mapping[str, Record]) -> str:
        if not (causes := self.impaired.causes(name, service)):
            return self.impaired.release(name, watched)
        result = self.impaired.step(name, causes, watched, self._servers(name))
        return self._enter(service, stages.FENCING) if result == FENCE else result

    def _why_not_fence(self, name: str, watched: Mapping[str, Record]) -> str:
        missed, force = self._pings.missed, f"To fence it: {stages.SET.format(stages.FENCING, name)}"
        if name not in self._pings.seen:
            return f"it hasn't answered since the start of the monitor. {force}"
        silent = [each for each in watched if missed[each] > 1 and abs(missed[each] - missed[name]) < TOGETHER]
        if len(silent) > self._settings["at_most"]:
            self._calm_until = time.monotonic() + CALM
            return f"{len(silent)} nodes are silent together, so the network may have failed. {force}"
        if time.monotonic() < self._calm_until:
            return "other nodes have just returned."
        is_target = any(name in each.targets for source in _fenced(watched) for each in self._servers(source))
        if is_target or any(each.needs_fencing for each in self._servers(name)) or self._nova.is_migrating_to(name):
            return ""
        return "it has no server that could move."

    def _fence(self, name: str, service: Record) -> str:
        if self._has_switched(name, service, "off"):
            return self._enter(service, stages.FENCED)
        if error := self._error(name, "off"):
            return (
                f"can't be fenced, so its servers stay: {error}. Make sure that it has no power, then run: "
                + stages.SET.format(stages.FENCED, name)
            )
        return "is being fenced."

    def _evacuate(
        self, name: str, service: Record, watched: Mapping[str, Record], *, is_dead: bool, is_alive: bool
    ) -> str:
        left = self._servers(name)
        if is_alive and not any(each.must_leave for each in left):
            return self._enter(service, stages.RETURNING)
        fenced, due, moving = _fenced(watched), [], 0
        since_more_room = time.monotonic() - max(self._usable_since.values(), default=-math.inf)
        for each in left:
            if not each.is_due(fenced, since_more_room):
                is_lost = any(self._pings.missed.get(target, 0) >= self._settings["after"] for target in each.targets)
                moving += bool(each.under_way) and not each.is_stuck and not is_lost
            elif (is_dead or each.must_leave) and self._may_try(each.record["id"], "evacuate"):
                due.append(each)
        places = self._order.places(each.record for each in due)
        for server in sorted(due, key=lambda each: places[each.record["id"]])[: max(0, AT_ONCE - moving)]:
            self._order.note_turn(server.record)
            self._request(server)
        if moving or due:
            self.is_moving = True
        elif is_dead and service["disabled_reason"] == stages.FENCED and self._has_switched(name, service, "on"):
            return self._enter(service, stages.SWITCHED_ON)
        waiting = servers.listed({each.record["id"]: self._state(each) for each in left})
        error = self._error(name, "on")
        return "was fenced." + (error and f" It stays off: {error}.") + (waiting and f" Down with it: {waiting}.")

    def _request(self, server: Server) -> None:
        key = server.record["id"], "evacuate"
        try:
            self._nova.act(server.record, "evacuate")
        except Failed as error:
            self._errors[key] = time.monotonic(), str(error)
        else:
            self._errors.pop(key, None)
            print(f"{server.record[HOST]}: evacuation of {key[0]} requested", file=sys.stderr)

    def _state(self, server: Server) -> str:
        if server.under_way:
            return "evacuation stuck, see docs/evacuation.md" if server.is_stuck else "evacuating"
        if reason := server.obstacle or self._error(server.record["id"], "evacuate"):
            return reason
        if server.attempts:
            return "no other node fits" if server.attempts[0]["status"] == stages.NO_ROOM else "evacuation failed"
        return "evacuating"

    def _enable(self, name: str, service: Record) -> str:
        """Nova resumes no server in ERROR. One that has reached a target stays so: its ports and volumes have moved."""
        for server in self._servers(name):
            if server.has_failed and not any(each["dest_compute"] for each in server.attempts):
                self._nova.act(server.record, "reboot", type="HARD")
        self._nova.enable(service)
        self._errors = {key: error for key, error in self._errors.items() if key[0] != name}
        print(f"{name}: enabled", file=sys.stderr)
        return ""

    def _enter(self, service: Record, stage: str) -> str:
        self._nova.set_stage(service, stage)
        self.is_busy = True
        return f'is disabled in Nova as "{stage}".'

    def _has_switched(self, name: str, service: Record, action: str) -> bool:
        """Begins or follows a change of the power state. A slow BMC delays no other node."""
        if name not in self._switching:
            if not self._may_try(name, action):
                return False
            self._switching[name] = service["disabled_reason"], self._switch(name, action)
        if not (request := self._switching[name][1]).done():
            self.awaited += [] if self._error(name, action) else [request]
            return False
        self._errors.pop((name, action), None)
        if error := self._switching.pop(name)[1].result():
            self._errors[name, action] = time.monotonic(), error
        return not error

    def _may_try(self, subject: str, action: str) -> bool:
        return not self._error(subject, action) or time.monotonic() - self._errors[subject, action][0] > PAUSE

    def _error(self, subject: str, action: str) -> str:
        return self._errors.get((subject, action), (0, ""))[1]

    def _servers(self, name: str) -> list[Server]:
        """Reads the evacuations first, because Nova ends one after it has changed the server's host."""
        evacuations = self._nova.evacuations(name)
        ended = {key: [each["status"] not in stages.UNDER_WAY for each in own] for key, own in evacuations.items()}
        until, before, is_shared, records = self._listed.get(name, (0, None, False, []))
        is_moving = any(Server(each, is_shared, evacuations.get(each["id"], ())).under_way for each in records)
        # For each list of servers, Nova also asks Neutron. That would delay the evacuations.
        if ended != before or time.monotonic() > until or not is_moving:
            records = [each for each in self._nova.servers(host=name) if each.get(HOST) == name]
            is_shared = name in self._nova.with_trait(stages.SHARED_DISKS)
            self._listed[name] = time.monotonic() + PAUSE, ended, is_shared, records
        return [Server(each, is_shared, evacuations.get(each["id"], ())) for each in records]


def _fenced(services: Mapping[str, Record]) -> list[str]:
    return [name for name, each in services.items() if each["disabled_reason"] in stages.STOPPED]
