"""Statements for a MariaDB on this host."""

import subprocess

from quorate.node.shared.errors import Failed
from quorate.node.shared.mariadb import client

SYSTEM = "'mysql', 'information_schema', 'performance_schema', 'sys'"
"""MariaDB's own databases."""


def ask(socket: str, statements: str, timeout: "float | None" = None) -> list[list[str]]:
    """The rows of all answers."""
    done = subprocess.run(client(socket), input=statements, capture_output=True, encoding="utf-8", timeout=timeout)
    if done.returncode:
        raise Failed(done.stderr.strip())
    return [line.split("\t") for line in done.stdout.splitlines()]


def quoted(*names: str) -> str:
    """A name in SQL, of a table or another object."""
    return ".".join("`" + name.replace("`", "``") + "`" for name in names)


def text(value: str) -> str:
    """A text in SQL."""
    return "'" + value.replace("\\", "\\\\").replace("'", "''") + "'"
