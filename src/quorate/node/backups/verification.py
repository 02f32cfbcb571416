"""Restores a backup into a temporary MariaDB (`scratch`), and decides whether it is good: for `quorate backup verify`
and for a schedule.

A backup is good if its description and its data, both read from the target, have the right signature and checksum;
MariaDB starts with that data; all tables pass its check; and they have as many rows as at the time of the backup.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from quorate.node.backups.archive import DATA, Archive, checked
from quorate.node.backups.programs import STALLED, Request, Runner
from quorate.node.shared.errors import Failed

RESERVE = 0.1
"""The part of the file system that a verification leaves free. The host's services write to it, too."""
LONGEST = 86400


@dataclass(frozen=True)
class Temporary:
    """A temporary MariaDB on a host."""

    runner: Runner
    request: Request
    """Its `folder` and `user`."""

    async def do(self, action: str, **details: object) -> Any:
        """An action of the program `scratch`."""
        return await self.runner.ask("scratch", {**self.request, "do": action, **details}, LONGEST)

    async def unpack(
        self, archive: Archive, backup: Mapping[str, Any], key: str, convert: Callable[[bytes], bytes], reserve: float
    ) -> None:
        """Writes the data of the backup with this description. `key` decrypts it after `convert`. Raises Unusable."""
        request = {**self.request, "do": "unpack", "key": key, "used": backup["used"], "reserve": reserve}
        damaged = archive.unusable(
            "this backup is damaged: its checksum is wrong",
            backup["name"],
            means="Nothing was restored.",
            todo="Use another backup, and check the disk that has this one.",
        )
        async with self.runner.stream("scratch", request, STALLED) as running:
            async for piece in checked(archive.target, archive.path(backup["name"], DATA), backup["sha256"], damaged):
                if not await running.write(convert(piece)):
                    break
            await running.finish()

    async def verify(
        self, archive: Archive, name: str, key: str, convert: Callable[[bytes], bytes] = bytes
    ) -> dict[str, dict[str, int]]:
        """Verifies a backup, and deletes the restored data. Returns the rows of all tables. Raises Unusable."""
        backup = await archive.description(name)
        try:
            await self.unpack(archive, backup, key, convert, RESERVE)
            try:
                await self.do("start")
                found = await self.do("check", rows=backup["rows"])
            except Failed as error:
                found = {"bad": str(error).splitlines()}
        except BaseException:
            with contextlib.suppress(Exception):  # the first error counts, and the next run clears it, too
                await self.do("clear")
            raise
        await self.do("clear")
        if found["bad"]:
            what = f"this backup is damaged: {'; '.join(found['bad'])}"
            raise archive.unusable(what, name, todo="Make another one: `quorate backup`.")
        return dict(found["rows"])
