"""Backups on another machine, over SFTP or in S3. Rclone does the work, in a process for each question.

In S3 a file appears when it is complete. Over SFTP it has another name until then. Rclone counts a file as complete at
the end of its input, so it is killed if the rest is missing.
"""

import asyncio
import contextlib
import json
import shutil
import tempfile
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from pathlib import Path
from typing import TypeVar

from quorate.backup.targets import INCOMPLETE, IO_TIMEOUT, PIECE, Stalled, Target, TargetFailed, Url, Writer
from quorate.errors import InputError
from quorate.node.backups import rclone

T = TypeVar("T")
Hint = Callable[[str], str]


class Remote(Target):
    """A folder that rclone reaches.

    Args:
        folder: its address, for messages.
        root: its path in rclone.
        environment: has rclone's options (`rclone.environment`).
        is_atomic: a file appears only when it is complete.
        hint: from rclone's message to what the user can do, or an empty text.
    """

    def __init__(
        self,
        folder: Url,
        root: str,
        environment: Mapping[str, str],
        *,
        is_atomic: bool,
        hint: Hint = lambda reason: "",
        patience: float = IO_TIMEOUT,
    ) -> None:
        super().__init__(folder, patience)
        self.root, self.environment, self.is_atomic, self.hint = root, environment, is_atomic, hint

    async def names(self, path: str) -> list[str]:
        """The names in a folder, sorted. Empty if it doesn't exist."""
        return sorted(each["Name"] for each in await self._list(path))

    async def read(self, path: str) -> bytes:
        """The content of a small file. Raises FileNotFoundError."""
        return b"".join([piece async for piece in self.pieces(path)])

    async def size(self, path: str) -> int:
        """The size of a file. Raises FileNotFoundError."""
        folder, _, name = path.rpartition("/")
        for each in await self._list(folder):
            if each["Name"] == name:
                return int(each["Size"])
        raise FileNotFoundError(path)

    async def pieces(self, path: str) -> AsyncIterator[bytes]:
        """The content of a large file. Raises FileNotFoundError."""
        async with self._running("cat", self._at(path)) as (process, finish):
            assert process.stdout
            is_empty = True
            while piece := await self.within(process.stdout.read(PIECE)):
                is_empty = False
                yield piece
            await finish()
            if is_empty:  # in S3, any name is that of an empty folder
                raise FileNotFoundError(path)

    @contextlib.asynccontextmanager
    async def writing(self, path: str) -> AsyncIterator[Writer]:
        """Creates a file with its folders. It appears under its name only if the context ends without an error."""
        first = path if self.is_atomic else path + rclone.PARTIAL
        try:
            async with self._running("rcat", self._at(first)) as (process, finish):
                writer = _Writer(self, process, finish)
                yield writer
                await finish()
            if (size := await self.size(first)) != writer.size:
                raise self._failed(f"the target has stored {size} of {writer.size} bytes")
            if not self.is_atomic:
                await self._do("moveto", self._at(first), self._at(path))
        except BaseException as error:
            if not (self.is_atomic or isinstance(error, Stalled)):
                with contextlib.suppress(TargetFailed, FileNotFoundError):
                    await self._do("deletefile", self._at(first))
                    await self._do("rmdir", self._at(path.rpartition("/")[0]))
            raise

    async def delete(self, path: str) -> None:
        """Deletes a file, if it exists."""
        with contextlib.suppress(FileNotFoundError):
            await self._do("delete", self._at(path))

    async def view(self, path: str, *files: str) -> Target:
        """Reads all lists and these small files below a folder at once."""
        found = await self._list(path, "--recursive")
        with tempfile.TemporaryDirectory() as folder:
            filters = [f"--include=/**/{name}" for name in files]
            await self._do("copy", *filters, self._at(path), folder)
            texts = {f"{path}/{each}": text for each, text in _files(Path(folder)).items()}
        return _View(self, path, {f"{path}/{each['Path']}": int(each["Size"]) for each in found}, texts)

    async def within(self, action: Awaitable[T], times: int = 1) -> T:
        """The result of an action. Raises Stalled if it takes longer than the target's patience."""
        try:
            async with asyncio.timeout(self.patience * times):
                return await action
        except TimeoutError:
            todo = "Check its server and the network, then run the same command again."
            raise Stalled(self, todo) from None

    async def _list(self, path: str, *options: str) -> list[dict[str, str]]:
        words = ("lsjson", "--no-modtime", "--no-mimetype", *options, self._at(path))
        try:
            found: list[dict[str, str]] = json.loads(await self._do(*words))
        except FileNotFoundError:
            return []
        return found

    async def _do(self, *words: str) -> bytes:
        async with self._running(*words) as (process, finish):
            assert process.stdout
            output = await self.within(process.stdout.read())
            await finish()
            return output

    @contextlib.asynccontextmanager
    async def _running(self, *words: str) -> AsyncIterator[tuple[Process, Callable[[], Awaitable[None]]]]:
        """A running rclone, and a function that waits for its success. It is killed at the end of the context."""
        if not shutil.which("rclone"):
            todo = "Install it, for example: apt-get install rclone"
            raise InputError("this target needs rclone on this machine", where=str(self.folder), todo=todo)
        stdin = PIPE if words[0] == "rcat" else DEVNULL
        process = await asyncio.create_subprocess_exec(
            *rclone.COMMAND,
            *words,
            stdin=stdin,
            stdout=PIPE,
            stderr=PIPE,
            env=self.environment,
            process_group=0,  # Ctrl-C is for this process, which then cleans up
        )
        assert process.stderr
        messages = asyncio.create_task(process.stderr.read())

        async def finish() -> None:
            if process.stdin:
                process.stdin.close()
            # It may still have to send what it has in memory. Rclone notices itself if nothing moves.
            status = await self.within(process.wait(), times=10)
            if status in rclone.MISSING:
                raise FileNotFoundError(words[-1])
            if status:
                raise self._failed(rclone.reason(await messages))

        try:
            yield process, finish
        finally:
            with contextlib.suppress(ProcessLookupError):
                process.kill()
            await process.wait()
            await messages

    def _failed(self, reason: str) -> TargetFailed:
        todo = self.hint(reason) or "Solve this, or name another target. Then run the command again."
        return TargetFailed(f"this target can't be used: {reason}", where=str(self.folder), means=INCOMPLETE, todo=todo)

    def _at(self, path: str) -> str:
        return f"target:{self.root}/{path}"


