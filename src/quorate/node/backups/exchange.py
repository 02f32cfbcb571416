"""Moves data from the temporary MariaDB of `scratch` into the running one.

The running MariaDB isn't touched until `load`, and its databases not until `swap`.

The request is one line of JSON on stdin. The answer is one line of JSON on stdout. `databases` has names. `tables` has,
by database, the only tables to exchange; of other databases all are. `do` is one of:

    compare   count the rows here and in the running MariaDB, and list what can't be exchanged
    load      copy databases into the running MariaDB, beside those in use
    swap      exchange them with those in use, all in one statement
    kept      list the databases that `swap` has replaced, with their size
    discard   delete these, and what an interrupted `load` has left

MariaDB changes foreign keys together with the name of a table that they refer to. So `swap` must move all tables that
refer to each other at once. A key of a single restored table refers to the tables beside it, which are in use.
"""

from __future__ import annotations

import contextlib
import itertools
import re
import shutil
import subprocess
from concurrent import futures

from quorate.node.backups import releases, scratch
from quorate.node.backups.scratch import Scratch, databases, rows_of, tables_of
from quorate.node.backups.sql import SYSTEM, ask, quoted, text
from quorate.node.shared.errors import Failed
from quorate.node.shared.mariadb import login

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterator, Sequence
    from typing import Any


LOADED = "_restoring"
"""The end of a database's name until `swap`."""
REPLACED = re.compile(r".+_replaced_\d{8}_\d{6}")
SIZE = "SELECT COALESCE(SUM(DATA_LENGTH + INDEX_LENGTH), 0) FROM information_schema.TABLES WHERE TABLE_SCHEMA"


def compare(second: Scratch, request: dict[str, Any]) -> dict[str, Any]:
    """The rows here and there, and what `swap` can't exchange."""
    live = request["socket"]
    both = (live, second.socket)
    return {
        "backup": rows_of(second.socket, in_use(second.socket)),
        "live": rows_of(live, in_use(live)),
        "fixed": {name: what for socket in both for name, what in fixed(socket)},
        "triggers": [table for socket in both for table in ask(socket, TRIGGERS)],
        "keys": {"backup": ask(second.socket, KEYS), "live": ask(live, KEYS)},
        "then": versions(second.socket),
        "now": versions(live),
    }


def versions(socket: str) -> dict[str, Any]:
    """By database: its recorded release of OpenStack, and its revisions."""
    tables = [tuple(row) for row in ask(socket, "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES")]
    recorded = ask(socket, releases.SELECT) if releases.TABLE in tables else []
    revisions = {
        name: [row[0] for row in ask(socket, f"SELECT * FROM {quoted(name)}.alembic_version")]
        for name in in_use(socket)
        if (name, "alembic_version") in tables
    }
    return {"releases": {row[0]: row[1] for row in recorded}, "revisions": revisions}


TRIGGERS = "SELECT DISTINCT EVENT_OBJECT_SCHEMA, EVENT_OBJECT_TABLE FROM information_schema.TRIGGERS"
KEYS = """
SELECT DISTINCT CONSTRAINT_SCHEMA, TABLE_NAME, UNIQUE_CONSTRAINT_SCHEMA, REFERENCED_TABLE_NAME
FROM information_schema.REFERENTIAL_CONSTRAINTS
"""
"""The table that has a foreign key, and the one that it refers to."""


def fixed(socket: str) -> Iterator[tuple[str, str]]:
    """Databases with objects that can't be renamed into another database."""
    for kind, column, table in (
        ("views", "TABLE_SCHEMA", "VIEWS"),
        ("triggers", "TRIGGER_SCHEMA", "TRIGGERS"),
        ("procedures or functions", "ROUTINE_SCHEMA", "ROUTINES"),
        ("events", "EVENT_SCHEMA", "EVENTS"),
    ):
        query = f"SELECT DISTINCT {column} FROM information_schema.{table} WHERE {column} NOT IN ({SYSTEM})"
        for (name,) in ask(socket, query):
            yield name, kind


