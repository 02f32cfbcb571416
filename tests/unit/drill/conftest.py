"""A real MariaDB for the probe, in a temporary folder, on 127.0.0.1 only."""

import getpass
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from ipaddress import IPv4Address
from pathlib import Path

import pytest
from tests.mariadb import new_data
from tests.ports import free_port
from tests.programs import need

from quorate.credentials.authority import Authority
from quorate.credentials.certificates import Names
from quorate.drill.probes.sql import RIGHTS, TABLES, Config


class Server:
    """A mariadbd that can be frozen, killed and restarted."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.socket = folder / "socket"
        self.port = free_port()
        names = {"server": Names((IPv4Address("127.0.0.1"),))}
        self.authority = Authority(folder / "tls", names, datetime.now(UTC))
        self.authority.settle()
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        assert self.process is None
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(
                [
                    "mariadbd",
                    "--no-defaults",
                    f"--user={getpass.getuser()}",
                    f"--datadir={self.folder / 'data'}",
                    f"--socket={self.socket}",
                    f"--port={self.port}",
                    "--bind-address=127.0.0.1",
                    f"--ssl-cert={self.authority.folder / 'server.pem'}",
                    f"--ssl-key={self.authority.folder / 'server.pem'}",
                    f"--pid-file={self.folder / 'pid'}",
                    "--innodb-flush-log-at-trx-commit=1",
                    "--innodb-buffer-pool-size=32M",
                    "--skip-name-resolve",
                ],
                stderr=log,
            )
        while self.sql("SELECT 1", check=False) != "1\n":
            assert self.process.poll() is None, (self.folder / "log").read_text()
            time.sleep(0.02)

    def signal(self, number: signal.Signals) -> None:
        assert self.process is not None
        os.kill(self.process.pid, number)

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def sql(self, statements: str, check: bool = True) -> str:
        return subprocess.run(
            [
                "mariadb",
                "--no-defaults",
                "--skip-ssl",
                "--user=root",
                "--batch",
                "--skip-column-names",
                "-S",
                str(self.socket),
            ],
            input=statements,
            stdout=subprocess.PIPE,
            stderr=None if check else subprocess.DEVNULL,
            text=True,
            check=check,
        ).stdout


@pytest.fixture(scope="session")
def mariadb(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    need("mariadbd", "mariadb-install-db", "mariadb")
    server = Server(tmp_path_factory.mktemp("mariadb"))
    new_data(server.folder / "data", "--skip-test-db")
    server.start()
    yield server
    server.kill()


@pytest.fixture
def patience() -> float:
    """Seconds after which a write of the probe times out: more than any pause of a busy machine."""
    return 10.0


@pytest.fixture
def config(mariadb: Server, tmp_path: Path, patience: float) -> Iterator[Config]:
    mariadb.sql(
        f"CREATE DATABASE drill; USE drill; {TABLES}"
        "CREATE USER probe@'127.0.0.1' IDENTIFIED BY 'secret' REQUIRE SSL;"
        f"GRANT {RIGHTS} ON drill.* TO probe@'127.0.0.1'"
    )
    where, authority = ("127.0.0.1", mariadb.port), str(mariadb.authority.ca)
    output = str(tmp_path / "record")
    yield Config(*where, "probe", "secret", "drill", authority, output=output, rate=200.0, timeout=patience)
    mariadb.sql("DROP DATABASE drill; DROP USER probe@'127.0.0.1'")
