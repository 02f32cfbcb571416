"""What each configuration has to offer: how it is set up, and how to find out about its state."""

import dataclasses
from typing import Protocol

from bench.shared.place import Place

from quorate.drill.audit.phases import Signs
from quorate.drill.faults import FAULTS, Fault
from quorate.progress import Progress
from quorate.site import Site

STANDBY = dataclasses.replace(FAULTS["standby"], description="{target} is in standby")
"""Planned work with Pacemaker. It lasts as long as the trial requires."""


class Configuration(Protocol):
    """One way to make the database highly available. Each instance names its source in its module."""

    @property
    def title(self) -> str:
        """A few words for the report."""
        ...

    @property
    def counterpart(self) -> str:
        """The configuration of Quorate with the same kind of replication."""
        ...

    @property
    def cluster_file(self) -> str:
        """The example from which the lab gets its nodes, networks and addresses."""
        ...

    @property
    def packages(self) -> tuple[str, ...]:
        """The Debian packages that it needs besides those of the cluster file."""
        ...

    @property
    def server(self) -> str:
        """Pacemaker's resource that runs MariaDB; empty without one."""
        ...

    @property
    def planned(self) -> Fault:
        """Planned work: `inject` takes the active node out of service, `heal` returns it."""
        ...

    def set_up(self, site: Site, progress: Progress) -> None:
        """Configures the new nodes and starts the database. Raises QuorateError."""
        ...

    def signs(self, site: Site) -> Signs:
        """The messages in the journals that end each phase of a failover."""
        ...

    async def active(self, place: Place) -> str:
        """The node whose MariaDB executes the clients' statements. Raises HostError if there is none."""
        ...

    async def missing(self, place: Place) -> list[str]:
        """What is missing until the next failure can be survived, in sentences. Raises HostError."""
        ...

    async def tidy(self, place: Place) -> None:
        """Clears the record of failures that are over, as an operator does. Raises HostError."""
        ...
