"""A place for backups. It may be on a network, which can hang.

A file appears under its name only when it is complete.
"""

from __future__ import annotations

import abc
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

from quorate.node.shared.errors import Failed

IO_TIMEOUT = 60.0
"""Seconds for one read or write. A target that hangs must not hold up the database."""
PIECE = 1 << 20
PARTIAL = ".partial"
"""At the end of a file's name until the file is complete. In S3, no file appears earlier."""
Write = Callable[[bytes], Awaitable[None]]
"""Appends a piece to a new file."""


class TargetFailed(Failed):
    """The target can't be read or written. That says nothing about the data in it."""


class Stalled(TargetFailed):
    """The target doesn't answer."""


class Url(str):
    """The address of a folder on another machine. `/` appends names, as for a `Path`."""

    def __truediv__(self, path: str) -> Url:
        return Url(f"{self.rstrip('/')}/{path}")


class Target(abc.ABC):
    """A folder somewhere. Paths are relative to it."""

    def __init__(self, folder: Path | Url, patience: float = IO_TIMEOUT) -> None:
        self.folder, self.patience = folder, patience

    @abc.abstractmethod
    async def names(self, path: str, days: int = 0) -> list[str]:
        """The names in a folder, sorted; with `days`, only of files that are older. Empty if it doesn't exist."""

    @abc.abstractmethod
    async def size(self, path: str) -> int:
        """The size of a file. Raises FileNotFoundError."""

    @abc.abstractmethod
    def pieces(self, path: str) -> AsyncIterator[bytes]:
        """The content of a large file. Raises FileNotFoundError."""

    @abc.abstractmethod
    def writing(self, path: str) -> contextlib.AbstractAsyncContextManager[Write]:
        """Creates a file with its folders. It appears under its name only if the context ends without an error."""

    @abc.abstractmethod
    async def delete(self, path: str) -> None:
        """Deletes a file, if it exists."""

    async def folders(self, path: str) -> list[str]:
        """The same as `names`, but files may be left out."""
        return await self.names(path)

    async def read(self, path: str) -> bytes:
        """The content of a small file. Raises FileNotFoundError."""
        return b"".join([piece async for piece in self.pieces(path)])

    async def write(self, path: str, content: bytes) -> None:
        """Creates or replaces a small file."""
        async with self.writing(path) as write:
            await write(content)

    async def texts(self, path: str, *files: str) -> dict[str, bytes]:
        """The content of those of these small files that a folder has."""
        found = {}
        for file in files:
            with contextlib.suppress(FileNotFoundError):
                found[file] = await self.read(f"{path}/{file}")
        return found

    async def view(self, path: str, *files: str) -> Target:
        """The same target, for many questions about a folder. Lists and small files with these names may be read now.

        Each question to another machine takes a connection of its own.
        """
        return self
