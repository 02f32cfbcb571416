"""Verifies a scheduled backup each week: reads it back from the target, restores it, and checks all tables.

Nodes don't have the key of the backups, with which an attacker there could read all of them. So the backup that is to
be verified is encrypted for a second key as well. That key is new, exists only in memory, and ends with this process.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import time

from quorate.node.backups import backup, scratch
from quorate.node.backups.schedule import DATA, Schedule, TargetFailed
from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterator
    from typing import Any


WEEK = 7 * 86400
RESERVE = 0.1
"""The part of the file system that must stay free. The node's services write to it, too."""


def is_due(schedule: Schedule, known: dict[str, Any]) -> bool:
    """Whether this host's last good result would be over a week old at the backup after this one."""
    return not 0 <= time.time() - known.get("latest", 0) < WEEK - schedule.settings["every"]


def new_key() -> tuple[str, str]:
    """A secret key of age(1), and its public key."""
    secret = _keygen("")
    return secret, _keygen(secret, "-y").strip()


def clear(schedule: Schedule) -> None:
    """Stops the second server and deletes its data, also after an interrupted run."""
    scratch.clear(scratch.Scratch(schedule.settings["scratch"]), {})


def verify(schedule: Schedule, made: dict[str, Any], key: str) -> None:
    """Verifies the backup with the description `made`. Raises Failed."""
    second = scratch.Scratch(schedule.settings["scratch"])
    _require_space(os.path.dirname(second.folder), made["used"])
    backup.run_when_idle([os.getpid()], True)
    try:
        scratch.unpack(second, {"key": key, "used": made["used"]}, _checked(schedule, made))
        scratch.start(second, {})
        wrong = scratch.check(second, made)["bad"]
    except TargetFailed:
        raise
    except Failed as error:
        wrong = str(error).splitlines()
    finally:
        clear(schedule)
    if wrong:
        raise Failed(f"backup {made['name']} can't be restored: {'; '.join(wrong)}")


def _checked(schedule: Schedule, made: dict[str, Any]) -> Iterator[bytes]:
    """The data in the target. A restore requires its checksum to be right."""
    hash_ = hashlib.sha256()
    for piece in schedule.pieces(schedule.at(made["name"], DATA)):
        hash_.update(piece)
        yield piece
    if hash_.hexdigest() != made["sha256"]:
        raise Failed("its checksum is wrong")


def _require_space(folder: str, size: int) -> None:
    disk = shutil.disk_usage(folder)
    need = size + int(disk.total * RESERVE)
    if disk.free < need:
        raise Failed(f"{folder} has {disk.free >> 20} MiB of free space, but {need >> 20} MiB are needed")


def _keygen(text: str, *options: str) -> str:
    done = subprocess.run(("age-keygen", *options), input=text, capture_output=True, encoding="utf-8")
    if done.returncode:
        raise Failed(done.stderr.strip())
    return done.stdout