def load(second: Scratch, request: dict[str, Any]) -> None:
    """Copies databases into the running MariaDB, under another name."""
    live, names, only = request["socket"], request["databases"], request["tables"]
    drop(live, [name for name in databases(live) if name.endswith(LOADED)])
    used = sum(size(second.socket, name, only.get(name)) for name in names)
    ((folder, is_logged),) = ask(live, "SELECT @@datadir, @@log_bin")
    need = used * 3 // 2 + (64 << 20) + used * int(is_logged)
    if (free := shutil.disk_usage(folder).free) < need:
        raise Failed(f"{folder} has {free >> 20} MiB of free space. The restored data needs up to {need >> 20} MiB")
    for name in names:
        create(second, live, name, name + LOADED)
        dump = ("mariadb-dump", *login(second.socket), "--single-transaction", "--quick", "--hex-blob")
        dump += ("--skip-triggers", "--max-allowed-packet=1G", "--", name, *only.get(name, ()))
        pipe(dump, ("mariadb", *login(live), "--binary-mode", "--max-allowed-packet=1G", f"--database={name + LOADED}"))


def size(socket: str, name: str, only: list[str] | None = None) -> int:
    """The bytes of a database, or of some of its tables."""
    some = "" if only is None else f" AND TABLE_NAME IN ({', '.join(map(text, only))})"
    return int(ask(socket, f"{SIZE} = {text(name)}{some}")[0][0])


def create(second: Scratch, live: str, name: str, new: str) -> None:
    """Creates a database with the character set that it has in the backup."""
    query = "SELECT DEFAULT_CHARACTER_SET_NAME, DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA"
    ((characters, order),) = ask(second.socket, f"{query} WHERE SCHEMA_NAME = {text(name)}")
    ask(live, f"CREATE DATABASE IF NOT EXISTS {quoted(new)} CHARACTER SET {characters} COLLATE {order}")


def swap(second: Scratch, request: dict[str, Any]) -> dict[str, Any]:
    """Exchanges all tables at once.

    MariaDB carries out a RENAME of many tables completely or not at all.
    """
    live, only, moves, kept = request["socket"], request["tables"], [], {}
    for name in request["databases"]:
        old, new = f"{name}_replaced_{request['stamp']}", tables_of(live, name + LOADED)
        is_migrated = new and name in request.get("migrated", ())  # which adds and removes tables
        if not is_migrated and new != chosen(tables_of(second.socket, name), only.get(name)):
            raise Failed(f"{name} isn't completely loaded")
        create(second, live, name, name)
        if tables := chosen(tables_of(live, name), only.get(name)):
            create(second, live, name, old)
            kept[name] = old
        moves += [f"{quoted(name, table)} TO {quoted(old, table)}" for table in tables]
        moves += [f"{quoted(name + LOADED, table)} TO {quoted(name, table)}" for table in new]
    loaded = [name + LOADED for name in request["databases"]]
    try:
        for name, tables in only.items():
            attach(second, live, name, tables)
        if moves:
            rename(live, moves, request["databases"])
    except Failed:
        drop(live, [name for name in kept.values() if not tables_of(live, name)] + loaded)
        raise
    drop(live, loaded)
    detach(live)
    return {"kept": kept}


IDLE_READERS = """
SELECT ID FROM information_schema.PROCESSLIST JOIN information_schema.INNODB_TRX ON trx_mysql_thread_id = ID
WHERE COMMAND = 'Sleep' AND TIME >= 2 AND trx_rows_modified = 0 AND trx_rows_locked = 0 AND DB IN"""


def rename(live: str, moves: list[str], names: list[str]) -> None:
    """While the statement waits, it ends the idle sessions of these databases whose transaction has only read.

    Keystone leaves some open until its next garbage collection, which an idle process never has.
    """
    statement = f"SET foreign_key_checks = 0, lock_wait_timeout = 30; RENAME TABLE {', '.join(moves)}"
    with futures.ThreadPoolExecutor() as pool:
        renamed = pool.submit(ask, live, statement)
        while futures.wait([renamed], 1).not_done:
            with contextlib.suppress(Failed):  # a session has ended by itself
                for (number,) in ask(live, f"{IDLE_READERS} ({', '.join(map(text, names))})"):
                    ask(live, f"KILL {number}")
        renamed.result()


def chosen(tables: list[str], only: list[str] | None) -> list[str]:
    """Those of the tables that are to be exchanged."""
    return tables if only is None else [table for table in tables if table in only]


