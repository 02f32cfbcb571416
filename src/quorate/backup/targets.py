"""A place for backups. It may be on a network, which can hang.

A file appears under its name only when it is complete.
"""

import abc
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Protocol

from quorate.errors import QuorateError

IO_TIMEOUT = 60.0
"""Seconds for one read or write. A target that hangs must not hold up the database."""
PIECE = 1 << 20
INCOMPLETE = "A backup that was being made is incomplete and doesn't count. Earlier ones are unchanged."


class TargetFailed(QuorateError):
    """The target can't be read or written."""


class Stalled(TargetFailed):
    """The target doesn't answer."""

    def __init__(self, target: "Target", todo: str) -> None:
        what = f"this target hasn't answered for {target.patience:g} s"
        super().__init__(what, where=str(target.folder), means=INCOMPLETE, todo=todo)


class Url(str):
    """The address of a folder on another machine. `/` appends names, as for a `Path`."""

    def __truediv__(self, path: str) -> "Url":
        return Url(f"{self.rstrip('/')}/{path}")


class Writer(Protocol):
    """A new file."""

    async def write(self, piece: bytes) -> None:
        """Appends a piece."""


class Target(abc.ABC):
    """A folder somewhere. Paths are relative to it."""

    def __init__(self, folder: Path | Url, patience: float = IO_TIMEOUT) -> None:
        self.folder, self.patience = folder, patience

    @abc.abstractmethod
    async def names(self, path: str) -> list[str]:
        """The names in a folder, sorted. Empty if it doesn't exist."""

    @abc.abstractmethod
    async def read(self, path: str) -> bytes:
        """The content of a small file. Raises FileNotFoundError."""

    @abc.abstractmethod
    async def size(self, path: str) -> int:
        """The size of a file. Raises FileNotFoundError."""

    @abc.abstractmethod
    def pieces(self, path: str) -> AsyncIterator[bytes]:
        """The content of a large file. Raises FileNotFoundError."""

    @abc.abstractmethod
    def writing(self, path: str) -> AbstractAsyncContextManager[Writer]:
        """Creates a file with its folders. It appears under its name only if the context ends without an error."""

    @abc.abstractmethod
    async def delete(self, path: str) -> None:
        """Deletes a file, if it exists."""

    async def view(self, path: str, *files: str) -> "Target":
        """The same target, for many questions about a folder. Lists and small files with these names may be read now.

        Each question to another machine takes a connection of its own.
        """
        return self
