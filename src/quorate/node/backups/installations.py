"""Tells the running database from an earlier one of the same cluster, which was lost with its hosts.

An installation is one life of the database, from its creation on empty disks. Failovers, state transfers and restores
don't end it. Its ID is the time of that creation, in seconds since 1970.

MariaDB has this time in its system tables, but an upgrade may create them again. So the first backup stores it in a
table, in the database `mysql`, which no restore replaces. That table also lists the earlier installations whose data a
restore has brought into this one.
"""

from __future__ import annotations

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Callable, Iterable, Sequence

    Ask = Callable[[str], list[list[str]]]
    """Executes statements, and returns the rows of their answers."""

TABLE = "mysql.quorate_installations"
IN_MYSQL = "FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql'"
EXISTS = f"SELECT 1 {IN_MYSQL} AND TABLE_NAME = 'quorate_installations'"
CREATED = f"SET time_zone = '+00:00'; SELECT UNIX_TIMESTAMP(MIN(CREATE_TIME)) {IN_MYSQL} AND ENGINE = 'Aria'"
"""Aria has the time in the table's file, so it survives a copy."""
UNKNOWN = 0
"""Stands for the installation of a backup that names none, and is older than all known ones."""


def read(ask: Ask) -> list[int]:
    """The running installation, then those that were restored into it. Changes nothing."""
    return _stored(ask) or [int(ask(CREATED)[0][0])]


def store(ask: Ask, restored: Iterable[int] = ()) -> None:
    """Makes the ID permanent, and notes that the data of other installations was restored."""
    if not _stored(ask):
        ask(f"CREATE TABLE IF NOT EXISTS {TABLE} (id BIGINT PRIMARY KEY, is_restored BOOL NOT NULL) ENGINE = InnoDB")
        ask(f"INSERT IGNORE INTO {TABLE} VALUES ({read(ask)[0]}, FALSE)")
    for each in restored:
        ask(f"INSERT IGNORE INTO {TABLE} VALUES ({int(each)}, TRUE)")


def of_backup(named: Sequence[int], time: float, known: Iterable[int]) -> int:
    """The installation of a backup. Earlier releases named none; then it is the last known one before the backup."""
    return named[0] if named else max((each for each in known if each <= time), default=UNKNOWN)


def _stored(ask: Ask) -> list[int]:
    return [int(each) for (each,) in ask(f"SELECT id FROM {TABLE} ORDER BY is_restored, id")] if ask(EXISTS) else []
