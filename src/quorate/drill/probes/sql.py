"""The SQL probe: each operation is a transfer between two bank accounts, in one transaction.

The transaction inserts a row for the transfer and changes both balances. So a partly executed transfer shows: the total
of all accounts never changes, and each balance follows from the transfers found. The first statement looks for the
latest transfer that was acknowledged before. If the server doesn't find it, that is a stale read.

All statements of a transaction travel in one packet, so no lock waits for a client that lost its network. There are few
connections, which are replaced when they break. Without a connection, a new attempt starts every `CONNECT_TIMEOUT /
connections` seconds. So the end of an outage is detected within tens of milliseconds.
"""

import asyncio
import contextlib
import secrets
import ssl
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

import aiomysql
import pymysql

from quorate.drill.clients import load
from quorate.drill.clients.ledger import Found
from quorate.drill.clients.load import Operation
from quorate.drill.clients.probe import Probe, ProbeContext
from quorate.drill.clients.record import STALE, Outcome, Write
from quorate.node.shared.mariadb import CLIENT

ACCOUNTS, OPENING = 100, 1_000_000
"""The number of accounts, and the initial balance of each. With many accounts, transfers rarely wait for each other."""

TABLES = f"""
CREATE TABLE writes (n BIGINT UNSIGNED PRIMARY KEY, due DOUBLE NOT NULL,
                     payer INT NOT NULL, payee INT NOT NULL, amount INT NOT NULL) ENGINE=InnoDB;
CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT NOT NULL) ENGINE=InnoDB;
INSERT INTO accounts VALUES {", ".join(f"({id_}, {OPENING})" for id_ in range(ACCOUNTS))};
"""  # noqa: S608  constants only
"""The tables. The drill creates them in a new schema."""

RIGHTS = "SELECT, INSERT, UPDATE"
"""The privileges of the probe's account in that schema."""

READ = """
START TRANSACTION WITH CONSISTENT SNAPSHOT;
SELECT 'transfer', n, payer, payee, amount FROM writes;
SELECT 'account', id, balance FROM accounts;
COMMIT;
"""
"""Reads all data as one consistent snapshot."""

CONNECT_TIMEOUT = 0.5
"""Seconds for a TCP connection. The log-in has the time-out of an operation."""

NOT_DONE = frozenset({1040, 1044, 1045, 1046, 1049, 1054, 1064, 1114, 1142, 1146, 1205, 1213, 1290, 1836})
"""Errors that prove that a transaction was not executed: no access, no such table, table full, lock wait, deadlock,
read only. After any other error the outcome is unknown: connection killed, shutdown, error during commit. See
mariadb.com/kb, "MariaDB error code reference"."""


@dataclass(frozen=True)
class Config(load.Config):
    """The configuration of the process. `timeout` applies to the connection, and again to the transaction."""

    host: str
    port: int
    user: str
    password: str = field(repr=False)
    schema: str
    authority: str
    """The file with the CA of the server's certificate. Empty for a server without one."""
    connections: int = 16


@dataclass(frozen=True)
class Transfer:
    """A transfer between two accounts."""

    number: int
    payer: int
    payee: int
    amount: int


def transfer(number: int) -> Transfer:
    """The transfer with this number, always the same. Transfers that run at the same time use different accounts."""
    payer, distance = number % ACCOUNTS, 2 * ACCOUNTS // 5 + number // ACCOUNTS % (ACCOUNTS // 5)
    return Transfer(number, payer, (payer + distance) % ACCOUNTS, 1 + number % 97)


def statements(number: int, due: float, latest: int) -> str:
    """The statements of a transfer as one packet. The first one looks for the transfer `latest`.

    One statement changes both accounts. The server locks them in ascending order, so there are no deadlocks. One
    statement less also means less load on a small server.
    """
    this = transfer(number)
    sums = f"balance + IF(id = {this.payer:d}, -{this.amount:d}, {this.amount:d})"
    row = f"({number:d}, {due:.6f}, {this.payer:d}, {this.payee:d}, {this.amount:d})"
    return ";".join(
        [
            f"SELECT COUNT(*) FROM writes WHERE n = {latest:d}",  # noqa: S608
            "START TRANSACTION",
            f"INSERT INTO writes VALUES {row}",  # noqa: S608
            f"UPDATE accounts SET balance = {sums} WHERE id IN ({this.payer:d}, {this.payee:d})",  # noqa: S608
            "COMMIT",
        ]
    )


