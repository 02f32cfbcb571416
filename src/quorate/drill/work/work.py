"""The steps of all work that a fault interrupts, and its test data."""

import contextlib
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path

from quorate.drill.spec import Drill, active_host
from quorate.errors import HostError, QuorateError
from quorate.hosts.waiting import until
from quorate.node.shared.mariadb import CLIENT
from quorate.services.database import mariadb
from quorate.services.parts import ServiceDesign

SCHEMA = "quorate_drill_work"
"""The database with the test data. A restore keeps the replaced one under a name that begins like this."""
TABLE = f"{SCHEMA}.numbers"
SQL_LIMIT = 300.0


@dataclass
class Work:
    """Work that does nothing. The drill calls the steps in this order."""

    drill: Drill
    folder: Path
    """That of the drill."""
    active: str
    """The active node of the database before the fault."""
    others: tuple[str, ...]
    """Its other nodes, without the one that is out."""
    undo: contextlib.AsyncExitStack
    """Runs at the end of the drill, however that ends."""

    async def begin(self) -> None:
        """Starts the work, and returns while it is in progress. Raises QuorateError."""

    async def resume(self) -> list[str]:
        """Follows when all nodes are members again. Returns the problems, in sentences. Raises QuorateError."""
        return []

    async def verify(self) -> list[str]:
        """Follows when the cluster is ready. Returns the problems, in sentences. Raises QuorateError."""
        return []

    @property
    def service(self) -> ServiceDesign:
        """The database."""
        return self.drill.design.services[mariadb.NAME]

    async def sql(self, statements: str, node: str | None = None) -> str:
        """Runs SQL on a node, by default on the one that is active now. Raises HostError."""
        host = await (self.drill.hosts.host(node) if node else active_host(self.drill, mariadb.NAME))
        return (await host.run(*CLIENT, input=statements, timeout=SQL_LIMIT)).stdout

    async def fill(self, rows: int) -> None:
        """Creates the table, with `version` 1 in each row. Raises HostError."""
        await self._drop()
        self.undo.push_async_callback(self._drop_if_possible)
        await self.sql(
            f"CREATE DATABASE {SCHEMA}; CREATE TABLE {TABLE} (n INT PRIMARY KEY, version INT, padding CHAR(128));"  # noqa: S608
            f"INSERT INTO {TABLE} SELECT seq, 1, SHA2(seq, 512) FROM {SCHEMA}.seq_1_to_{rows:d};",
            self.active,
        )

    async def await_start(self, has_begun: Callable[[], Awaitable[bool]], every: float = 0.1) -> None:
        """Waits until the work is in progress. Raises QuorateError."""
        if not await until(has_begun, self.drill.patience, every):
            raise QuorateError(
                f"the work for `--during {self.drill.fault.during}` did not begin within {self.drill.patience:g} s",
                means="The fault was not injected.",
                todo="`quorate status` shows the cluster. On slow nodes, allow more time with --patience.",
            )

    async def _drop(self) -> None:
        names = (await self.sql("SHOW DATABASES")).split()
        if own := [name for name in names if name.startswith(SCHEMA) and name.isidentifier()]:
            await self.sql("".join(f"DROP DATABASE {name};" for name in own))

    async def _drop_if_possible(self) -> None:
        with contextlib.suppress(HostError):  # the next drill deletes it
            await self._drop()