class _Writer:
    def __init__(self, target: Remote, process: Process, finish: Callable[[], Awaitable[None]]) -> None:
        self._target, self._process, self._finish, self.size = target, process, finish, 0

    async def write(self, piece: bytes) -> None:
        """Appends a piece."""
        assert self._process.stdin
        try:
            self._process.stdin.write(piece)
            await self._target.within(self._process.stdin.drain())
        except ConnectionError:  # rclone has ended, and says why
            await self._finish()
            raise
        self.size += len(piece)


class _View(Target):
    """What was in a folder at one moment. Everything else is still read from the target."""

    def __init__(self, target: Remote, path: str, sizes: Mapping[str, int], texts: Mapping[str, bytes]) -> None:
        super().__init__(target.folder, target.patience)
        self.target, self.path, self.sizes, self.texts = target, path, sizes, texts

    async def names(self, path: str) -> list[str]:
        """The names in a folder, sorted."""
        inside = (each.removeprefix(f"{path}/") for each in self.sizes if each.startswith(f"{path}/"))
        return sorted({each.partition("/")[0] for each in inside})

    async def read(self, path: str) -> bytes:
        """The content of a small file. Raises FileNotFoundError."""
        if path in self.sizes and path not in self.texts:
            return await self.target.read(path)
        try:
            return self.texts[path]
        except KeyError:
            raise FileNotFoundError(path) from None

    async def size(self, path: str) -> int:
        """The size of a file. Raises FileNotFoundError."""
        if path not in self.sizes:
            raise FileNotFoundError(path)
        return self.sizes[path]

    def pieces(self, path: str) -> AsyncIterator[bytes]:
        """The content of a large file. Raises FileNotFoundError."""
        return self.target.pieces(path)

    def writing(self, path: str) -> contextlib.AbstractAsyncContextManager[Writer]:
        """Creates a file in the target."""
        return self.target.writing(path)

    async def delete(self, path: str) -> None:
        """Deletes a file in the target, if it exists."""
        await self.target.delete(path)


def _files(folder: Path) -> dict[str, bytes]:
    """All files below a folder."""
    return {str(each.relative_to(folder)): each.read_bytes() for each in folder.rglob("*") if each.is_file()}