def contradictions(transfers: Iterable[Transfer], balances: Mapping[int, int]) -> Iterator[str]:
    """Contradictions between transfers and balances, each a sentence."""
    expected, changed = dict.fromkeys(range(ACCOUNTS), OPENING), 0
    for each in transfers:
        changed += each != transfer(each.number)
        expected[each.payer] = expected.get(each.payer, 0) - each.amount
        expected[each.payee] = expected.get(each.payee, 0) + each.amount
    if changed:
        yield f"{changed} transfers have other values than those written"
    if (total := sum(balances.values())) != ACCOUNTS * OPENING:
        yield f"the total of all accounts is {total} instead of {ACCOUNTS * OPENING}"
    if wrong := sorted(id_ for id_ in expected.keys() | balances.keys() if expected.get(id_) != balances.get(id_)):
        some = ", ".join(map(str, wrong[:5])) + (" ..." if len(wrong) > 5 else "")
        yield f"{len(wrong)} balances don't match the transfers, so a transfer was executed partly; accounts: {some}"


class Pool:
    """A fixed number of connections. Broken ones are replaced."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._tls = ssl.create_default_context(cafile=config.authority) if config.authority else None
        self._idle: asyncio.Queue[aiomysql.Connection] = asyncio.Queue()
        self._attempts: set[asyncio.Task[None]] = set()
        self._size = 0
        """The number of connections and attempts together."""
        self.last_error = ""
        """Why the last connection was closed, or the last attempt failed."""
        self.filled = asyncio.Event()
        """Set once all connections have been established."""

    async def keep_filled(self) -> None:
        """Replaces missing connections, one attempt after another. Runs until it is cancelled."""
        while True:
            if self._size < self._config.connections:
                self._size += 1
                attempt = asyncio.create_task(self._connect())
                self._attempts.add(attempt)
                attempt.add_done_callback(self._attempts.discard)
            await asyncio.sleep(CONNECT_TIMEOUT / self._config.connections)

    async def take(self) -> aiomysql.Connection:
        """Waits for an idle connection that the server hasn't closed."""
        while True:
            connection = await self._idle.get()
            reader = connection._reader  # aiomysql.Pool does the same check
            if not (connection.closed or reader.at_eof() or reader.exception()):
                return connection
            self.discard(connection, "closed by the server")

    def give_back(self, connection: aiomysql.Connection) -> None:
        """Returns a connection for the next write."""
        self._idle.put_nowait(connection)

    def discard(self, connection: aiomysql.Connection, why: str) -> None:
        """Closes a connection in an unknown state."""
        connection.close()
        self.last_error = why
        self._size -= 1

    def close(self) -> None:
        """Closes idle connections and cancels attempts."""
        for attempt in self._attempts:
            attempt.cancel()
        while not self._idle.empty():
            self._idle.get_nowait().close()

    async def _connect(self) -> None:
        config = self._config
        try:
            async with asyncio.timeout(config.timeout):
                connection = await aiomysql.connect(
                    host=config.host,
                    port=config.port,
                    user=config.user,
                    password=config.password,
                    db=config.schema,
                    autocommit=True,
                    connect_timeout=CONNECT_TIMEOUT,
                    ssl=self._tls,
                )
        except Exception as error:  # any error means no connection; try again
            self._size -= 1
            self.last_error = repr(error)
        else:
            self._idle.put_nowait(connection)
            if self._idle.qsize() == config.connections:
                self.filled.set()


