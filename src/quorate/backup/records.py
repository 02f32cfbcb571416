"""Small files in the state folder, each with the last result of something."""

import contextlib
import json
from pathlib import Path
from typing import NamedTuple


class Record(NamedTuple):
    """A result."""

    time: float
    """Seconds since 1970."""
    problem: str
    """Empty after a success."""


def read(path: Path) -> Record | None:
    """None if the file is missing or damaged."""
    try:
        content = json.loads(path.read_text())
        return Record(float(content["time"]), str(content["problem"]))
    except (OSError, ValueError, TypeError, KeyError):
        return None


def write(path: Path, time: float, problem: str) -> None:
    """Replaces the file. A full or read-only folder must not hide the result of the command itself."""
    with contextlib.suppress(OSError):
        new = path.with_suffix(".new")
        new.write_text(json.dumps({"time": time, "problem": problem}))
        new.replace(path)
