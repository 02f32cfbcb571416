"""The choices for a Galera cluster that waits for an operator: without a lost node, or with one of several histories.

`examine` refuses unless the servers wait, and every node either tells its position, can't read it, or is certainly off.
Data that a choice leaves out is set aside when its node joins (`node/galera/aside.py`). Pure.
"""

import uuid
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from quorate.design.model import ServiceDesign
from quorate.errors import Refused
from quorate.hosts.facts import GaleraState
from quorate.live.copies import may_still_run, moment, nothing_to_decide
from quorate.live.state import State
from quorate.node.galera.aside import FOLDER
from quorate.node.galera.start import CHOSEN, DAMAGED, NEVER_STARTED, WITHOUT
from quorate.services.database.galera import DATA

GREGORIAN = 12_219_292_800
"""Seconds from the start of a UUID's time until 1970."""


@dataclass(frozen=True)
class Copies:
    """The copies of the data, while no server runs."""

    known: Mapping[str, GaleraState]
    """The nodes that have told their position."""
    unknown: Mapping[str, str]
    """The other nodes, each with the reason."""

    def choices(self) -> list[str]:
        """The first node with the newest data of each history. Without any data: one empty node."""
        newest: dict[str, str] = {}
        for name in sorted(self.known, key=self._change, reverse=True):
            if self._change(name) > NEVER_STARTED:
                newest.setdefault(self.known[name].history, name)
        is_damaged = any(self._change(name) == DAMAGED for name in self.known)
        return list(newest.values()) or ([] if is_damaged else list(self.known)[:1])

    def consequences(self, keep: str) -> Iterator[str]:
        """What becomes of each copy, as lines of text."""
        yield f"  {keep}: {self._describe(keep)}. This copy is kept."
        left_out = dict(self.unknown)
        for name in (name for name in self.known if name != keep):
            if self._change(name) > NEVER_STARTED and self.known[name].history != self.known[keep].history:
                left_out[name] = self._describe(name)
            else:
                yield f"  {name}: {self._describe(name)}. Nothing is lost."
        for name, what in left_out.items():
            yield f"  {name}: {what}. Changes that {keep} lacks are lost for the database. Their amount is unknown."
        if left_out:
            yield f"Before such a node gets the data of {keep}, it copies its own to {FOLDER}."

    def require(self, keep: str) -> None:
        """Raises Refused if the copy of `keep` is unusable, or if another one has all its data."""
        if keep in self.unknown:
            raise Refused(f"{keep} {self.unknown[keep]}", where="--from", todo=self._todo())
        own = (self.known[keep].history, self._change(keep))
        if own not in {(self.known[name].history, self._change(name)) for name in self.choices()}:
            raise Refused(
                f"{keep} {self._describe(keep)}",
                where="--from",
                means="Another node has more recent data.",
                todo=self._todo(),
            )

    def declarations(self) -> list[str]:
        """The files that tell `node/galera/start.py` of a choice, on the chosen node."""
        return [CHOSEN] * (len(self.choices()) > 1) + [WITHOUT + name for name in self.unknown]

    def _todo(self) -> str:
        return f"Choose {' or '.join(self.choices())}."

    def _change(self, name: str) -> int:
        return self.known[name].change or NEVER_STARTED

    def _describe(self, name: str) -> str:
        if (change := self._change(name)) <= NEVER_STARTED:
            return "has an incomplete copy" if change == DAMAGED else "has no data"
        history = uuid.UUID(self.known[name].history)
        began = f", which began at {moment(history.time / 10**7 - GREGORIAN)}" if history.version == 1 else ""
        return f"has {change:,} changes of the history {history.hex[:8]}{began}"


def examine(service: ServiceDesign, state: State) -> Copies:
    """The copies between which an operator must choose. Raises Refused if that isn't needed or not safe."""
    servers = {name: server for name in service.servers if (server := state.servers.get(name))}
    if any(server.healthy for server in servers.values()):
        raise nothing_to_decide("the cluster runs", service.name)
    if running := [name for name, server in servers.items() if server.state]:
        raise Refused(
            f"MariaDB runs on {' and '.join(running)}, without a majority of the Galera nodes",
            where=service.name,
            means="The position of its data is known only after a restart.",
            todo="Start the other nodes. If they are lost, run `systemctl stop mariadb` there. Pacemaker starts it "
            "again. Then repeat this command.",
        )
    known = {name: server for name, server in servers.items() if server.change is not None}
    copies = Copies(known, {name: _why_unknown(name, service, state) for name in service.servers if name not in known})
    if not copies.choices():
        raise Refused(
            "no node that answers has usable data",
            where=service.name,
            todo=f"Start the other nodes. If all data is lost, move the files in {DATA} away on each node, and run "
            "`systemctl stop mariadb` there. The database then starts empty, for `quorate restore`.",
        )
    if not copies.unknown and len(copies.choices()) == 1:
        raise nothing_to_decide(f"{copies.choices()[0]} has the newest data, and begins the cluster", service.name)
    return copies


def _why_unknown(name: str, service: ServiceDesign, state: State) -> str:
    """Raises Refused if the node may still tell its position, or may run a cluster of its own."""
    node, server = state.nodes[name], state.servers.get(name)
    if server and server.waits:
        return "can't read the position of its data"
    if node.reachable or node.online:
        raise Refused(
            f"{name} is up, but hasn't told the position of its data",
            where=service.name,
            means="Its copy may be newer. After a crash, MariaDB needs some time to find the position.",
            todo=f"`quorate status` shows why. If its disk is lost, switch {name} off and run this command again.",
        )
    if node.unclean or not state.quorate:
        raise may_still_run(name, service.name)
    return "is off, and may have newer data"
