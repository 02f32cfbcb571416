"""The definition of a drill, and the errors that end it without a verdict."""

import itertools
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from quorate import live
from quorate.cluster.model import Cluster
from quorate.design.model import Design
from quorate.drill.audit.fencing import BmcLog
from quorate.drill.faults import Fault, Tools
from quorate.drill.probes.by_service import OF_FIRST_SERVER, PROBES
from quorate.drill.server.first import FirstServer
from quorate.errors import HostError, InputError, QuorateError
from quorate.hosts import Host, Hosts

REPAIR_LIMIT = 180.0


@dataclass(frozen=True)
class Drill:
    """A drill and its site."""

    fault: Fault
    on: str
    """The target, as described in `drill.faults.targets`."""
    cluster: Cluster
    design: Design
    hosts: Hosts
    tools: Tools
    bmcs: BmcLog
    reports: Path
    """The folder for the drills' own folders."""
    secret: Callable[[str], str]
    """Returns a secret of the site by its name."""
    authority: Path
    """The file with the CA certificates that TLS clients trust."""
    probe: tuple[str, ...] = ()
    """The services to probe; empty: all that have a probe."""
    rates: Mapping[str, float] = field(default_factory=dict)
    """Operations per second by service, if not the default of its probe."""
    thorough: bool = True
    """Both replicas of each volume are read and compared, which needs a planned switch-over each."""
    patience: float = REPAIR_LIMIT
    """Seconds in which the cluster must be ready again, first by itself, then after the drill has healed the fault.
    Machines that take minutes to boot need more."""
    guarded: bool = False
    """A second failure also ends a drill in a lab. On a real cluster it always does (`drill.run.guard`)."""
    internal_authority: Path = Path()
    """The file with the CA of the database's certificate."""
    server: FirstServer | None = None
    """The first server, if the cloud has one."""
    servers: int = 0
    """The number of new servers to request during the fault (`drill.server.batch`)."""
    file: Path = Path()
    """The cluster file, for the commands that a fault interrupts."""

    def probed(self) -> tuple[str, ...]:
        """The services to probe, in start order.

        Raises:
            InputError: a requested service doesn't exist or has no probe, or no service has one.
        """
        possible = with_probe(self.design, self.server)
        available = [name for name in possible if name not in self.fault.unprobed]
        for name in (*self.probe, *self.rates):
            if name in self.fault.unprobed and name not in self.probe:
                continue
            if name not in available:
                what = f"there is no service `{name}`"
                if name in self.design.services:
                    why = "loses its data" if name in self.fault.unprobed else "has no probe"
                    if name in OF_FIRST_SERVER and name not in possible:
                        why = "has a probe only after `quorate demo` has created the first server with a volume"
                    what = f"`{name}` {why}"
                raise InputError(what, todo=f"choose from: {', '.join(available)}")
        chosen = tuple(name for name in available if not self.probe or name in self.probe)
        if not chosen:
            raise InputError("no service of this cluster has a probe, so a drill could measure nothing")
        return chosen


def with_probe(design: Design, server: FirstServer | None) -> list[str]:
    """The services that have a probe, in start order."""
    has_volume = server is not None and server.has_volume
    return [name for name in design.services if name in PROBES and (has_volume or name not in OF_FIRST_SERVER)]


def new_folder(reports: Path, name: str, now: datetime) -> Path:
    """Makes the folder of a drill or of a series, `TIME-NAME`; further ones of the same second get a number."""
    for number in itertools.count(1):
        folder = reports / f"{now:%Y%m%dT%H%M%SZ}-{name}{f'-{number}' if number > 1 else ''}"
        try:
            folder.mkdir(parents=True, mode=0o700)
        except FileExistsError:
            continue
        return folder
    raise AssertionError("unreachable: count() is endless")


class DrillStopped(QuorateError):
    """A drill ended without a verdict."""

    folder: str = ""
    """The drill's folder."""


class Aborted(DrillStopped):
    """A safety check ended the drill."""


class Interrupted(DrillStopped):
    """The drill was interrupted: Ctrl-C, SIGTERM or a closed terminal."""

    exit_status = 130


async def active_host(drill: Drill, service: str) -> Host:
    """The active node of a service. Raises HostError if there is none."""
    node = (await live.read(drill.hosts, drill.design)).active.get(service)
    if node is None:
        raise HostError(f"{service} is active on no node", todo="`quorate status` shows the reason.")
    return await drill.hosts.host(node)
