"""The unprotected servers at the last `quorate status`. `quorate check` reads no host, so it depends on this."""

import time
from pathlib import Path

from quorate.backup import records
from quorate.backup.catalogue import moment
from quorate.live.protection import Protection

FILE = "servers.json"


def record(folder: Path, found: Protection) -> None:
    """Stores the result in the state folder. The previous one stays while the servers aren't counted."""
    if found.running is not None:
        records.write(folder / FILE, time.time(), " ".join([found.summary, *found.warnings]) if found.warnings else "")


def problem(folder: Path) -> str:
    """Empty if all were protected, or if nothing is known."""
    last = records.read(folder / FILE)
    return f"`quorate status` reported at {moment(last.time)}: {last.problem}" if last and last.problem else ""
