"""Makes a backup of the database if one is due. A timer starts this program every few minutes on the database's hosts.

Only the node with the running database does anything; in a Galera cluster, one of the nodes (`turns`). Whether a backup
is due depends on the latest one in the target, so the schedule goes on after a failover, and a missed backup is made as
soon as possible.

After each new backup the node deletes old ones with a signature of the schedule, and what is left of interrupted ones.
Once a week it verifies the new one (`verification`). `scheduled_logs` copies the changes, and `scheduled_images` the
images.

Arguments: the folder with the configuration and the keys; and a file for the result, which `quorate status` reads. The
result of the last verification is beside it.
"""

from __future__ import annotations

import contextlib
import os
import sys
import time

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from typing import Any

    from quorate.node import backup, logs, marks, turns, verification
    from quorate.node.schedule import DATA, DESCRIPTION, Schedule, moment, read, recorded
else:  # in the same folder
    import backup
    import logs
    import marks
    import turns
    import verification
    from schedule import DATA, DESCRIPTION, Schedule, moment, read, recorded

RETRY = 900
"""Seconds after a failure until the next attempt."""
EARLY = 150
"""Seconds that a backup may be early, so that it isn't late by the whole interval of the timer."""
TURN = 600
"""Seconds that each server of a Galera cluster leaves to the one before it, from when it first found a backup due."""
VERIFIED = "backup-verified.json"


def main(folder: str, result: str) -> None:
    """Makes a backup if the database runs here and one is due."""
    schedule = Schedule(folder)
    now, known = time.time(), read(result)
    verification.clear(schedule)
    if (turn := turns.turn(schedule)) is None:
        return
    every = schedule.settings["every"] - EARLY
    if 0 <= now - known.get("latest", 0) < every or (known.get("problem") and 0 <= now - known["tried"] < RETRY):
        return
    verified = os.path.join(os.path.dirname(result), VERIFIED)
    last, key = read(verified), ""
    with recorded(result, known):
        found = schedule.complete()
        known["latest"] = moment(found[-1]) if found else 0
        if now - known["latest"] < every:
            known.pop("due", None)
            return
        is_turn_of_others = 0 <= now - known.setdefault("due", now) < turn * TURN
        if not is_turn_of_others and (name := turns.begin(schedule)):
            key, public = verification.new_key() if verification.is_due(schedule, last) else ("", "")
            made = make(schedule, name, [public] if key else [])
            known["latest"] = moment(name)
            del known["due"]
            prune(schedule)
    if key:
        with recorded(verified, last):
            verification.verify(schedule, made, key)
            last["latest"] = time.time()


def make(schedule: Schedule, name: str, more_keys: list[str]) -> dict[str, Any]:
    """Makes a backup, and returns its description. An incomplete one is deleted."""
    try:
        request = {"socket": schedule.socket, "more_keys": more_keys}
        answer = schedule.store(schedule.at(name, DATA), backup.__file__, request)
        answer["position"] = position(schedule.socket, answer["position"])
        content = {"name": name, "cluster": schedule.settings["cluster"], **answer}
        schedule.write(schedule.at(name, DESCRIPTION), content)
    except BaseException:
        with contextlib.suppress(backup.Failed, OSError):
            schedule.ask("purge", schedule.at(name))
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


def prune(schedule: Schedule) -> None:
    """Deletes old backups of the schedule, but never the latest two: changes may still be added to both."""
    if keep := schedule.settings["keep"]:
        latest = schedule.complete()[-2:]
        for name in schedule.names():
            if time.time() - moment(name) > keep and name not in latest and is_unneeded(schedule, name):
                schedule.ask("purge", schedule.at(name))


def is_unneeded(schedule: Schedule, name: str) -> bool:
    """Whether a backup was made by the schedule, on any node; or is incomplete, for example after a failover."""
    files = schedule.ask("lsf", schedule.at(name)).decode().splitlines()
    if DESCRIPTION in files:
        return schedule.opened(schedule.ask("cat", schedule.at(name, DESCRIPTION))).get("name") == name
    return bool(files)


if __name__ == "__main__":
    main(*sys.argv[1:])
