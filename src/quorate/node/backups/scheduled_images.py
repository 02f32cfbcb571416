"""Copies new images to the backups (`stored_images`). A timer starts this program about every minute on Glance's hosts.

Only a node with the mounted store does anything. If several have it, as with NFS, a lock in the store admits one.

Arguments: the folder with the configuration and the keys; and a file for the result, which `quorate status` reads.
"""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import os
import sys
import time
from collections.abc import Iterator

from quorate.node.backups import stored_images
from quorate.node.backups.schedule import Schedule, read, recorded, save

TARGET_TIMEOUT = 300
"""Seconds for an answer of the target."""
SETTLED = 10
"""Seconds without a write, after which an upload counts as complete. If it continues, the image is copied again."""
RECHECK = 300
"""Seconds between two looks into the target while the images stay the same."""


def main(folder: str, result: str) -> None:
    """Copies the images that the target lacks, if the store is mounted here."""
    schedule, known = Schedule(folder, TARGET_TIMEOUT, "images.json"), read(result)
    if not os.path.ismount(schedule.settings["images"]["mount"]):
        return
    seen = f"{result}.seen"  # too large for the result
    is_recent = not known.get("problem") and 0 <= time.time() - known.get("latest", 0) < RECHECK
    with recorded(result, known), locked(**schedule.settings["images"]) as is_alone:
        now, store = time.time(), stored_images.Store(schedule.runner, **schedule.settings["images"])
        found = asyncio.run(store.images()) or {}
        current = {name: changed for name, changed in found.items() if abs(now - changed / 1e9) > SETTLED}
        if not is_alone or (is_recent and current == read(seen)):
            return
        if latest := asyncio.run(schedule.archive.latest()):
            asyncio.run(stored_images.copy(schedule.archive, store, latest, current, read(seen)))
            save(seen, current)
            known["latest"] = now
            if schedule.settings["keep"] and known.get("pruned") != latest:
                asyncio.run(stored_images.prune(schedule.archive))
                known["pruned"] = latest


@contextlib.contextmanager
def locked(folder: str, mount: str) -> Iterator[bool]:
    """Tries to take the lock. Opens it as the store's owner: NFS may not admit root, which must not follow links."""
    own = os.geteuid()
    os.seteuid(own or os.stat(mount).st_uid)
    try:
        lock = os.open(f"{folder}.backup-lock", os.O_WRONLY | os.O_CREAT, 0o600)
    finally:
        os.seteuid(own)
    with open(lock, "wb"):
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            yield False
        else:
            yield True


if __name__ == "__main__":
    main(*sys.argv[1:])
