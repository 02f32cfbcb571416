"""Makes a backup of the database if one is due. A timer starts this program every few minutes on the database's hosts.

Only the node with the running database does anything; in a Galera cluster, one of the nodes (`turns`). Whether a backup
is due depends on the latest one in the target, so the schedule goes on after a failover, and a missed backup is made as
soon as possible.

Once a week the node verifies the new backup (`verification`). Then it deletes old ones (`retention`), and what is left
of interrupted ones. `scheduled_logs` copies the changes, and `scheduled_images` the images. If changes are missing, a
backup is due earlier.

Arguments: the folder with the configuration and the keys; and a file for the result, which `quorate status` reads. The
results of the last verification and of the last copy of changes are beside it.
"""

from __future__ import annotations

import contextlib
import os
import sys
import time

from quorate.node.backups import backup, logs, marks, retention, turns, verification
from quorate.node.backups.schedule import DATA, DESCRIPTION, Schedule, moment, read, recorded
from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from typing import Any


RETRY = 900
"""Seconds after a failure until the next attempt."""
EARLY = 150
"""Seconds that a backup may be early, so that it isn't late by the whole interval of the timer."""
TURN = 600
"""Seconds that each server of a Galera cluster leaves to the one before it, from when it first found a backup due."""
AFTER_GAP = 3600
"""Seconds from a backup to the next one, at most, if the changes after it are incomplete."""
VERIFIED, CHANGES = "backup-verified.json", "backup-logs.json"
GOOD = "verified.json"
"""In the folder of a backup that a node has verified."""


def main(folder: str, result: str) -> None:
    """Makes a backup if the database runs here and one is due."""
    schedule = Schedule(folder)
    now, known = time.time(), read(result)
    verification.clear(schedule)
    if (turn := turns.turn(schedule)) is None:
        return
    every = schedule.settings["every"]
    if gap := read(os.path.join(os.path.dirname(result), CHANGES)).get("gap"):
        every = min(every, AFTER_GAP) if moment(gap) >= known.get("latest", 0) else every
    every -= EARLY
    if 0 <= now - known.get("latest", 0) < every or (known.get("problem") and 0 <= now - known["tried"] < RETRY):
        return
    verified = os.path.join(os.path.dirname(result), VERIFIED)
    last, key, made = read(verified), "", None
    with recorded(result, known):
        found = schedule.complete()
        known["latest"] = moment(found[-1]) if found else 0
        if now - known["latest"] < every:
            known.pop("due", None)
            return
        is_turn_of_others = 0 <= now - known.setdefault("due", now) < turn * TURN
        if not is_turn_of_others and (name := turns.begin(schedule)):
            is_due = verification.is_due(schedule, last) or lacks_verified(schedule)
            key, public = verification.new_key() if is_due else ("", "")
            made = make(schedule, name, [public] if key else [])
            known["latest"] = moment(name)
            del known["due"]
    if made and key:
        with recorded(verified, last):
            verification.verify(schedule, made, key)
            schedule.write(schedule.at(made["name"], GOOD), {"verified": made["name"]})
            last["latest"] = time.time()
    if made:
        with recorded(result, known):
            prune(schedule, made["installations"][0])


def make(schedule: Schedule, name: str, more_keys: list[str]) -> dict[str, Any]:
    """Makes a backup, and returns its description. An incomplete one is deleted."""
    try:
        installations = logs.enrol(schedule.socket)
        request = {"socket": schedule.socket, "more_keys": more_keys}
        answer = schedule.store(schedule.at(name, DATA), backup.__name__, request)
        answer["position"] = position(schedule.socket, answer["position"])
        content = {"name": name, "cluster": schedule.settings["cluster"], "installations": installations, **answer}
        schedule.write(schedule.at(name, DESCRIPTION), content)
    except BaseException:
        with contextlib.suppress(Failed, OSError):
            schedule.delete(name)
        raise
    return content


def position(socket: str, last: list[Any] | None) -> dict[str, Any] | None:
    """The backup's last commit in the binary logs, if there are any."""
    if last:
        server = logs.list_(socket)
        for number, each in enumerate(server["logs"]):
            if each["log"] == last[0]:
                place = {**each, "end": last[1]}
                until = [*server["logs"][:number], place]
                return place | ({"mark": marks.mark(server["folder"], until)} if server["has_marks"] else {})
    return None


def saved(schedule: Schedule) -> list[retention.Saved]:
    """All complete backups, oldest first."""
    texts, found = schedule.texts("", f"*/{DESCRIPTION}", f"*/{GOOD}"), []
    for name in schedule.names():
        if (text := texts.get(f"{name}/{DESCRIPTION}")) is not None:
            content = schedule.opened(text)
            is_own = content.get("name") == name
            is_verified = schedule.opened(texts.get(f"{name}/{GOOD}", b"")).get("verified") == name
            named = content.get("installations", ()) if is_own else ()
            found.append(retention.Saved(name, moment(name), is_own, named, is_verified))
    return found


def lacks_verified(schedule: Schedule) -> bool:
    """Whether old backups wait for a verification before they can be deleted."""
    running = logs.installations_of(schedule.socket)[0]
    return bool(schedule.settings["keep"]) and not retention.last_verified(saved(schedule), running)


def prune(schedule: Schedule, running: int) -> None:
    """Deletes old backups, also incomplete ones, as a failover leaves them."""
    schedule.abort_uploads()
    if keep := schedule.settings["keep"]:
        backups, before = saved(schedule), time.time() - keep
        incomplete = {name for name in schedule.names() if moment(name) < before} - {each.name for each in backups}
        for name in retention.unneeded(backups, running, before):
            schedule.delete(name)
        for name in incomplete:
            if DESCRIPTION not in schedule.ask("lsf", schedule.at(name)).decode().splitlines():  # or has just ended
                schedule.delete(name)


if __name__ == "__main__":
    main(*sys.argv[1:])
