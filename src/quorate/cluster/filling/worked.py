"""Records the origin of every value of a cluster, and the values that are missing."""

from dataclasses import dataclass, field
from typing import Any, TypeVar

from quorate.cluster.findings import Path, Problem

T = TypeVar("T")


@dataclass
class Worked:
    """What the modules that fill in defaults have found."""

    origins: dict[Path, Path | str] = field(default_factory=dict)
    """For every value: its path in the file, or the reason for the default."""
    problems: list[Problem] = field(default_factory=list)
    """Missing values that have no default."""
    unknown: set[Path] = field(default_factory=set)
    """Paths of values that are unknown. The cluster has placeholders for them."""

    def choose(self, path: Path, written: T | None, default: T, why: str) -> T:
        """Returns the written value or else the default, and records its origin."""
        self.origins[path] = path if written is not None else why
        return default if written is None else written

    def given(self, path: Path, written: object, *keys: str) -> dict[str, Any]:
        """Returns those of a section's values that are written, and records their origins. They have no defaults."""
        found = {key: value for key in keys if (value := getattr(written, key)) is not None}
        self.origins.update({(*path, key): (*path, key) for key in found})
        return found

    def need(self, path: Path, written: T | None, instead: T, todo: str) -> T:
        """Returns the written value. If it is missing: records a problem and returns the placeholder `instead`."""
        self.origins[path] = path
        if written is not None:
            return written
        self.problems.append(Problem("missing", path, f"`{path[-1]}` is missing", todo=todo))
        self.unknown.add(path)
        return instead
