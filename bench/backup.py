"""Latency of the database's clients, with and without a running backup: `python bench/backup.py --file lab.yaml`.

The lab must be ready, with `backup` in its cluster file. One client writes at a fixed rate all the time. Backups and
pauses of the same length take turns, so both see the same machine. At the end it writes without binary logs.

The client is that of drills: an operation's latency counts from its due time, so a stall can't hide. This process
receives the backups, but not in a process of its own, whose start would take time from the nodes on the same machine.
"""

import argparse
import asyncio
import contextlib
import tempfile
import time
from collections.abc import AsyncIterator, Sequence
from functools import partial
from pathlib import Path

from quorate.backup import making
from quorate.backup.opening import open_target
from quorate.backup.site import KEY, key_of, open_site, source_of
from quorate.drill.clients import probing
from quorate.drill.clients.probe import ProbeContext
from quorate.drill.clients.probing import Probing
from quorate.drill.clients.record import Write
from quorate.drill.probes.sql import Sql
from quorate.hosts import Host, Hosts
from quorate.live import active_on
from quorate.services.database.mariadb import NAME, SOCKET
from quorate.site import Site
from quorate.steps.data.databases import CLIENT

STEADY, LIMIT = 3.0, 60.0
"""Seconds without a failed operation before a measurement, and the longest wait for them."""

Period = tuple[float, float]


class Bench:
    """A client's schema on a running database."""

    def __init__(self, site: Site, hosts: Hosts, rate: float) -> None:
        self.site, self.hosts, self.rate = site, hosts, rate
        self.name = f"quorate_drill_bench{int(time.time())}"

    async def server(self) -> Host:
        """The active node."""
        return await self.hosts.host(await active_on(self.hosts, self.site.design, NAME))

    async def sql(self, statements: str) -> None:
        """Runs statements as root."""
        await (await self.server()).run(*CLIENT, input=statements, timeout=600)

    @contextlib.asynccontextmanager
    async def client(self, probe: Sql, folder: Path) -> AsyncIterator[Probing]:
        """Runs the client, and waits until it is served."""
        async with probing.running(NAME, probe.module, probe.config(self.rate), folder) as running:
            if not await running.steady(STEADY, time.time(), LIMIT):
                raise SystemExit(
                    f"the database doesn't serve {self.rate:g} transactions a second: {running.last_error()}"
                )
            yield running

    def secret(self, name: str) -> str:
        """A secret of the site."""
        return self.site.secrets.read(name).decode()

    def probe(self, folder: Path) -> Sql:
        """The client's account and tables, with a record in this folder."""
        services, trusted = self.site.design.services, self.site.internal_authority.ca
        place = (services[NAME], self.name, folder, self.server, self.secret, self.site.authority.ca, services)
        return Sql(ProbeContext(*place, internal_authority=trusted))


async def measure(site: Site, rounds: int, rate: float, rows: int) -> None:
    """Prints the latencies."""
    site.secrets.create([KEY])
    target, key = open_target(site), key_of(site)
    async with site.hosts() as hosts:
        bench = Bench(site, hosts, rate)
        with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
            probe = bench.probe(Path(first))
            await probe.prepare()
            try:
                data = f"SELECT seq AS id, RANDOM_BYTES(100) AS data FROM seq_1_to_{rows}"
                await bench.sql(f"USE {bench.name}; CREATE TABLE filler (PRIMARY KEY (id)) {data}")
                backups: list[Period] = []
                pauses: list[Period] = []
                async with bench.client(probe, Path(first)) as running:
                    source = await hosts.host(await source_of(hosts, site))
                    make = partial(making.make, source, SOCKET, target, site.cluster.name, key, print)
                    for _ in range(rounds):
                        began = time.time()
                        await make()
                        backups.append((began, time.time()))
                        await asyncio.sleep(STEADY)
                        began = time.time()
                        await asyncio.sleep(backups[-1][1] - backups[-1][0])
                        pauses.append((began, time.time()))
                    record = await running.stop()
                show("without a backup", within(record.writes, pauses))
                show(f"during {rounds} backups", within(record.writes, backups))
                for number, period in enumerate(backups, 1):
                    show(f"  backup {number}, {period[1] - period[0]:.1f} s", within(record.writes, [period]))
                await without_logs(bench, probe, Path(second), sum(end - began for began, end in pauses) / 2)
            finally:
                await probe.revoke_access()
                await probe.erase()


async def without_logs(bench: Bench, probe: Sql, folder: Path, seconds: float) -> None:
    """Measures sessions that write no binary logs. Later changes can't be restored until the next backup."""
    await bench.sql(f"GRANT BINLOG ADMIN ON *.* TO {bench.name}@'%'; SET GLOBAL init_connect = 'SET sql_log_bin = 0'")
    again = bench.probe(folder)
    again._password, again._authority = probe._password, probe._authority
    try:
        await bench.sql(f"DELETE FROM {bench.name}.writes")
        async with bench.client(again, folder) as running:
            began = time.time()
            await asyncio.sleep(seconds)
            record = await running.stop()
        show("without binary logs", within(record.writes, [(began, began + seconds)]))
    finally:
        await bench.sql("SET GLOBAL init_connect = ''")


def within(writes: Sequence[Write], periods: Sequence[Period]) -> list[Write]:
    """The writes that were due in one of these periods."""
    return [write for write in writes if any(began <= write.due < end for began, end in periods)]


def show(what: str, writes: Sequence[Write]) -> None:
    """Prints the latencies of some writes, in milliseconds."""
    found = sorted(write.latency * 1000 for write in writes if write.served)
    p50, p99 = (found[int(len(found) * part)] for part in (0.5, 0.99))
    failed = len(writes) - len(found)
    print(f"{what:24} {len(found):7} {p50:8.1f} {p99:8.1f} {found[-1]:8.1f} {failed:7}", flush=True)


def main() -> None:
    """Reads the options."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--file", type=Path, required=True, help="the cluster file of a running lab")
    parser.add_argument("--rounds", type=int, default=5, help="backups (%(default)s)")
    parser.add_argument("--rate", type=float, default=100, help="transactions a second (%(default)s)")
    parser.add_argument("--rows", type=int, default=200_000, help="rows of 100 bytes besides (%(default)s)")
    options = parser.parse_args()
    site = open_site(options.file)
    if not site.lab.exists():
        parser.error(f"{options.file} has no lab")
    site.enter()
    print(f"{'latency in ms':24} {'served':>7} {'p50':>8} {'p99':>8} {'longest':>8} {'failed':>7}")
    asyncio.run(measure(site, options.rounds, options.rate, options.rows))


if __name__ == "__main__":
    main()
