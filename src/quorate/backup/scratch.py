"""A temporary MariaDB on a node, with the data of a backup.

`node/backups/scratch.py` runs it there, and `node/backups/exchange.py` moves data from it into the running MariaDB.
"""

import contextlib
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from quorate.backup.catalogue import Backup, Rows
from quorate.backup.failures import OverSsh
from quorate.backup.signed import archive
from quorate.backup.targets import Target
from quorate.credentials import age
from quorate.credentials.handover import Handover
from quorate.errors import HostError
from quorate.hosts.ssh import Host
from quorate.hosts.streams import LONGEST
from quorate.node.backups.verification import Temporary
from quorate.services.declaration import Table


@dataclass(frozen=True)
class Keys:
    """Foreign keys: the table that has each, and the one that it refers to."""

    backup: frozenset[tuple[Table, Table]] = frozenset()
    live: frozenset[tuple[Table, Table]] = frozenset()


@dataclass(frozen=True)
class Versions:
    """By database: its recorded release of OpenStack, and its revisions."""

    releases: Mapping[str, str] = field(default_factory=dict)
    revisions: Mapping[str, Sequence[str]] = field(default_factory=dict)


@dataclass(frozen=True)
class Comparison:
    """The data of a backup, and that in use."""

    backup: Rows
    live: Rows
    fixed: Mapping[str, str]
    """By database: what it has that can't be exchanged, such as triggers."""
    triggers: frozenset[Table] = frozenset()
    """The tables that have triggers."""
    keys: Keys = field(default_factory=Keys)
    then: Versions = field(default_factory=Versions)
    now: Versions = field(default_factory=Versions)


@dataclass(frozen=True)
class Scratch:
    """The temporary MariaDB on a host."""

    host: Host
    live: str
    """The socket of the server in use."""
    folder: str
    user: str = "mysql"

    @property
    def socket(self) -> str:
        """The socket of the temporary MariaDB."""
        return f"{self.folder}/socket"

    async def fill(self, target: Target, backup: Backup, key: bytes) -> None:
        """Restores a backup and starts the server. Deletes what an earlier call has left. Raises Unusable."""
        own, backups = age.new(), archive(target, backup.cluster, key)
        try:  # without a reserve: a restore may need all space
            await self._temporary.unpack(backups, asdict(backup), own.decode(), Handover(key, own).convert, 0)
            await self._temporary.do("start")
        except BaseException:
            with contextlib.suppress(HostError):
                await self.clear()
            raise

    async def clear(self) -> bool:
        """Stops the server and deletes its data. Whether there was any."""
        return bool((await self._temporary.do("clear"))["existed"])

    async def check(self, backup: Backup) -> tuple[Rows, list[str]]:
        """Checks all tables, and compares their rows with those at the time of the backup. Returns what is wrong."""
        found = await self._temporary.do("check", rows=backup.rows)
        return found["rows"], found["bad"]

    async def verify(self, target: Target, backup: Backup, key: bytes) -> Rows:
        """Restores a backup, checks it, and deletes the data again. Returns its tables. Raises Unusable."""
        own, backups = age.new(), archive(target, backup.cluster, key)
        return await self._temporary.verify(backups, backup.name, own.decode(), Handover(key, own).convert)

    async def compare(self) -> Comparison:
        """Compares the backup with the data in use."""
        found = await self._exchange("compare")
        keys = {side: frozenset(((a, b), (c, d)) for a, b, c, d in rows) for side, rows in found.pop("keys").items()}
        triggers = frozenset((database, table) for database, table in found.pop("triggers"))
        found |= {side: Versions(**found[side]) for side in ("then", "now")}
        return Comparison(**found, triggers=triggers, keys=Keys(**keys))

    async def exchange(
        self,
        databases: Sequence[str],
        stamp: str,
        tables: Mapping[str, Sequence[str]] | None = None,
        migrations: Mapping[str, Callable[[], Awaitable[None]]] | None = None,
    ) -> dict[str, str]:
        """Replaces databases in use by those of the backup. Returns the names under which the old ones are kept.

        `tables` has the only tables to replace, by database. Of other databases all are replaced. `migrations` change
        the loaded copies of databases first.
        """
        chosen = {"databases": databases, "tables": tables or {}, "migrated": [*(migrations or ())]}
        await self._exchange("load", **chosen)
        for migrate in (migrations or {}).values():
            await migrate()
        kept: dict[str, str] = (await self._exchange("swap", **chosen, stamp=stamp))["kept"]
        return kept

    async def kept(self) -> dict[str, int]:
        """The databases that `exchange` has replaced, with their size in bytes."""
        found: dict[str, int] = await self._exchange("kept")
        return found

    async def discard(self, databases: Sequence[str]) -> None:
        """Deletes such databases."""
        await self._exchange("discard", databases=databases)

    def request(self, action: str) -> dict[str, Any]:
        """The beginning of a request to a program on the node."""
        return {"do": action, "folder": self.folder, "user": self.user, "socket": self.live}

    @property
    def _temporary(self) -> Temporary:
        return Temporary(OverSsh(self.host), {"folder": self.folder, "user": self.user})

    async def _exchange(self, action: str, **details: object) -> Any:
        return await OverSsh(self.host).ask("exchange", {**self.request(action), **details}, LONGEST)
