"""A client that writes numbered rows while the cluster changes."""

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from .conftest import QUORATE, Site

ROWS = Path(__file__).with_name("numbered_rows.py")


def create_table(site: Site, node: str) -> None:
    """Creates the client's table and account."""
    site.sql(node, "CREATE DATABASE office; CREATE TABLE office.numbers (n INT PRIMARY KEY)")
    site.sql(node, "CREATE USER clerk IDENTIFIED BY 'numbered' REQUIRE SSL; GRANT ALL ON office.* TO clerk")


def rows(site: Site, node: str) -> set[int]:
    """The numbers that a server has."""
    return set(map(int, site.sql(node, "SELECT n FROM office.numbers").split()))


@contextmanager
def writing(site: Site) -> Iterator[dict[str, Any]]:
    """A client writes. Afterwards the result is there."""
    found: dict[str, Any] = {}
    client = [sys.executable, ROWS, "10.20.0.20", "3306", site.state / "tls-internal" / "ca.pem"]
    argv = [QUORATE, "lab", "run", "--file", site.file, "--", *client]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield found
        finally:
            found |= json.loads(process.communicate()[0])
    print(f"{len(found['acknowledged'])} rows, the longest gap {found['longest']:.1f} s")
