"""Copies new images to the target of the backups. A timer starts this program about every minute on Glance's hosts.

Only a node with the mounted store does anything. If several have it, as with NFS, a lock in the store admits one.

The copies are those of `quorate.backup.images`, and each side uses those of the other. The latest backup gets a list of
all images that have existed since it was made, because any moment after it can be restored.

Arguments: the folder with the configuration and the keys; and a file for the result, which `quorate status` reads.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import secrets
import sys
import time

from quorate.node.backups import images
from quorate.node.backups.rclone import PARTIAL
from quorate.node.backups.schedule import Schedule, read, recorded, save
from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Collection, Iterator
    from typing import Any

    Copies = dict[str, dict[str, Any]]
    """By image ID: the fields of `quorate.backup.images.Stored`."""

TARGET_TIMEOUT = 300
"""Seconds for an answer of the target."""
SETTLED = 10
"""Seconds without a write, after which an upload counts as complete. If it continues, the image is copied again."""
RECHECK = 300
"""Seconds between two looks into the target while the images stay the same."""
LISTS = (images.LIST, images.SCHEDULED_LIST + PARTIAL, images.SCHEDULED_LIST)
"""Rclone deletes the old list before it renames the new one. If it stopped between, the new one is complete."""


def main(folder: str, result: str) -> None:
    """Copies the images that the target lacks, if the store is mounted here."""
    schedule, known = Schedule(folder, TARGET_TIMEOUT, "images.json"), read(result)
    if not os.path.ismount(schedule.settings["images"]["mount"]):
        return
    seen = f"{result}.seen"  # too large for the result
    is_recent = not known.get("problem") and 0 <= time.time() - known.get("latest", 0) < RECHECK
    with recorded(result, known), locked(**schedule.settings["images"]) as is_alone:
        now, current = time.time(), settled(schedule)
        if not is_alone or (is_recent and current == read(seen)):
            return
        if names := schedule.complete():
            copy(schedule, names, current, read(seen))
            save(seen, current)
            known["latest"] = now
            if schedule.settings["keep"] and known.get("pruned") != names[-1]:
                prune(schedule)
                known["pruned"] = names[-1]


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


def settled(schedule: Schedule) -> dict[str, int]:
    """The time of each image that isn't being uploaded, in nanoseconds."""
    store = schedule.settings["images"]
    found = images.list_(store["folder"], store["mount"], {}) or {}
    return {name: changed for name, (_, changed) in found.items() if abs(time.time() - changed / 1e9) > SETTLED}


def copy(schedule: Schedule, backups: list[str], current: dict[str, int], before: Collection[str]) -> None:
    """Copies images, and adds them to the list of the latest backup.

    `before` has the images at the last run. Those that were deleted since may have existed when that backup was made.
    """
    latest = backups[-1]
    saved = listed(schedule, latest)
    older = reversed(backups[:-1]) if {*current, *before} - saved.keys() else ()
    earlier: Copies = next(filter(None, (listed(schedule, name) for name in older)), {})
    wanted = {name: each for name, each in earlier.items() if name in current or name in before} | saved
    present = set(files(schedule))

    def write() -> None:
        schedule.write(schedule.at(latest, images.SCHEDULED_LIST), {"backup": latest, "images": wanted})

    if wanted != saved:
        write()
    for name, changed in sorted(current.items()):
        has_copy = name in wanted and wanted[name]["time"] == changed and file_of(name, wanted[name]) in present
        if not has_copy and (stored := store(schedule, name, changed)):
            wanted[name] = stored
            write()  # an interrupted run has done something, too


def listed(schedule: Schedule, name: str) -> Copies:
    """The images of a backup, from lists with a signature that a node can check."""
    texts = schedule.texts(name, *LISTS)
    contents = (schedule.opened(texts.get(file, b"")) for file in LISTS)
    return images.newest(each["images"] for each in contents if each.get("backup") == name)


def store(schedule: Schedule, name: str, changed: int) -> dict[str, Any] | None:
    """Copies an image. None if it no longer exists."""
    stored = {"time": changed, "copy": secrets.token_hex(4)}
    path = f"{schedule.at()}{images.SUFFIX}/{file_of(name, stored)}"
    try:
        answer = schedule.store(path, images.__name__, {"do": "send", "name": name, **schedule.settings["images"]})
    except Failed:
        with contextlib.suppress(Failed):
            schedule.ask("deletefile", path)
        if name in settled(schedule):
            raise
        return None
    return {**stored, "size": answer["image"], "sha256": answer["sha256"]}


def prune(schedule: Schedule) -> None:
    """Deletes copies that no backup lists. Recent ones stay: a running `quorate backup` may list them later.

    A list protects its images whatever its signature is.
    """
    unused = set(files(schedule, f"--min-age={images.LONGEST_BACKUP}d", "--use-server-modtime"))
    for name in reversed(schedule.ask("lsf", "--dirs-only", schedule.at()).decode().splitlines()):
        if not unused:
            return
        for file, text in schedule.texts(name, *LISTS).items():
            try:
                unused -= {file_of(*each) for each in json.loads(text)["images"].items()}
            except (ValueError, KeyError, TypeError, AttributeError):
                if not file.endswith(PARTIAL):
                    raise Failed(f"{name}{file} in the target is damaged, so no old image is deleted") from None
    for file in unused:
        schedule.ask("deletefile", f"{schedule.at()}{images.SUFFIX}/{file}")


def files(schedule: Schedule, *options: str) -> list[str]:
    """The names of the copies in the target."""
    return schedule.ask("lsf", "--files-only", *options, schedule.at() + images.SUFFIX).decode().splitlines()


def file_of(name: str, stored: dict[str, Any]) -> str:
    """The name of an image's copy."""
    return images.file_name(name, stored["time"], stored.get("copy", ""))


if __name__ == "__main__":
    main(*sys.argv[1:])
