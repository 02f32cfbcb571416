"""Failed and old backups, as far as the state folder knows. `quorate check` reads no host, so it depends on this.

`quorate backup` records its own result. `quorate status` records what it has found wrong with the schedule.
"""

import contextlib
import time
from collections.abc import Sequence
from pathlib import Path

from quorate.backup import records
from quorate.backup.catalogue import moment
from quorate.errors import QuorateError

OWN, SCHEDULED = "backup-made.json", "backup-schedule.json"
LONGEST = 7
"""Days after which a backup is old, if there is no schedule."""


def recorded(folder: Path) -> contextlib.AbstractContextManager[None]:
    """Records the result of `quorate backup`."""
    return records.recorded(folder / OWN, QuorateError)


def observed(folder: Path, warnings: Sequence[str]) -> None:
    """Records the warnings about a schedule."""
    records.write(folder / SCHEDULED, time.time(), " ".join(warnings))


def problem(folder: Path, now: float, *, has_schedule: bool) -> str:
    """Why there is no recent backup. Empty if there is one, or if nothing is known."""
    last = records.read(folder / (SCHEDULED if has_schedule else OWN))
    if last is None:
        return ""
    if has_schedule:
        return last.problem and f"`quorate status` reported at {moment(last.time)}: {last.problem}"
    if last.problem:
        return f"the last backup has failed at {moment(last.time)}: {last.problem}"
    days = int((now - last.time) / 86400)
    return f"the latest backup is {days} days old" if days > LONGEST else ""
