"""The backups of a cluster in a target. Each has a folder:

    CLUSTER/TIME/database.age   the encrypted data
    CLUSTER/TIME/backup.json    its signed description; written last, so a folder without one is incomplete
    CLUSTER/TIME/logs.json      a signed list of the parts of binary logs; replaced whenever one is added
    CLUSTER/TIME/binlog.*.age   these parts: the changes from this backup until the next one (`stored_logs`)
    CLUSTER/TIME/images*.json   signed lists of the images, which are in CLUSTER.images/ (`stored_images`)
    CLUSTER/TIME/verified.json  a host has restored and checked this backup

Delete the folders of the oldest backups first. Those that remain have everything that they need.
"""

from __future__ import annotations

import calendar
import contextlib
import hashlib
import math
import time
from collections.abc import AsyncGenerator, Callable, Mapping
from dataclasses import dataclass
from typing import Any

from quorate.node.backups.programs import Request, Runner
from quorate.node.backups.signatures import ANOTHER, Keys, Unusable
from quorate.node.backups.targets import IO_TIMEOUT, Target

DATA, DESCRIPTION = "database.age", "backup.json"
NAME = "%Y%m%dT%H%M%SZ"
Say = Callable[[str], None]


def new_name(seconds: float | None = None) -> str:
    """The name of a backup that begins at this time; by default now."""
    return time.strftime(NAME, time.gmtime(time.time() if seconds is None else seconds))


def began(name: str) -> float:
    """The time in the name of a backup. Infinite for another name."""
    try:
        return calendar.timegm(time.strptime(name, NAME))
    except ValueError:
        return math.inf


@dataclass(frozen=True)
class Archive:
    """The backups of a cluster."""

    target: Target
    cluster: str
    keys: Keys

    def path(self, *names: str) -> str:
        """A path in the cluster's folder."""
        return "/".join((self.cluster, *names))

    async def names(self) -> list[str]:
        """The names of all backups, oldest first, incomplete ones included. One from the future would hide others."""
        return [name for name in await self.target.names(self.cluster) if began(name) <= time.time()]

    async def latest(self, before: str = "") -> str | None:
        """The latest complete backup, or the one before another."""
        for name in reversed([each for each in await self.names() if not before or each < before]):
            with contextlib.suppress(FileNotFoundError):
                await self.target.size(self.path(name, DESCRIPTION))
                return name
        return None

    async def description(self, name: str) -> dict[str, Any]:
        """Reads a backup's description, and compares it with the data's size. Raises FileNotFoundError, Unusable."""
        text = await self.target.read(self.path(name, DESCRIPTION))
        content, size = self.keys.unseal(text, str(self.target.folder / self.path(name))), 0
        if content.get("name") != name:
            raise self.unusable("this description belongs to another backup", name)
        with contextlib.suppress(FileNotFoundError):
            size = await self.target.size(self.path(name, DATA))
        if size != content["size"]:
            raise self.unusable(f"this backup is truncated: it has {size} bytes instead of {content['size']}", name)
        return content

    def opened(self, name: str, file: str, text: bytes) -> dict[str, Any]:
        """The content of a backup's list of changes or images. Raises Unusable."""
        content = self.keys.unseal(text, str(self.target.folder / self.path(name, file)))
        if content.get("backup", name) != name:  # the first lists of changes named none
            raise self.unusable("this list belongs to another backup", name, file)
        return content

    async def write(self, name: str, file: str, content: Mapping[str, object]) -> None:
        """Signs a small file of a backup, and writes it."""
        await self.target.write(self.path(name, file), self.keys.seal(content, for_schedule=file != DESCRIPTION))

    async def store(
        self, path: str, runner: Runner, program: str, request: Request, patience: float, say: Say | None = None
    ) -> dict[str, Any]:
        """Stores the encrypted output of a program, and returns its answer, with the `size` and `sha256` of the file.

        The file appears only if it has both. `patience`: seconds without data from the program.
        """
        answer: dict[str, Any] = {}
        output, size = runner.output(program, sealed(request, self.keys.recipient), patience, answer), 0
        async with self.target.writing(path) as write, contextlib.aclosing(output):
            async for piece in output:
                await write(piece)
                if say and (size + len(piece)) >> 30 > size >> 30:
                    say(f"{(size >> 30) + 1} GiB")
                size += len(piece)
        return answer

    def unusable(self, what: str, *names: str, means: str = "", todo: str = ANOTHER) -> Unusable:
        """The error for a backup, or one of its files."""
        return self.keys.unusable(what, where=str(self.target.folder / self.path(*names)), means=means, todo=todo)


async def checked(target: Target, path: str, sha256: str, damaged: Unusable) -> AsyncGenerator[bytes, None]:
    """The content of a stored file. The last piece follows only if the checksum is right, so nothing can decrypt a
    wrong file to its end. Raises `damaged`, also for a missing file.
    """
    hash_, last = hashlib.sha256(), b""
    with contextlib.suppress(FileNotFoundError):
        async for piece in target.pieces(path):
            hash_.update(piece)
            if last:
                yield last
            last = piece
    if hash_.hexdigest() != sha256:
        raise damaged
    yield last


def sealed(request: Request, public: str) -> Request:
    """A request for encrypted data. The program waits for the target longer than its caller, which knows the reason."""
    return {**request, "key": public, "patience": IO_TIMEOUT * 1.5}
