"""The servers that survive their compute node, and the recoveries under way (`quorate.node.evacuation`)."""

import contextlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from quorate.design import evacuation
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.facts import HostState
from quorate.hosts.waiting import until
from quorate.node.evacuation.daemon import RECOUNT
from quorate.node.evacuation.properties import OPTED_OUT
from quorate.node.evacuation.servers import listed

RECOUNT_TIMEOUT = 120.0
OLD = 90
"""Seconds after which a report means nothing. One request to Nova may take a minute."""


@dataclass(frozen=True)
class Protection:
    """The report of the active controller."""

    missing: list[str] = field(default_factory=list)
    running: int | None = None
    """The number of running servers. None until the first survey."""
    unprotected: dict[str, str] = field(default_factory=dict)
    """The reasons, by the IDs of servers."""
    racks: dict[str, int] = field(default_factory=dict)
    """By rack: the further servers that have no room after its loss."""
    age: float | None = None
    """The seconds since the survey."""

    def dated(self, sentence: str) -> str:
        """A result of the survey, with its age."""
        return sentence if self.age is None else f"{sentence} Counted {self.age:.0f} s ago."

    @property
    def summary(self) -> str:
        """A sentence for the operator."""
        if self.running is None:
            return "The protected servers aren't counted yet."
        protected = self.running - len(self.unprotected)
        return f"{protected} of {self.running} running servers survive their compute node."

    @property
    def warnings(self) -> list[str]:
        """The servers that haven't chosen to stay."""
        reasons = {server: why for server, why in self.unprotected.items() if why != OPTED_OUT}
        found = [f"These servers stop if their compute node fails: {listed(reasons)}."] if reasons else []
        return found + [
            f"Without rack {rack}, there is no room for {count} of its servers." for rack, count in self.racks.items()
        ]


async def look(hosts: Hosts, active: str | None) -> Protection:
    """Asks the controller with the API address."""
    with contextlib.suppress(HostError):
        if active:
            return interpret(json.loads((await (await hosts.host(active)).run("cat", evacuation.REPORT)).stdout))
    return _without_report(active)


def of_view(view: Mapping[str, HostState], active: str | None, in_nova: Mapping[str, str]) -> Protection:
    """The same from an inspection. It leaves out a survey for which other nodes were up than now. Pure."""
    age, report = view[active].reports.get(evacuation.REPORT, (0, None)) if active and active in view else (0, None)
    if not report or age > OLD:
        return _without_report(active)
    found, up = interpret(report), {name for name, word in in_nova.items() if word == "up"}
    return found if in_nova.keys() & (report["servers"] or {}).get("up", up) == up else Protection(found.missing)


def _without_report(active: str | None) -> Protection:
    if active is None:
        return Protection(["No server can be evacuated without the API address."])
    todo = f"If that lasts, `journalctl -u {evacuation.UNIT}` there shows why."
    return Protection([f"{active} has no report about the compute nodes. {todo}"])


async def recount(hosts: Hosts, active: str | None) -> Protection:
    """As `look`, but waits for a new survey. The regular one can be minutes old."""
    if active:
        host, request = await hosts.host(active), evacuation.REPORT + RECOUNT

        async def is_new() -> bool:
            await host.run("test", "!", "-e", request)
            found = await look(hosts, active)
            return bool(found.missing) or found.running is not None

        with contextlib.suppress(HostError):  # `look` reports a program that doesn't run
            await host.run("touch", request)
            if not await until(is_new, RECOUNT_TIMEOUT):
                late = f"{active} hasn't counted the servers within {RECOUNT_TIMEOUT:g} s."
                return Protection([f"{late} Read `journalctl -u {evacuation.UNIT}` there."])
    return await look(hosts, active)


def interpret(report: dict[str, Any]) -> Protection:
    """Pure."""
    if not (servers := report["servers"]):
        return Protection(report["problems"])
    devices = [
        f"A fence device of {name} fails: {error}. Check `compute-nodes.{name}.bmc` and its secrets."
        for name, error in servers["fencing"].items()
    ]
    return Protection(
        [*report["problems"], *devices],
        servers["running"],
        servers["unprotected"],
        servers.get("racks", {}),
        report.get("age"),
    )
