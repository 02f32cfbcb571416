"""Scheduled backups that are missing, old or have failed, and changes or images that aren't copied.

The cluster works without them, so these are warnings.
"""

import contextlib
import json
from collections.abc import Mapping

from quorate.design.model import Design
from quorate.design.monitoring import TASKS
from quorate.live.state import Backups, State
from quorate.services.blocks.backup_schedule import (
    IMAGES_SERVICE,
    LOGS_SERVICE,
    SERVICE,
)
from quorate.services.database import mariadb

LATE = 2
"""A backup is old after so many intervals: at least one was missed."""
UNCOPIED = 300
"""Seconds after which changes should long have been copied. They are copied every minute, but a failover takes time."""
UNCOPIED_IMAGES = 2 * 3600
"""The same for images, which may be large."""


def hosts(design: Design) -> tuple[str, ...]:
    """The hosts with a schedule."""
    service = design.services.get(mariadb.NAME)
    return service.hosts if service and service.backup_every else ()


def results(design: Design, host: str) -> frozenset[str]:
    """The files in which a host records its last attempts."""
    return frozenset(path for unit in design.hosts[host].units for path in TASKS.get(unit.name, {}).values())


def read(texts: Mapping[str, Mapping[str, str]], path: str) -> dict[str, Backups]:
    """What the hosts have written about their last attempts. `texts` has the contents of files, by host and path."""
    found = {}
    for host, files in texts.items():
        with contextlib.suppress(ValueError, TypeError, KeyError):
            content = json.loads(files[path])
            latest = float(content["latest"]) if "latest" in content else 0
            found[host] = Backups(latest, float(content["tried"]), str(content["problem"]))
    return found


def warnings(design: Design, state: State, now: float) -> list[str]:
    """What is wrong with the schedule, each a sentence. Hosts that can't be asked may know of a later backup."""
    every = design.services[mariadb.NAME].backup_every if hosts(design) else None
    if not every:
        return []
    found = []
    if reason := _failure(state.backups, SERVICE):
        found.append(f"The last backup of the database has failed {reason}")
    if reason := _failure(state.verifications, SERVICE):
        found.append(f"The last verification of a backup has failed {reason}")
    if reason := _failure(state.image_copies, IMAGES_SERVICE):
        found.append(f"The last backup of new images has failed {reason}")
    made = latest(state.backups)
    copied = max(made, latest(state.changes))
    if made and state.changes and now - copied > UNCOPIED:
        minutes, reason = (now - copied) / 60, _failure(state.changes, LOGS_SERVICE)
        what = f"The changes of the database in the last {minutes:.0f} min aren't copied to the backups."
        found.append(f"{what} That has failed {reason}" if reason else what)
    if (images := latest(state.image_copies)) and now - images > UNCOPIED_IMAGES:
        found.append(f"The images of the last {(now - images) / 3600:.0f} h aren't copied to the backups.")
    if not made:
        found.append("There is no backup of the database yet. The first one begins within five minutes after a start.")
    elif now - made > LATE * every:
        hours = (now - made) / 3600
        found.append(
            f"The latest backup of the database is {hours:.0f} h old, but should be made every {every / 3600:g} h."
        )
    return found


def latest(known: Mapping[str, Backups]) -> float:
    """The latest success on any host. 0: there is none."""
    return max((each.latest for each in known.values()), default=0)


def _failure(known: Mapping[str, Backups], unit: str) -> str:
    """Where and why the last attempt has failed, if it has."""
    last = max(known, key=lambda host: known[host].tried, default="")
    problem = known[last].problem if last else ""
    return f"on {last}: {problem}. `journalctl -u {unit}` there has more." if problem else ""
