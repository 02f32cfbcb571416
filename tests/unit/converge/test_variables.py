"""Settings that a running MariaDB gets from `apply`, with a real server."""

import asyncio
import dataclasses
import os
import re
import subprocess
from datetime import UTC, datetime
from pathlib import Path

import pymysql
import pytest
from tests import mariadb
from tests.ports import free_port
from tests.programs import need

from quorate.credentials.authority import Authority
from quorate.credentials.certificates import Names
from quorate.errors import Refused
from quorate.hosts import Result
from quorate.hosts.facts import HostState
from quorate.hosts.inspection import host_state
from quorate.node.inspection import host as inspect
from quorate.services.database import database_settings
from quorate.services.database import mariadb as database
from quorate.steps.data.databases import MEMORY, SetVariables, obstacles
from quorate.steps.host import files
from quorate.steps.step import View


def changed_since_read(socket: Path) -> int:
    """Changes a row that another transaction has changed since the first read. Returns the row's value."""
    with (
        pymysql.connect(unix_socket=str(socket), user="root", autocommit=True) as one,
        pymysql.connect(unix_socket=str(socket), user="root", autocommit=True) as other,
        one.cursor() as first,
        other.cursor() as second,
    ):
        first.execute("CREATE OR REPLACE TABLE test.user (logins INT) SELECT 0 AS logins")
        first.execute("START TRANSACTION")
        first.execute("SELECT * FROM test.user")
        second.execute("UPDATE test.user SET logins = logins + 1")
        first.execute("UPDATE test.user SET logins = logins + 1")
        first.execute("COMMIT")
        second.execute("SELECT logins FROM test.user")
        ((logins,),) = second.fetchall()
        return int(logins)


def test_a_running_server_stops_rejecting_changes_of_changed_rows(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Services don't repeat a transaction after error 1020."""
    (tmp_path / "default.cnf").write_text("[mariadbd]\ninnodb_snapshot_isolation = ON\n")  # as in MariaDB 11.8
    with mariadb.running(f"--defaults-file={tmp_path}/default.cnf") as server:
        monkeypatch.setattr("quorate.node.shared.mariadb.SOCKET", str(server.socket))
        step = SetVariables(("ctl1",))
        [request] = step.requests().values()

        def view() -> View:
            return {"ctl1": host_state("ctl1", inspect.answer(request.as_json()))}

        with pytest.raises(pymysql.OperationalError, match=r"1020.*Record has changed since last read"):
            changed_since_read(server.socket)
        assert "innodb_snapshot_isolation is ON" in str(step.differs(view()))
        asyncio.run(step.do(server, view(), print))  # type: ignore[arg-type]
        assert step.differs(view()) is None
        assert changed_since_read(server.socket) == 2


def test_the_server_notices_soon_that_a_client_is_off(tmp_path: Path) -> None:
    """Until then, the rows that the client has changed in a transaction stay locked."""
    need("ss")
    port = free_port()
    (tmp_path / "variables.cnf").write_text(database.variables())
    with (
        mariadb.running(f"--defaults-file={tmp_path}/variables.cnf", port=port),
        pymysql.connect(host="127.0.0.1", port=port, user="root"),
    ):
        command = ["ss", "-tno", f"sport = :{port}"]
        # Until the client has acknowledged the server's last packet, the connection has another timer.
        for _ in range(100):
            shown = subprocess.run(command, capture_output=True, text=True, check=True).stdout
            if timer := re.search(r"timer:\(keepalive,([\d.]+)(sec|ms),0\)", shown):
                break
    assert timer, shown
    assert timer[2] == "ms" or float(timer[1]) <= 10, shown


def test_a_running_server_gets_the_settings_of_the_site_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """A second `apply` finds nothing to change, although the server shows some values in another form."""
    written = {"max_connections": "4k", "long_query_time": 1.5, "slow_query_log": True, "sql_mode": "traditional"}
    written |= {"max_allowed_packet": 5000, "init_connect": "SET @a = 'b#\\\\'"}
    own = database_settings.read(written)
    assert own.refused == ()
    with mariadb.running() as server:
        monkeypatch.setattr("quorate.node.shared.mariadb.SOCKET", str(server.socket))
        step = SetVariables(("ctl1",), own.dynamic)
        [request] = step.requests().values()

        def view() -> View:
            return {"ctl1": host_state("ctl1", inspect.answer(request.as_json()))}

        assert (step.differs(view()) or "").count(" is ") == len(written)
        asyncio.run(step.do(server, view(), print))  # type: ignore[arg-type]
        assert step.differs(view()) is None
        assert server.ask("SELECT @@max_connections, @@max_allowed_packet") == ["4096", "4096"]


def test_a_buffer_pool_larger_than_the_memory_is_an_obstacle() -> None:
    own = database_settings.read({"innodb_buffer_pool_size": "8GiB"})
    step = SetVariables(("ctl1", "ctl2"), own.dynamic)
    assert step.requests()["ctl1"].texts == {MEMORY}
    view = {
        host: HostState(host, texts={MEMORY: f"MemTotal:       {gib << 20} kB\nMemFree: 1 kB\n"})
        for host, gib in (("ctl1", 8), ("ctl2", 16))
    }
    (found,) = obstacles(step, view)
    assert found.host == "ctl1"
    assert "6553MiB" in found.todo


class Here:
    """This machine in place of a host."""

    async def host(self, _: str) -> "Here":
        return self

    async def put(self, path: str, content: bytes, **_: object) -> None:
        Path(path).write_bytes(content)

    async def run(self, *argv: str, check: bool = True) -> Result:
        done = subprocess.run(argv, env={"PATH": os.environ["PATH"]}, capture_output=True, text=True, check=check)  # noqa: ASYNC221
        return Result(done.returncode, done.stdout, done.stderr, 0.0)


def test_a_host_refuses_settings_with_which_mariadb_would_not_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise this would show in the next failover, on both hosts."""
    need("mariadbd")
    monkeypatch.setattr(files, "TESTED", str(tmp_path / "tested.cnf"))
    path = tmp_path / "own.cnf"

    def write(value: str) -> None:
        (own,) = database_settings.files(database_settings.read({"sql_mode": value}), "mariadb.service")
        step = dataclasses.replace(files.write("ctl1", own, lambda _: b""), path=str(path))
        asyncio.run(step.do(Here(), {"ctl1": HostState("ctl1")}, print))  # type: ignore[arg-type]

    with pytest.raises(Refused, match="Error while setting value 'nonsense' to 'sql_mode'"):
        write("nonsense")
    assert list(tmp_path.iterdir()) == []
    write("ANSI_QUOTES")
    assert "sql_mode = ANSI_QUOTES" in path.read_text()


def test_the_client_at_the_socket_ignores_the_server_s_certificate(tmp_path: Path) -> None:
    """Since MariaDB 11.4, it rejects one whose CA it doesn't know."""
    authority = Authority(tmp_path / "lab.quorate" / "tls", {"sql": Names(())}, datetime.now(UTC))
    authority.settle()
    path = authority.folder / "sql.pem"
    with mariadb.running("--no-defaults", f"--ssl-cert={path}", f"--ssl-key={path}") as server:
        assert server.ask("SELECT @@have_ssl") == ["YES"]
        assert server.ask("SHOW STATUS LIKE 'Ssl_cipher'") == ["Ssl_cipher"]
