"""What the programs of a schedule share: the configuration, the target, and the results that `quorate status` reads.

The nodes can't read backups, as they have only the public key. What they write, they sign with a key of the schedule.
"""

from __future__ import annotations

import contextlib
import json
import os
import sys
import time
from collections.abc import Iterator, Mapping
from typing import Any

from quorate.node.backups import rclone
from quorate.node.backups.archive import DESCRIPTION, Archive
from quorate.node.backups.programs import Runner
from quorate.node.backups.signatures import Keys
from quorate.node.backups.targets import Url
from quorate.node.shared.errors import Failed


class Schedule:
    """The configuration, and the target.

    Args:
        folder: has the configuration and the keys.
        patience: seconds for an answer of the target.
        name: the file with the configuration.
    """

    def __init__(self, folder: str, patience: float, name: str = "schedule.json") -> None:
        def text(name: str) -> str:
            with open(os.path.join(folder, name), encoding="utf-8") as file:
                return file.read().strip()

        self.settings: dict[str, Any] = json.loads(text(name))
        self.socket: str = self.settings.get("socket", "")  # that of the database
        options = self.settings["options"] | {key: text(name) for key, name in self.settings["secrets"].items()}
        root, keys = self.settings["root"], Keys(text("public-key"), text("signing-key").encode())
        self.target = rclone.Remote(Url(root), root, rclone.environment(options, folder), patience)
        self.archive, self.runner = Archive(self.target, self.settings["cluster"], keys), Runner()

    async def delete(self, name: str) -> None:
        """Deletes a backup, its description first."""
        path = self.archive.path(name)
        await self.target.ask("delete", f"--include=/{DESCRIPTION}", self.target.at(path))
        await self.target.delete(path)
        if not self.target.is_s3:
            await self.target.ask("rmdirs", self.target.at(path))

    async def abort_uploads(self) -> None:
        """S3 keeps the parts of an interrupted upload. Those older than a day go, if the access key permits that."""
        if not self.target.is_s3:
            return
        own = self.target.at(self.archive.cluster)
        with contextlib.suppress(Failed, ValueError):
            found = json.loads(await self.target.ask("backend", "list-multipart-uploads", own) or "{}")
            # Rclone takes a folder's name as a prefix, which also matches other clusters.
            for path in (f"target:{bucket}/{each['Key']}" for bucket, uploads in found.items() for each in uploads):
                if path.startswith((f"{own}/", f"{own}.images/")):
                    await self.target.ask("cleanup", path)


def read(path: str) -> dict[str, Any]:
    """The last result."""
    try:
        with open(path, encoding="utf-8") as file:
            found: dict[str, Any] = json.load(file)
            return found
    except (OSError, ValueError):
        return {}


def save(path: str, content: Mapping[str, object]) -> None:
    """Replaces a result."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        json.dump(content, file)
    os.replace(f"{path}.new", path)


@contextlib.contextmanager
def recorded(path: str, known: dict[str, Any]) -> Iterator[None]:
    """Writes the result of an attempt. After a failure, it has the reason, and the program ends with status 1."""
    known |= {"tried": time.time(), "problem": ""}
    try:
        yield
    except (Failed, OSError, ValueError) as error:
        reason = str(error) or type(error).__name__
        known["problem"] = reason.splitlines()[-1]
        print(reason, file=sys.stderr)
    save(path, known)
    if known["problem"]:
        sys.exit(1)
