"""What a service tells the other packages about itself: the constant `DECLARATION` in its folder."""

from collections.abc import Callable, Container, Iterable
from dataclasses import dataclass
from typing import Any

from quorate.cluster.model import Cluster, Services
from quorate.services.parts import Part

Table = tuple[str, str]
"""A database, and a table in it."""


@dataclass(frozen=True)
class Command:
    """An argument list that runs as root, or through the command `under`."""

    words: tuple[str, ...]
    under: tuple[str, ...] = ()
    input: str = ""
    successes: tuple[int, ...] = (0,)


def manage(project: str, *words: str, successes: tuple[int, ...] = (0,)) -> Command:
    """A command of a project's own tool, as its user."""
    return Command((f"{project}-manage", *words), ("runuser", "--user", project, "--"), successes=successes)


@dataclass(frozen=True)
class Task:
    """Idempotent commands for one host of the service, or for each of `hosts`."""

    title: str
    commands: tuple[Command, ...]
    hosts: tuple[str, ...] = ()
    unless: tuple[Command, str] | None = None
    """A command, and its output on a host that doesn't need the task."""
    done: str = ""
    """The line of progress, after the name of a host."""
    is_last: bool = False
    """Whether it needs the results of other services' tasks."""


@dataclass(frozen=True)
class Restored:
    """The cloud after a restore."""

    tables: Container[Table]
    """Those that the backup has replaced."""
    compute_nodes: tuple[str, ...]
    """Those that are reachable."""
    servers: tuple[str, ...]
    """Those that both Nova and a compute node have."""
    knows_all_servers: bool
    """Whether Nova certainly has a record of each server on the compute nodes."""


@dataclass(frozen=True)
class Declaration:
    """A service of the cluster file."""

    blueprint: Callable[[Any, Cluster], Part]
    """Its packages, files, resources and ports, for its section of the cluster file."""
    cache_user: str = ""
    """Its system user, if it uses memcached."""
    probe: str = ""
    """Its client in drills: `MODULE:CLASS` in `quorate.drill.probes`."""
    probe_needs_server: bool = False
    """Whether that client needs the first server with its volume."""
    lab_gibibytes: Callable[[Services], int] = lambda _: 2
    """The least memory of a controller in the lab."""
    after_restore: Callable[[Restored], Iterable[Task]] = lambda _: ()
    """What makes its state outside the database agree with restored tables."""
    purge: tuple[Command, ...] = ()
    """Removes the rows that were deleted over `{days}` ago, which is `{before}` a moment in UTC."""
