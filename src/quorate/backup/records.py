"""Small files in the state folder, each with the last result of a backup command."""

import contextlib
import json
import time
from collections.abc import Iterator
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


@contextlib.contextmanager
def recorded(path: Path, failure: type[Exception]) -> Iterator[None]:
    """Records a success, or an error of this type."""
    try:
        yield
    except failure as error:
        write(path, time.time(), str(error))
        raise
    write(path, time.time(), "")


def write(path: Path, moment: float, problem: str) -> None:
    """Replaces the file. A full or read-only folder must not hide the result of the command itself."""
    with contextlib.suppress(OSError):
        new = path.with_suffix(".new")
        new.write_text(json.dumps({"time": moment, "problem": problem}))
        new.replace(path)
