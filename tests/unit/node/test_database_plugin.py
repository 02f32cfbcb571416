"""The plugin in the real SQLAlchemy and oslo.db, with a real MariaDB that is killed."""

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests import mariadb, node_package
from tests.ports import free_port

from quorate.services.openstack import database_plugin

PACKAGES = "/usr/lib/python3/dist-packages"
pytestmark = pytest.mark.needs("mariadbd", f"{PACKAGES}/oslo_db", f"{PACKAGES}/pymysql")

CLIENT = """
import sys, threading
from oslo_db.sqlalchemy import engines
from sqlalchemy import text

engine = engines.create_engine(
    sys.argv[1], max_retries=0, max_pool_size=2, max_overflow=2, pool_timeout=0.1, connection_parameters=sys.argv[2]
)

def ask():
    try:
        with engine.connect() as connection:
            print(connection.execute(text("SELECT 'an answer'")).scalar(), flush=True)
    except Exception as error:
        print(f"{type(error).__name__}: {error}".splitlines()[0], flush=True)

for line in sys.stdin:
    for _ in range(int(line)):
        threading.Thread(target=ask).start()
"""
"""Makes as many requests at a time as the next line says."""


@pytest.fixture
def installed(tmp_path: Path) -> Path:
    """The folder with the plugin, as on a node."""
    return node_package.install(tmp_path, *database_plugin.FILES)


class Client:
    """A service's process, with more requests than connections."""

    def __init__(self, installed: Path, port: int, user: str = "root") -> None:
        url = f"mysql+pymysql://{user}@127.0.0.1:{port}/mysql"
        self._process = subprocess.Popen(
            ["/usr/bin/python3", "-c", CLIENT, url, database_plugin.PARAMETER],
            env={"PYTHONPATH": str(installed)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def close(self) -> str:
        """Ends the process, and returns its log."""
        self._process.kill()
        return self._process.communicate()[1]

    def ask(self, requests: int) -> None:
        assert self._process.stdin
        self._process.stdin.write(f"{requests}\n")
        self._process.stdin.flush()

    def answers(self, requests: int) -> list[str]:
        assert self._process.stdout
        return [self._process.stdout.readline().strip() for _ in range(requests)]

    def await_warning(self) -> None:
        """Returns when a request waits."""
        assert self._process.stderr
        assert any("waits for the database" in line for line in self._process.stderr)


@pytest.fixture
def port() -> int:
    return free_port()


@pytest.fixture
def client(installed: Path, port: int) -> Iterator[Client]:
    client = Client(installed, port)
    yield client
    client.close()


def test_requests_wait_until_the_database_is_back(client: Client, port: int) -> None:
    with mariadb.running(port=port):
        client.ask(4)
        assert client.answers(4) == ["an answer"] * 4
    client.ask(12)
    client.await_warning()
    with mariadb.running(port=port):
        assert client.answers(12) == ["an answer"] * 12


def test_a_rejected_account_fails_at_once(installed: Path, port: int) -> None:
    client = Client(installed, port, user="nobody")
    try:
        with mariadb.running(port=port):
            client.ask(1)
            (answer,) = client.answers(1)
    finally:
        log = client.close()
    assert "Access denied" in answer
    assert "waits for the database" not in log
