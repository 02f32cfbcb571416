"""A running MariaDB, reached over a real sshd, and a folder for backups."""

import contextlib
import getpass
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest
from tests import mariadb
from tests.mariadb import Server
from tests.programs import need
from tests.unit.hosts.conftest import Sshd, sshd

from quorate.backup.folders import Folder
from quorate.backup.scratch import Scratch
from quorate.backup.targets import Target
from quorate.cluster.loading import load
from quorate.credentials import age
from quorate.hosts import Endpoint, Hosts
from quorate.services.database.mariadb import binary_log

__all__ = ["sshd"]

TABLES = """
CREATE DATABASE keystone CHARACTER SET utf8mb3;
CREATE TABLE keystone.project (id INT PRIMARY KEY, name VARCHAR(64));
CREATE TABLE keystone.user (id INT PRIMARY KEY AUTO_INCREMENT, project INT,
    FOREIGN KEY (project) REFERENCES keystone.project (id));
CREATE TABLE keystone.password (user INT, CONSTRAINT fk_user FOREIGN KEY (user) REFERENCES keystone.user (id));
INSERT INTO keystone.project VALUES (1, 'admin'), (2, 'Übung `x` ''y''');
INSERT INTO keystone.user (project) VALUES (1), (1), (2);
INSERT INTO keystone.password VALUES (1);
CREATE DATABASE glance;
CREATE TABLE glance.images (id INT PRIMARY KEY, data BLOB);
INSERT INTO glance.images VALUES (1, x'00ff0a');
"""
ROWS = {"keystone": {"password": 1, "project": 2, "user": 3}, "glance": {"images": 1}}


CLUSTER = load(b"cluster: lab\nnodes: [a, b, c]\nservices: {database: {backup: {to: /srv/backup}}}\n", "lab.yaml")


def options(text: str = "") -> list[str]:
    """The product's settings for binary logs, as options; by default those of a single server."""
    assert CLUSTER.services.database
    lines = (text or binary_log(CLUSTER.services.database)).splitlines()
    return ["--" + line.replace(" ", "") for line in lines if line and not line.startswith("#")]


@pytest.fixture
def server(request: pytest.FixtureRequest) -> Iterator[Server]:
    """Writes binary logs, unless a test has other options."""
    need("age", "mariadb-backup", "mariadb-dump", "zstd", "sshd")
    with mariadb.running("--no-defaults", *getattr(request, "param", options())) as running:
        running.ask("DROP DATABASE IF EXISTS test")
        running.ask(TABLES)
        yield running


@pytest.fixture
def target(tmp_path: Path) -> Target:
    return Folder(tmp_path / "backups")


@pytest.fixture(scope="session")
def key() -> bytes:
    return age.new()


@contextlib.asynccontextmanager
async def scratch_of(sshd: Sshd, server: Server) -> AsyncIterator[Scratch]:
    sshd.trust()
    async with Hosts([Endpoint("node", "node")], sshd.configure()) as hosts:
        folder = server.socket.parent / "second"  # a socket's path must be short
        scratch = Scratch(await hosts.host("node"), str(server.socket), str(folder), getpass.getuser())
        try:
            yield scratch
        finally:
            await scratch.clear()
