"""The unprotected servers and pools at the last `quorate status`. `quorate check` reads no host."""

import time
from collections.abc import Iterable
from pathlib import Path

from quorate.backup import records
from quorate.backup.catalogue import moment
from quorate.live.protection import Protection
from quorate.node.health.conditions import Condition

FILE, POOLS = "servers.json", "pools.json"


def record(folder: Path, found: Protection | None, parts: Iterable[Condition] = ()) -> None:
    """Stores the results in the state folder. A previous one stays while its subject is unknown."""
    if found and found.running is not None:
        records.write(folder / FILE, time.time(), " ".join([found.summary, *found.warnings]) if found.warnings else "")
    if pools := {each.text for each in parts if each.kind == "pool"}:
        records.write(folder / POOLS, time.time(), " ".join(sorted(pools - {""})))


def problem(folder: Path, file: str = FILE) -> str:
    """Empty if all were protected, or if nothing is known."""
    last = records.read(folder / file)
    return f"`quorate status` reported at {moment(last.time)}: {last.problem}" if last and last.problem else ""
