"""The state of one part of a cloud."""

import json
import os
import time
from dataclasses import dataclass, field

from quorate.node.health.marks import FOLDER

HEALTHY, WARNING, DEGRADED, DOWN, UNKNOWN = "healthy", "warning", "degraded", "down", "unknown"
"""With `DEGRADED` users are served, but one more failure may end that. With `DOWN` some aren't served."""
FILE = f"{FOLDER}/conditions.json"
OLD = 10
"""Seconds after which that file means nothing. Each controller writes it once a second."""


@dataclass(frozen=True)
class Condition:
    """Kind, name and host identify the part, such as `store`, `volumes`, `cmp1`."""

    kind: str
    name: str
    host: str = ""
    state: str = HEALTHY
    text: str = ""
    """Sentences for the operator. Empty if another condition explains this one. Several may have the same."""
    is_local: bool = False
    """Other hosts prove that the cause is at this host. Only then does it help to move work away."""
    seconds: int = 0
    """For how long `is_fault` and `is_local` have been the same."""
    figures: dict[str, float] = field(default_factory=dict)
    """By the name of their metric."""
    in_standby: bool = False
    """The monitor has put the host into standby for this fault."""

    @property
    def is_fault(self) -> bool:
        """Unknown is one, too."""
        return self.state not in (HEALTHY, WARNING)


def read(path: str = FILE) -> list[Condition] | None:
    """Those of this controller's monitor. None if they are missing or old."""
    try:
        with open(path, encoding="utf-8") as file:
            is_old = abs(time.time() - os.fstat(file.fileno()).st_mtime) > OLD
            return None if is_old else [Condition(**each) for each in json.load(file)]
    except (OSError, ValueError, TypeError):
        return None


def write(path: str, content: object) -> None:
    """Replaces a JSON file in one step."""
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        file.write(json.dumps(content))
    os.replace(file.name, path)
