"""`quorate backup`, `restore` and `apply` as work. A command may fail because of the fault. But it must end with a
message, and succeed when it is repeated.
"""

import asyncio
import contextlib
import shutil
from collections.abc import Awaitable, Callable
from pathlib import Path

from quorate import live
from quorate.drill.tools import own_commands
from quorate.drill.tools.own_commands import Command
from quorate.drill.work.work import SCHEMA, TABLE, Work
from quorate.errors import QuorateError
from quorate.hosts.errors import last_lines
from quorate.services.database import mariadb
from quorate.steps.step import Phase

ROWS = 50_000
"""Enough that the copy of the table outlasts the injection of a fault."""
APPEND = ("dd", "oflag=append", "conv=notrunc,fsync")
"""Without the flush, the drill's own change could damage the file in a power cut."""
OUTPUT = "interrupted.log"
VERSIONS = f"SELECT version, COUNT(*) FROM {TABLE} GROUP BY version"  # noqa: S608


class _Interrupted(Work):
    command: Command

    async def start(self, words: tuple[str, ...], has_begun: Callable[[], Awaitable[bool]]) -> None:
        self.command = await self.undo.enter_async_context(own_commands.started(self.drill.file, *words))
        self.undo.callback(lambda: (self.folder / OUTPUT).write_text(self.command.output))

        async def is_due() -> bool:
            return self.command.ended.done() or await has_begun()

        await self.await_start(is_due, every=0.02)
        if self.command.ended.done():
            what = f"{self.command} ended before the fault: {last_lines(self.command.output)}"
            raise QuorateError(what, means="The fault was not injected.")

    async def resume(self) -> list[str]:
        if not (await asyncio.wait([self.command.ended], timeout=self.drill.patience))[0]:
            raise QuorateError(f"{self.command} still ran {self.drill.patience:g} s after the recovery")
        if self.command.ended.result() not in (0, 1) or "Traceback" in self.command.output:
            return [f"{self.command} crashed: {last_lines(self.command.output)}"]
        return []

    async def run(self, *words: str) -> str:
        return await own_commands.run(self.drill.file, *words)


class _WithBackups(_Interrupted):
    @property
    def backups(self) -> str:
        return str(self.folder / "backups")

    async def begin(self) -> None:
        self.undo.callback(shutil.rmtree, self.backups, ignore_errors=True)
        await self.fill(ROWS)


class Backup(_WithBackups):
    """The fault comes when the first data has arrived."""

    async def begin(self) -> None:
        """See `Work`."""
        await super().begin()

        async def has_data() -> bool:
            return _has_data(Path(self.backups))

        await self.start(("backup", "--to", self.backups), has_data)

    async def verify(self) -> list[str]:
        """See `Work`. A backup that was reported as complete must be usable."""
        if self.command.ended.result():
            await self.run("backup", "--to", self.backups)
        await self.run("backup", "verify", "--from", self.backups)
        return []


def _has_data(folder: Path) -> bool:
    with contextlib.suppress(FileNotFoundError):  # a complete file gets another name
        return any(file.is_file() and file.stat().st_size for file in folder.rglob("*"))
    return True


class Restore(_WithBackups):
    """The fault comes when the restore begins to replace the test data. Afterwards that is wholly old or wholly new."""

    @property
    def words(self) -> tuple[str, ...]:
        """The command."""
        return ("restore", "--from", self.backups, "--database", SCHEMA, "--yes")

    async def begin(self) -> None:
        """See `Work`."""
        await super().begin()
        await self.run("backup", "--to", self.backups)
        await self.sql(f"UPDATE {TABLE} SET version = 2")  # noqa: S608

        async def is_replacing() -> bool:
            return "\nReplace " in self.command.output

        await self.start(self.words, is_replacing)

    async def verify(self) -> list[str]:
        """See `Work`."""
        restored, changed = (f"{version}\t{ROWS}\n" for version in (1, 2))
        if self.command.ended.result():
            if await self.sql(VERSIONS) not in (restored, changed):
                return ["the interrupted restore left a table that is neither the old nor the new one"]
            await self.run(*self.words)
        return [] if await self.sql(VERSIONS) == restored else ["the restore did not bring back the backup's rows"]


class Apply(_Interrupted):
    """`apply` corrects a changed file. The fault comes when it restarts Galera's servers, or else when it writes."""

    async def begin(self) -> None:
        """See `Work`."""
        drill, service = self.drill, self.service
        file = mariadb.SETTINGS if service.servers else f"/etc/drbd.d/{service.volume}.res"
        for node in service.hosts:
            await (await drill.hosts.host(node)).run(*APPEND, f"of={file}", input="# changed by a drill\n")

        async def is_changing() -> bool:
            if f"\n{Phase.FILES.value} " not in self.command.output:
                return False
            if not service.servers or drill.fault.one_out:  # no server restarts while another one is out
                return True
            return not all(each.healthy for each in (await live.read(drill.hosts, drill.design)).servers.values())

        await self.start(("apply",), is_changing)

    async def resume(self) -> list[str]:
        """See `Work`. The cluster may need `apply` to become ready."""
        problems = await super().resume()
        await self.run("apply")
        return problems

    async def verify(self) -> list[str]:
        """See `Work`."""
        planned = await self.run("plan")
        return [] if "No changes needed" in planned else [f"the repeated `apply` left changes: {last_lines(planned)}"]
