"""Writes and removes numbered keys in a folder: JSON request on stdin, JSON answer on stdout.

Keystone may read the folder at any moment. So each key is written completely before it appears there, and is on disk
before the answer. Keys are written in ascending order, before any is removed. So the primary key, which has the highest
number, appears only when all others exist.

Request: path, owner, group; write: keys by number; remove: numbers. Answer: `{}`.
"""

from __future__ import annotations

import grp
import json
import os
import pwd
import sys

from quorate.node.shared import files

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Mapping
    from typing import Any


FOLDER_MODE, KEY_MODE = 0o700, 0o400


def change(request: Mapping[str, Any]) -> None:
    """Writes keys, then removes keys."""
    path = request["path"].rstrip("/")
    owner = pwd.getpwnam(request["owner"]).pw_uid, grp.getgrnam(request["group"]).gr_gid
    folder, above = files.open_folder(path), files.open_folder(os.path.dirname(path))
    os.fchmod(folder, FOLDER_MODE)
    os.fchown(folder, *owner)
    for number in sorted(request["write"], key=int):
        # At first outside the folder, as Keystone would read an incomplete key in it.
        files.replace(folder, str(int(number)), request["write"][number].encode(), KEY_MODE, owner, beside=above)
    os.fsync(folder)
    for number in request["remove"]:
        os.unlink(str(int(number)), dir_fd=folder)
    os.fsync(folder)


if __name__ == "__main__":
    change(json.load(sys.stdin))
    print("{}")
