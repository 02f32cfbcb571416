"""Backups on another machine, over SFTP or in S3. Rclone(1) does the work, in a process for each question.

Its options are environment variables, which only root and its own user can read. There is no file with options, and the
user's own one is ignored.

In S3 a file appears when it is complete. Over SFTP it has another name until then. Rclone counts a file as complete at
the end of its input, so it is killed if the rest is missing.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import re
import tempfile
from collections.abc import AsyncIterator, Awaitable, Mapping
from pathlib import Path
from typing import Any, TypeVar

from quorate.node.backups.programs import Child, started
from quorate.node.backups.targets import IO_TIMEOUT, PARTIAL, PIECE, Stalled, Target, TargetFailed, Url, Write

T = TypeVar("T")
COMMAND = ("rclone", "--config=", "--retries=1", "--low-level-retries=3", "--contimeout=15s", "--timeout=2m")
"""Rclone keeps an idle SSH connection open with a message every minute, so the time-out must be longer."""
MISSING = (3, 4)
"""Exit statuses: there is no such folder or file."""
LAST_PART = 900
"""Seconds for what rclone still has in memory of a large file. Rclone notices itself if nothing moves."""
_STAMP = re.compile(r"^\d{4}/\d\d/\d\d \d\d:\d\d:\d\d (?:[A-Z]+ *: )?", re.MULTILINE)


def environment(options: Mapping[str, str], folder: str) -> dict[str, str]:
    """The environment for a remote called `target`, whose credentials are in `folder`."""
    own = {name: value for name, value in os.environ.items() if not name.startswith(("RCLONE_", "AWS_"))}
    own["TCELL_MINIMIZE"] = "1"  # otherwise a library for terminals builds a table, in half the time of each start
    return {**own, "SECRETS": folder, **{f"RCLONE_CONFIG_TARGET_{key.upper()}": options[key] for key in options}}


class Remote(Target):
    """A folder that rclone reaches.

    Args:
        folder: its address, for messages.
        root: its path in rclone.
        environment: has rclone's options.
        patience: seconds for an answer.
    """

    def __init__(self, folder: Url, root: str, environment: Mapping[str, str], patience: float = IO_TIMEOUT) -> None:
        super().__init__(folder, patience)
        self.root, self.environment = root, environment
        self.is_s3 = environment["RCLONE_CONFIG_TARGET_TYPE"] == "s3"

    def failed(self, reason: str) -> TargetFailed:
        """The error for a message of rclone."""
        return TargetFailed(f"the target can't be used: {reason}")

    def stalled(self) -> Stalled:
        """The error for a missing answer."""
        return Stalled(f"the target hasn't answered for {self.patience:g} s")

    async def names(self, path: str, days: int = 0) -> list[str]:
        """See `Target`."""
        options = ("--files-only", f"--min-age={days}d", "--use-server-modtime") if days else ()
        return sorted(each["Name"] for each in await self.entries(path, *options))

    async def folders(self, path: str) -> list[str]:
        """See `Target`. Rclone fails if it is asked for the content of a file."""
        return sorted(each["Name"] for each in await self.entries(path, "--dirs-only"))

    async def size(self, path: str) -> int:
        """See `Target`."""
        for each in await self.entries(path):
            if each["Name"] == path.rpartition("/")[2]:
                return int(each["Size"])
        raise FileNotFoundError(path)

    async def pieces(self, path: str) -> AsyncIterator[bytes]:
        """See `Target`."""
        async with started(*COMMAND, "cat", self.at(path), env=self.environment) as child:
            is_empty = True
            while piece := await self._within(child.read()):
                is_empty = False
                yield piece
            if await self._finish(child) is None or is_empty:  # in S3, any name is that of an empty folder
                raise FileNotFoundError(path)

    @contextlib.asynccontextmanager
    async def writing(self, path: str) -> AsyncIterator[Write]:
        """See `Target`."""
        first, size = path if self.is_s3 else path + PARTIAL, 0

        async def write(piece: bytes) -> None:
            nonlocal size
            size += len(piece)
            if not await self._within(child.write(piece)):
                await self._finish(child)  # rclone has ended, and says why
                raise self.failed("rclone has ended before the end of the data")

        try:
            async with started(*COMMAND, "rcat", self.at(first), env=self.environment) as child:
                yield write
                is_stored = await self._finish(child, LAST_PART if size > PIECE else 0) is not None
            if not is_stored or [each["Size"] for each in await self.entries(first)] != [size]:
                raise self.failed(f"it hasn't stored all {size} bytes of {path}")
            if not self.is_s3 and await self.ask("moveto", self.at(first), self.at(path)) is None:
                raise self.failed(f"{first} has disappeared")
        except BaseException as error:
            if not (self.is_s3 or isinstance(error, Stalled)):
                with contextlib.suppress(TargetFailed):
                    await self.ask("deletefile", self.at(first))
                    await self.ask("rmdir", self.at(path.rpartition("/")[0]))
            raise

    async def delete(self, path: str) -> None:
        """See `Target`. Not with `purge`, which also deletes earlier versions in S3."""
        await self.ask("delete", self.at(path))

    async def texts(self, path: str, *files: str) -> dict[str, bytes]:
        """See `Target`. The names may be patterns of rclone."""
        with tempfile.TemporaryDirectory() as folder:
            await self.ask("copy", *(f"--include=/{file}" for file in files), self.at(path), folder)
            return _files(Path(folder))

    async def entries(self, path: str, *options: str) -> list[dict[str, Any]]:
        """What a folder has; for a file, the file itself."""
        found = await self.ask("lsjson", "--no-modtime", "--no-mimetype", *options, self.at(path))
        return list(json.loads(found or "[]"))

    async def ask(self, *words: str) -> bytes | None:
        """Runs rclone to its end, and returns its output. None if there is no such folder or file."""
        async with started(*COMMAND, *words, env=self.environment) as child:
            return await self._finish(child)

    def at(self, path: str) -> str:
        """A path, as rclone wants it."""
        return f"target:{self.root}/{path}"

    async def _finish(self, child: Child, seconds: float = 0) -> bytes | None:
        status, output, errors = await self._within(child.end(), seconds)
        if status and status not in MISSING:
            messages = [" ".join(each.split()) for each in _STAMP.split(errors.decode(errors="replace"))]
            raise self.failed(next(filter(None, reversed(messages)), "rclone ended without a message"))
        return None if status else output

    async def _within(self, action: Awaitable[T], seconds: float = 0) -> T:
        try:
            async with asyncio.timeout(max(seconds, self.patience)):
                return await action
        except TimeoutError:
            raise self.stalled() from None


def _files(folder: Path) -> dict[str, bytes]:
    """All files below a folder."""
    return {str(each.relative_to(folder)): each.read_bytes() for each in folder.rglob("*") if each.is_file()}