def attach(second: Scratch, live: str, name: str, tables: list[str]) -> None:
    """Makes foreign keys of loaded tables refer to the tables in use, unless these are exchanged, too.

    From then on, clients can't delete the rows that the loaded ones need. So their check comes afterwards.
    """
    query = f"""
SELECT TABLE_NAME, CONSTRAINT_NAME, REFERENCED_TABLE_NAME, DELETE_RULE, UPDATE_RULE, COLUMN_NAME, REFERENCED_COLUMN_NAME
FROM information_schema.KEY_COLUMN_USAGE JOIN information_schema.REFERENTIAL_CONSTRAINTS
USING (CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, REFERENCED_TABLE_NAME)
WHERE CONSTRAINT_SCHEMA = {text(name)} AND UNIQUE_CONSTRAINT_SCHEMA = {text(name)}
ORDER BY TABLE_NAME, CONSTRAINT_NAME, ORDINAL_POSITION"""
    for (table, key, other, *rules), columns in itertools.groupby(ask(second.socket, query), lambda row: row[:5]):
        if table not in tables or other in tables:
            continue
        pairs = [(quoted(row[5]), quoted(row[6])) for row in columns]
        own, theirs = (", ".join(names) for names in zip(*pairs, strict=True))
        this, that = quoted(name + LOADED, table), quoted(name, other)
        added = f"FOREIGN KEY ({own}) REFERENCES {that} ({theirs}) ON DELETE {rules[0]} ON UPDATE {rules[1]}"
        # In one statement, both keys would have the same name for a moment.
        change = f"ALTER TABLE {this} DROP FOREIGN KEY {quoted(key)}; ALTER TABLE {this} ADD CONSTRAINT {quoted(key)}"
        ask(live, f"SET foreign_key_checks = 0, lock_wait_timeout = 30; {change} {added}")
        same = " AND ".join(f"a.{one} = b.{another}" for one, another in pairs)
        given = " AND ".join(f"a.{one} IS NOT NULL" for one, _ in pairs)
        missing = f"SELECT COUNT(*) FROM {this} a WHERE {given} AND NOT EXISTS (SELECT * FROM {that} b WHERE {same})"
        if (rows := ask(live, missing)[0][0]) != "0":
            raise Failed(
                f"{name}.{table} would refer to rows that {name}.{other} no longer has: {rows}. "
                f"Nothing was replaced. Restore both tables: add `--table {name}.{other}`"
            )


def detach(socket: str) -> None:
    """Deletes foreign keys from replaced tables to tables in use. They would block or repeat changes there.

    If a table was deleted, keys that refer to it apply to the restored one.
    """
    query = "SELECT CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS "
    for name, table, key in ask(socket, f"{query} WHERE CONSTRAINT_SCHEMA <> UNIQUE_CONSTRAINT_SCHEMA"):
        if REPLACED.fullmatch(name):
            ask(socket, f"ALTER TABLE {quoted(name, table)} DROP FOREIGN KEY {quoted(key)}")


def kept(_scratch: Scratch, request: dict[str, Any]) -> dict[str, Any]:
    """The databases that `swap` has kept, with their size in bytes."""
    live = request["socket"]
    names = [name for name in databases(live) if REPLACED.fullmatch(name)]
    return {name: size(live, name) for name in names}


def discard(_scratch: Scratch, request: dict[str, Any]) -> None:
    """Deletes databases that `swap` has kept, and those that were never complete."""
    live = request["socket"]
    names = [name for name in request["databases"] if REPLACED.fullmatch(name)]
    drop(live, names + [name for name in databases(live) if name.endswith(LOADED)])


def drop(socket: str, names: list[str]) -> None:
    """Deletes databases."""
    statements = "".join(f"DROP DATABASE IF EXISTS {quoted(name)};" for name in names)
    ask(socket, f"SET foreign_key_checks = 0, lock_wait_timeout = 30; {statements}")


def in_use(socket: str) -> list[str]:
    """The databases without those that a restore has kept or left."""
    return [name for name in databases(socket) if not name.endswith(LOADED) and not REPLACED.fullmatch(name)]


def pipe(first: Sequence[str], second: Sequence[str]) -> None:
    """Runs the first command into the second."""
    source = subprocess.Popen(first, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert source.stdout and source.stderr
    target = subprocess.run(second, stdin=source.stdout, capture_output=True)
    source.stdout.close()
    errors = source.stderr.read()
    if target.returncode or source.wait():
        raise Failed((target.stderr.strip() or errors.strip()).decode(errors="replace"))


if __name__ == "__main__":
    scratch.main({"compare": compare, "load": load, "swap": swap, "kept": kept, "discard": discard})