class Client:
    """The client in the probe's process."""

    def __init__(self, config: Config) -> None:
        self._config, self._pool = config, Pool(config)
        self._filling: asyncio.Task[None] | None = None
        self._latest = 0
        """The number of the latest acknowledged transfer."""

    async def open(self) -> None:
        """Connects. It returns also if that fails."""
        self._filling = asyncio.create_task(self._pool.keep_filled())
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(self._pool.filled.wait(), 2 * self._config.timeout)

    async def perform(self, operation: Operation) -> Write:
        """Executes one transfer."""
        pool = self._pool
        try:
            async with asyncio.timeout(self._config.timeout):
                connection = await pool.take()
        except TimeoutError:
            return operation.finish(Outcome.REFUSED, f"no connection: {pool.last_error}")
        operation.mark_sent()
        latest = self._latest
        try:
            async with asyncio.timeout(self._config.timeout):
                seen = await _transact(connection, statements(operation.number, operation.due, latest))
        except TimeoutError:
            pool.discard(connection, "no answer in time")
            return operation.finish(Outcome.UNKNOWN, pool.last_error)
        except Exception as error:  # only certain errors of the server prove that nothing was done
            certain = isinstance(error, pymysql.MySQLError) and error.args and error.args[0] in NOT_DONE
            write = operation.finish(Outcome.REFUSED if certain else Outcome.UNKNOWN, repr(error))
            if certain and await self._rolled_back(connection):
                pool.give_back(connection)
            else:
                pool.discard(connection, repr(error))
            return write
        pool.give_back(connection)
        self._latest = max(self._latest, operation.number)
        missing = bool(latest) and not seen
        return operation.finish(
            Outcome.ACKNOWLEDGED, f"{STALE}: {latest} was acknowledged before, but not found" if missing else ""
        )

    async def _rolled_back(self, connection: aiomysql.Connection) -> bool:
        """Rolls back a rejected transaction. Returns whether its connection can be used again.

        New connections for all rejected transactions would be a heavy load for a server with problems.
        """
        try:
            async with asyncio.timeout(self._config.timeout):
                await connection.rollback()
        except Exception:  # any error: close the connection
            return False
        return True

    async def close(self) -> None:
        """Closes all connections."""
        if self._filling:
            self._filling.cancel()
        self._pool.close()


def understand(text: str) -> Found:
    """Parses the output of `READ`."""
    transfers: list[Transfer] = []
    balances: dict[int, int] = {}
    for line in text.splitlines():
        kind, *words = line.split("\t")
        if kind == "transfer":
            transfers.append(Transfer(*map(int, words)))
        else:
            balances[int(words[0])] = int(words[1])
    return Found([each.number for each in transfers], wrong=tuple(contradictions(transfers, balances)))


async def _transact(connection: aiomysql.Connection, packet: str) -> int:
    """Executes a packet. Returns the count of its first statement. The first error skips the rest and is raised."""
    await connection.query(packet)
    ((seen,),) = connection._result.rows  # a cursor would send two more queries
    while connection._result.has_next:
        await connection.next_result()
    return int(seen)


class Sql(Probe):
    """The drill's part: a schema and an account for this drill, and the rows in it.

    It uses the `mariadb` client on the active node, over the Unix socket. SQL with the password is passed on standard
    input only. Names consist of letters, digits and `_`, so they need no quotes.
    """

    module, what, rate, rate_alone, writes = __name__, "rows", 20.0, 100.0, True

    def __init__(self, context: ProbeContext) -> None:
        super().__init__(context)
        self._name = context.name
        self._password = secrets.token_urlsafe(24)
        self._authority = ""

    def config(self, rate: float) -> Config:
        """See `Probe`."""
        return Config(
            host=str(self._context.service.address),
            port=self._context.service.port,
            user=self._name,
            password=self._password,
            schema=self._name,
            authority=self._authority,
            output=str(self._context.record),
            rate=rate,
        )

    async def prepare(self) -> None:
        """Creates schema, tables and account."""
        # A server that was started by an older release of Quorate has no certificate.
        if (await self._sql("SELECT COALESCE(@@ssl_cert, '')")).strip():
            self._authority = str(self._context.internal_authority)
        await self._sql(
            f"CREATE DATABASE {self._name}; USE {self._name}; {TABLES}"
            f"CREATE USER {self._name}@'%' IDENTIFIED BY '{self._password}' {'REQUIRE SSL' if self._authority else ''};"
            f"GRANT {RIGHTS} ON {self._name}.* TO {self._name}@'%';",
        )

    async def read_back(self) -> Found:
        """All rows, and the contradictions in them."""
        return understand(await self._sql(f"USE {self._name}; {READ}"))

    async def revoke_access(self) -> None:
        """Removes the account. The rows stay."""
        await self._sql(f"DROP USER IF EXISTS {self._name}@'%';")

    async def erase(self) -> None:
        """Deletes the rows."""
        await self._sql(f"DROP DATABASE IF EXISTS {self._name};")

    async def _sql(self, statements: str) -> str:
        host = await self._context.active_host()
        return (await host.run(*CLIENT, input=statements, timeout=120)).stdout


if __name__ == "__main__":
    load.main("sql", Client, Config)
