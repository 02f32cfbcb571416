"""Time synchronisation: chrony for hosts without any, and warnings about clocks. Nothing here stops `apply`."""

import asyncio
import contextlib
import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import ClassVar

from quorate import node
from quorate.errors import HostError
from quorate.hosts import CommandFailed, Hosts
from quorate.hosts.facts import Clock, Request
from quorate.hosts.turns import in_turns
from quorate.progress import Say
from quorate.steps.host.packages import install
from quorate.steps.step import Phase, View

PACKAGES = frozenset({"chrony", "ntpsec", "openntpd", "ntpd-rs", "systemd-timesyncd"})
"""Time daemons. A host can have only one, and `apply` removes no package."""
TOLERANCE = 1.0
"""Seconds between two clocks."""
ANSWER_LIMIT = 15.0


@dataclass(frozen=True)
class InstallChrony:
    """Installs chrony, which starts with the time servers from DHCP and Debian's pool."""

    host: str
    phase: ClassVar[Phase] = Phase.PACKAGES
    title: ClassVar[str] = "install chrony"

    def requests(self) -> Mapping[str, Request]:
        """The clock, and the installed time daemons."""
        return {self.host: Request(clock=True, packages=PACKAGES)}

    def differs(self, view: View) -> str | None:
        """Due if nothing sets the host's clock. A daemon that an operator has stopped stays so."""
        clock, installed = view[self.host].clock, PACKAGES & view[self.host].packages.keys()
        return None if not clock or clock.has_daemon or clock.is_synchronised or installed else "no time daemon runs"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Installs it if possible: a cluster that works may have no access to packages."""
        try:
            await install(await hosts.host(self.host), ("chrony",))
        except CommandFailed as error:
            say(f"{self.host}: continuing without chrony: {error.what}")


@dataclass(frozen=True)
class Reading:
    """A host's clock. It is between `least` and `most` seconds ahead of this machine's: a slow answer widens that."""

    host: str
    clock: Clock
    least: float
    most: float

    def gap(self, other: "Reading") -> float:
        """Seconds by which the clocks surely differ, if positive."""
        return max(self.least - other.most, other.least - self.most)


async def look(hosts: Hosts, controllers: Collection[str], compute_nodes: Collection[str]) -> list[str]:
    """Warnings about the clocks of the hosts that answer. None in a lab, where no controller has its own clock."""

    async def read(name: str) -> Reading | None:
        with contextlib.suppress(HostError, TimeoutError):
            async with asyncio.timeout(ANSWER_LIMIT):
                host = await hosts.host(name)
                asked = time.time()
                answer = await host.python(node.program("inspection/clock"), {})
            if answer["clock"]:
                return Reading(name, Clock(**answer["clock"]), answer["time"] - time.time(), answer["time"] - asked)
        return None

    if any(readings := await in_turns(hosts, controllers, read)):
        readings += await in_turns(hosts, compute_nodes, read)
    return list(warnings([each for each in readings if each]))


def warnings(readings: Sequence[Reading]) -> Iterator[str]:
    """Clocks that nothing corrects, and those that differ from most others. Pure."""
    adrift = [each for each in readings if not each.clock.is_synchronised]
    if names := ", ".join(each.host for each in adrift if not each.clock.has_daemon):
        yield (
            f"No time daemon runs on {names}. `quorate apply` installs chrony on a host without one. To start an "
            "installed one, run there: timedatectl set-ntp true"
        )
    if names := ", ".join(each.host for each in adrift if each.clock.has_daemon):
        yield (
            f"The time daemon on {names} hasn't synchronised the clock yet. If that lasts, give it a time server that "
            "it can reach. For chrony, add `server ADDRESS iburst` to /etc/chrony/chrony.conf, and restart it."
        )

    def doubt(one: Reading) -> tuple[bool, int]:
        return not one.clock.is_synchronised, sum(one.gap(other) > TOLERANCE for other in readings)

    agreeing: list[Reading] = []
    for each in sorted(readings, key=doubt):
        other = max(agreeing, key=each.gap, default=None)
        if other is None or each.gap(other) <= TOLERANCE:
            agreeing.append(each)
            continue
        side = "ahead of" if each.least > other.most else "behind"
        yield (
            f"The clock of {each.host} is at least {each.gap(other):.1f} s {side} that of {other.host}, so services "
            "may reject tokens or count each other as down. Give all hosts the same time servers. With chrony, "
            "`chronyc makestep` then corrects a clock at once."
        )
