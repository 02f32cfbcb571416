"""A saved drill: `drill.json` and the cluster file, written before the fault, so that the drill can be repeated.

`drill.json` has the target as nodes. A drill on `active:database` is repeated on the same node, after the database was
moved back there.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from quorate import __version__
from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.cluster.text import writing
from quorate.drill.faults.targets import Target
from quorate.drill.spec import Drill
from quorate.errors import InputError

NAME = "drill.json"
CLUSTER = "cluster.yaml"
VERSION = 1


@dataclass(frozen=True)
class DrillStep:
    """A fault and its target: one step of a series."""

    fault: str
    on: str
    serving: Mapping[str, str | None] = field(default_factory=dict, hash=False)
    """By service: the active node in the saved drill. A replay first moves the service there."""

    def __str__(self) -> str:
        return f"{self.fault} on {self.on}"


@dataclass(frozen=True)
class SavedDrill:
    """The content of `drill.json`."""

    drill: int
    """The version of the format."""
    made_by: str
    cluster: str
    fault: str
    on: str
    """The target as typed."""
    target: str
    """The target as nodes, or as a service on a node."""
    nodes: tuple[str, ...]
    serving: Mapping[str, str | None]
    """By service: the active node before the fault."""
    rates: Mapping[str, float]
    """By probed service: operations per second."""
    thorough: bool

    @property
    def step(self) -> DrillStep:
        """The step that repeats this drill."""
        return DrillStep(self.fault, self.target, self.serving)


def write(
    folder: Path, drill: Drill, target: Target, serving: Mapping[str, str | None], rates: dict[str, float]
) -> None:
    """Saves a drill, before its fault."""
    document = SavedDrill(
        drill=VERSION,
        made_by=f"quorate {__version__}",
        cluster=drill.cluster.name,
        fault=drill.fault.name,
        on=drill.on,
        target=pinned(target),
        nodes=target.nodes,
        serving=dict(serving),
        rates=rates,
        thorough=drill.thorough,
    )
    (folder / NAME).write_text(json.dumps(asdict(document), indent=2) + "\n")
    write_cluster(folder, drill.cluster)


def write_cluster(folder: Path, cluster: Cluster) -> None:
    """Saves the cluster file with every default in it."""
    (folder / CLUSTER).write_text(writing.write(cluster, {}))


def pinned(target: Target) -> str:
    """The value of `--on` for the same nodes."""
    if target.network:
        return str(target)
    if target.parts:
        return ",".join(target.parts)
    return f"{target.nodes[0]}:{target.service}" if target.service else ",".join(target.nodes)


def read(folder: Path) -> SavedDrill:
    """Reads `drill.json`. Raises InputError."""
    document = document_of(folder / NAME)
    try:
        if document["drill"] != VERSION:
            raise InputError(
                f"this version of Quorate can't repeat drills saved in format {document['drill']}",
                where=str(folder / NAME),
            )
        return SavedDrill(**{**document, "nodes": tuple(document["nodes"])})
    except (KeyError, TypeError):
        raise InputError("not a saved drill", where=str(folder / NAME)) from None


def read_cluster(folder: Path) -> Cluster:
    """Reads the cluster file of a saved drill. Raises InputError."""
    file = folder / CLUSTER
    try:
        return load(file.read_bytes(), str(file))
    except OSError as error:
        raise InputError(f"can't read the file: {error.strerror}", where=str(file)) from None


def document_of(file: Path) -> dict[str, Any]:
    """Reads a JSON object from a file. Raises InputError."""
    try:
        document = json.loads(file.read_bytes())
    except OSError as error:
        raise InputError(f"can't read the file: {error.strerror}", where=str(file)) from None
    except ValueError as error:
        raise InputError(f"not valid JSON: {error}", where=str(file)) from None
    if not isinstance(document, dict):
        raise InputError("not a JSON object", where=str(file))
    return document
