"""Makes a backup of the database if one is due. A timer starts this program every few minutes on the database's hosts.

Only the node with the running database does anything; in a Galera cluster, one of the nodes (`turns`). Whether a backup
is due depends on the latest one in the target, so the schedule goes on after a failover, and a missed backup is made as
soon as possible.

Once a week the node verifies the new backup (`verification`). Then it deletes old ones (`retention`), and what is left
of interrupted ones. `scheduled_logs` copies the changes, and `scheduled_images` the images. If changes are missing, a
backup is due earlier.

Nodes don't have the key of the backups, with which an attacker there could read all of them. So the backup that is to
be verified is encrypted for a second key as well. That key is new, exists only in memory, and ends with this process.

Arguments: the folder with the configuration and the keys; and a file for the result, which `quorate status` reads. The
results of the last verification and of the last copy of changes are beside it.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import subprocess
import sys
import time

from quorate.node.backups import backup, logs, making, retention, scratch, turns
from quorate.node.backups.archive import DESCRIPTION, began
from quorate.node.backups.schedule import Schedule, read, recorded
from quorate.node.backups.verification import Temporary
from quorate.node.shared.errors import Failed

TARGET_TIMEOUT = 900
"""Seconds for an answer of the target."""
WEEK = 7 * 86400
RETRY = 900
"""Seconds after a failure until the next attempt."""
EARLY = 150
"""Seconds that a backup may be early, so that it isn't late by the whole interval of the timer."""
TURN = 600
"""Seconds that each node of a Galera cluster leaves to the one before it, from when it first found a backup due."""
AFTER_GAP = 3600
"""Seconds from a backup to the next one, at most, if the changes after it are incomplete."""
VERIFIED, CHANGES = "backup-verified.json", "backup-logs.json"
GOOD = "verified.json"
"""In the folder of a backup that a node has verified."""


def main(folder: str, result: str) -> None:
    """Makes a backup if the database runs here and one is due."""
    schedule = Schedule(folder, TARGET_TIMEOUT)
    now, known = time.time(), read(result)
    scratch.clear(scratch.Scratch(schedule.settings["scratch"]), {})  # after an interrupted verification
    if (turn := turns.turn(schedule)) is None:
        return
    every = schedule.settings["every"]
    if gap := read(os.path.join(os.path.dirname(result), CHANGES)).get("gap"):
        every = min(every, AFTER_GAP) if began(gap) >= known.get("latest", 0) else every
    every -= EARLY
    if 0 <= now - known.get("latest", 0) < every or (known.get("problem") and 0 <= now - known["tried"] < RETRY):
        return
    verified = os.path.join(os.path.dirname(result), VERIFIED)
    last, key, name = read(verified), "", None
    with recorded(result, known):
        latest = asyncio.run(schedule.archive.latest())
        known["latest"] = began(latest) if latest else 0
        if now - known["latest"] < every:
            known.pop("due", None)
            return
        running = logs.installations_of(schedule.socket)[0]
        is_turn_of_others = 0 <= now - known.setdefault("due", now) < turn * TURN
        if not is_turn_of_others and (name := asyncio.run(turns.begin(schedule))):
            # At the backup after this one, this host's last good result must not be over a week old.
            is_due = not 0 <= now - last.get("latest", 0) < WEEK - schedule.settings["every"]
            key = keygen("") if is_due or asyncio.run(lacks_verified(schedule, running)) else ""
            asyncio.run(make(schedule, name, [keygen(key, "-y").strip()] if key else []))
            known["latest"] = began(name)
            del known["due"]
    if name and key:
        with recorded(verified, last):
            backup.run_when_idle([os.getpid()], True)
            asyncio.run(Temporary(schedule.runner, schedule.settings["scratch"]).verify(schedule.archive, name, key))
            asyncio.run(schedule.archive.write(name, GOOD, {"verified": name}))
            last["latest"] = time.time()
    if name:
        with recorded(result, known):
            asyncio.run(prune(schedule, running))


async def make(schedule: Schedule, name: str, more_keys: list[str]) -> None:
    """Makes a backup. An incomplete one is deleted, or repeated failures would fill the target."""
    try:
        await making.make(schedule.archive, schedule.runner, schedule.socket, name, more_keys)
    except BaseException:
        with contextlib.suppress(Failed, OSError):
            await schedule.delete(name)
        raise


def keygen(text: str, *options: str) -> str:
    """A new secret key of age(1). With `-y`, the public key of the one in `text`."""
    done = subprocess.run(("age-keygen", *options), input=text, capture_output=True, encoding="utf-8")
    if done.returncode:
        raise Failed(done.stderr.strip())
    return done.stdout


async def saved(schedule: Schedule) -> list[retention.Saved]:
    """All complete backups, oldest first."""
    archive, found = schedule.archive, []
    texts = await schedule.target.texts(archive.cluster, f"*/{DESCRIPTION}", f"*/{GOOD}")
    for name in await archive.names():
        if (text := texts.get(f"{name}/{DESCRIPTION}")) is not None:
            content = archive.keys.opened(text)
            is_own = content.get("name") == name
            is_verified = archive.keys.opened(texts.get(f"{name}/{GOOD}", b"")).get("verified") == name
            named = content.get("installations", ()) if is_own else ()
            found.append(retention.Saved(name, began(name), is_own, named, is_verified))
    return found


async def lacks_verified(schedule: Schedule, running: int) -> bool:
    """Whether old backups wait for a verification before they can be deleted."""
    return bool(schedule.settings["keep"]) and not retention.last_verified(await saved(schedule), running)


async def prune(schedule: Schedule, running: int) -> None:
    """Deletes old backups, also incomplete ones, as a failover leaves them."""
    await schedule.abort_uploads()
    if keep := schedule.settings["keep"]:
        backups, before = await saved(schedule), time.time() - keep
        old = {name for name in await schedule.archive.names() if began(name) < before}
        for name in retention.unneeded(backups, running, before):
            await schedule.delete(name)
        for name in old - {each.name for each in backups}:
            if DESCRIPTION not in await schedule.target.names(schedule.archive.path(name)):  # or has just ended
                await schedule.delete(name)


if __name__ == "__main__":
    main(*sys.argv[1:])
