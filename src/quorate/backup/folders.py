"""A folder on this machine for backups. It may be on a network file system, which can hang.

A file is written under another name, flushed to disk and then renamed. So after a crash it is complete or missing.
"""

import asyncio
import contextlib
import os
import threading
import time
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any, TypeVar

from quorate.backup.targets import INCOMPLETE, Stalled, TargetFailed
from quorate.node.backups.targets import PARTIAL, PIECE, Target, Write

T = TypeVar("T")


class Folder(Target):
    """A folder on this machine."""

    folder: Path

    async def names(self, path: str, days: int = 0) -> list[str]:
        """See `Target`."""

        def is_wanted(file: Path) -> bool:
            return not days or (file.is_file() and time.time() - file.stat().st_mtime > days * 86400)

        try:
            return await self.do(
                lambda: sorted(each.name for each in filter(is_wanted, (self.folder / path).iterdir()))
            )
        except FileNotFoundError:
            return []

    async def size(self, path: str) -> int:
        """The size of a file. Raises FileNotFoundError."""
        return await self.do(lambda: (self.folder / path).stat().st_size)

    async def pieces(self, path: str) -> AsyncIterator[bytes]:
        """The content of a large file. Raises FileNotFoundError."""
        file = await self.do(lambda: (self.folder / path).open("rb"))
        with contextlib.closing(file):
            while piece := await self.do(file.read, PIECE):
                yield piece

    @contextlib.asynccontextmanager
    async def writing(self, path: str) -> AsyncIterator[Write]:
        """Creates a file with its folders. It appears under its name only if the context ends without an error."""
        final = self.folder / path
        partial = final.with_name(final.name + PARTIAL)

        def create() -> Any:
            final.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            descriptor = os.open(partial, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
            return open(descriptor, "wb", buffering=0)  # noqa: PTH123

        def write(piece: bytes) -> None:
            view = memoryview(piece)
            while view:
                view = view[file.write(view) :]

        def complete() -> None:
            os.fsync(file.fileno())
            partial.replace(final)
            for parent in (final.parent, final.parent.parent):
                descriptor = os.open(parent, os.O_RDONLY)
                os.fsync(descriptor)
                os.close(descriptor)

        file = await self.do(create)
        try:
            yield lambda piece: self.do(write, piece)
            await self.do(complete)
        except BaseException as error:
            if not isinstance(error, Stalled):  # else this would hang, too
                with contextlib.suppress(OSError):
                    partial.unlink()
                    final.parent.rmdir()
            raise
        with contextlib.suppress(OSError):
            file.close()

    async def delete(self, path: str) -> None:
        """Deletes a file, if it exists."""
        await self.do(lambda: (self.folder / path).unlink(missing_ok=True))

    async def do(self, action: Callable[..., T], *arguments: object) -> T:
        """Runs an action in a thread of its own. One that hangs doesn't keep the process from ending."""
        loop = asyncio.get_running_loop()
        done: asyncio.Future[T] = loop.create_future()

        def settle(result: Any, error: BaseException | None) -> None:
            if not done.done():
                done.set_exception(error) if error else done.set_result(result)

        def work() -> None:
            result, error = None, None
            try:
                result = action(*arguments)
            except BaseException as raised:
                error = raised
            with contextlib.suppress(RuntimeError):  # the loop has ended
                loop.call_soon_threadsafe(settle, result, error)

        threading.Thread(target=work, daemon=True).start()
        try:
            async with asyncio.timeout(self.patience):
                return await done
        except TimeoutError:
            raise Stalled(self, "Check its file system, then run the same command again.") from None
        except FileNotFoundError:
            raise
        except OSError as error:
            raise TargetFailed(
                f"this folder can't be used: {error.strerror}",
                where=str(self.folder),
                means=INCOMPLETE,
                todo="Solve this, or name another folder. Then run the command again.",
            ) from None
