"""Backups for the drill `accidental-delete`. Implements `drill.faults.fault.Backups`."""

import time

from quorate.backup import catalogue, logs, making, replay
from quorate.backup.opening import open_target
from quorate.backup.scratch import Scratch
from quorate.backup.site import KEY, RESTORING, key_of
from quorate.errors import QuorateError
from quorate.hosts import Host, Hosts
from quorate.live import active_on
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Silent
from quorate.services.database.mariadb import NAME, SOCKET
from quorate.site import Site

FIND = """
SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES
WHERE TABLE_SCHEMA REGEXP '^quorate_drill_[0-9tz]+$' ORDER BY TABLE_SCHEMA DESC, TABLE_NAME;
"""
"""The tables of all drills, those of the present one first. Their names need no quotes."""


class DrillBackups:
    """Deletes the tables of the drill's client, and restores them."""

    def __init__(self, site: Site, hosts: Hosts) -> None:
        self._site, self._hosts = site, hosts
        self._deleted: tuple[str, int] | None = None
        """The database, and the second in which its tables were dropped."""

    async def make(self) -> None:
        """Makes a backup."""
        self._site.secrets.create([KEY])
        target, key = open_target(self._site), key_of(self._site)
        await making.make(await self._host(), SOCKET, target, self._site.cluster.name, key, lambda _line: None)

    async def delete_tables(self) -> None:
        """Blocks writes until the next second, and drops the tables in it. So no earlier second has half of them."""
        host = await self._host()
        found = [line.split("\t") for line in (await host.run(*CLIENT, input=FIND)).stdout.splitlines()]
        if not found:
            raise QuorateError("the drill has no client of the database", todo="Add `--probe database`.")
        schema = found[0][0]
        tables = [f"{schema}.{table}" for each, table in found if each == schema]
        statements = [
            f"LOCK TABLES {', '.join(f'{table} WRITE' for table in tables)}",
            "DO SLEEP(1.01 - MOD(UNIX_TIMESTAMP(SYSDATE(6)), 1))",
            "SELECT UNIX_TIMESTAMP()",
            f"DROP TABLE {', '.join(tables)}",
        ]
        answer = await host.run(*CLIENT, input=";\n".join(statements) + ";\n")
        self._deleted = schema, int(answer.stdout)

    async def restore(self) -> None:
        """Restores the tables as they were at the beginning of that second, unless that has been done."""
        if self._deleted is None:
            return
        schema, second = self._deleted
        target, key, host = open_target(self._site), key_of(self._site), await self._host()
        scratch = Scratch(host, SOCKET, RESTORING)
        backup = await catalogue.before(target, self._site.cluster.name, key, second)
        try:
            servers = [await logs.running(host, SOCKET)]
            await replay.restore(scratch, target, backup, key, Silent(), servers, second)
            await scratch.exchange([schema], time.strftime("%Y%m%d_%H%M%S", time.gmtime()))
            self._deleted = None
        finally:
            await scratch.clear()

    async def _host(self) -> Host:
        return await self._hosts.host(await active_on(self._hosts, self._site.design, NAME))
