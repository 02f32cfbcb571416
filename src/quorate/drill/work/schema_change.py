"""A slow ALTER TABLE. Galera runs it on all servers at once, and erases their saved positions for that time."""

import asyncio
import math

from quorate.drill.work.work import TABLE, Work
from quorate.node.shared.mariadb import CLIENT

SECONDS = 6.0
"""Processor time of the change on one server. MariaDB allows no function that sleeps in a column."""
SAMPLE_ROWS = 10
MEASUREMENTS = 8
"""The fastest one counts. With the result of a slow one, the change would end before the fault."""
COLUMN = "CRC32(SHA2(REPEAT(LPAD(n, 8, '0'), 250000), 512))"
MEASURE = f"""
SET @began = SYSDATE(6);
SELECT SUM({COLUMN}) INTO @sum FROM (SELECT seq AS n FROM mysql.seq_1_to_{SAMPLE_ROWS}) AS sample;
SELECT TIMESTAMPDIFF(MICROSECOND, @began, SYSDATE(6)) / 1e6;
"""  # noqa: S608  constants only
CHANGE = f"ALTER TABLE {TABLE} ADD slow BIGINT AS ({COLUMN}) STORED"
CONTENT = f"SELECT COUNT(*) FROM {TABLE}; SHOW CREATE TABLE {TABLE};"  # noqa: S608


class SchemaChange(Work):
    """Afterwards the table must have all rows, and the new column on all servers or on none."""

    rows = 0

    async def begin(self) -> None:
        """See `Work`."""
        fastest = min(map(float, (await self.sql(MEASURE * MEASUREMENTS, self.active)).split()))
        self.rows = math.ceil(SECONDS * SAMPLE_ROWS / fastest)
        await self.fill(self.rows)
        host = await self.drill.hosts.host(self.active)
        await host.run("systemd-run", "--quiet", "--collect", "--", *CLIENT, "--execute", CHANGE)
        servers = (self.active, *(self.others if self.service.servers else ()))

        async def is_running() -> bool:
            found = await asyncio.gather(*(self.sql("SHOW PROCESSLIST", node) for node in servers))
            return all(f"ALTER TABLE {TABLE}" in each for each in found)

        await self.await_start(is_running)

    async def verify(self) -> list[str]:
        """See `Work`."""
        found = {node: await self.sql(CONTENT, node) for node in self.service.servers or (None,)}
        counts = {int(each.split()[0]) for each in found.values()} - {self.rows}
        problems = [f"the changed table has {count} rows instead of {self.rows}" for count in sorted(counts)]
        changed = [str(node) for node, each in found.items() if "`slow`" in each]
        if 0 < len(changed) < len(found):
            problems.append(f"only {' and '.join(changed)} executed the schema change")
        return problems
