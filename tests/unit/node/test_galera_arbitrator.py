"""The arbitrator with the real garbd, and two real servers with the settings of all members."""

import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests import certificates, mariadb
from tests.mariadb import GALERA, Server
from tests.ports import free_port
from tests.waiting import await_that

from quorate.node import source
from quorate.node.galera import servers as galera_servers
from quorate.node.galera import state as galera_state
from quorate.services.database import galera_members

pytestmark = pytest.mark.needs(GALERA, "garbd")

SECONDS = 4
"""On a busy machine, a member may need longer than a second."""


class Members:
    """The places of two servers and an arbitrator."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.ports = folder, {name: free_port() for name in ("a", "b", "arbitrator")}
        authority = certificates.issue(folder / "tls", "database")
        self.certificate = folder / "both.pem"
        self.certificate.write_bytes((folder / "tls/database.pem").read_bytes() + authority.read_bytes())
        self.states = {name: f"127.0.0.1:{free_port()}" for name in "ab"}
        for name, place in self.states.items():
            (folder / name).mkdir()
            arguments = (*place.split(":"), str(folder / name / "socket"), str(folder / name / "note"))
            threading.Thread(target=galera_state.main, args=arguments, daemon=True).start()

    def server(self, name: str, joins: str = "") -> contextlib.AbstractContextManager[Server]:
        shared = galera_members.options(f"127.0.0.1:{self.ports[name]}", str(self.certificate), SECONDS)
        *options, provider = mariadb.galera(self.ports[name], self.ports.get(joins, 0))
        own = f"--wsrep-provider-options={shared};{provider.partition(';')[2]}"
        return mariadb.running(
            *("--no-defaults", *options, own, "--wsrep-cluster-name=lab", f"--pid-file={self.folder / name}/pid"),
            kept=str(self.folder / name),
        )

    @contextlib.contextmanager
    def arbitrator(self, patience: int = 60) -> Iterator[None]:
        program = self.folder / "galera-arbitrator"
        program.write_text(
            source("galera/arbitrator").replace("SILENCE_TIMEOUT = 15.0", f"SILENCE_TIMEOUT = {patience}")
        )
        servers = f"gcomm://127.0.0.1:{self.ports['a']},127.0.0.1:{self.ports['b']}"
        place = f"127.0.0.1:{self.ports['arbitrator']}"
        garbd = galera_members.command("c", "lab", servers, place, str(self.certificate), SECONDS)
        argv = [sys.executable, program, *self.states.values(), "--", *garbd]
        with (
            (self.folder / "log").open("wb") as log,
            subprocess.Popen(argv, stderr=log, cwd=self.folder, start_new_session=True) as process,
        ):
            try:
                yield
            finally:
                os.killpg(process.pid, signal.SIGKILL)

    def count(self, name: str) -> int:
        """The number of members that a healthy server knows."""
        state = galera_servers.galera_state(self.states[name])
        return state["members"] if state.get("healthy") else 0

    def kill(self, name: str) -> None:
        os.kill(int((self.folder / name / "pid").read_text()), signal.SIGKILL)

    def log(self) -> str:
        return (self.folder / "log").read_text()


@pytest.fixture
def members(monkeypatch: pytest.MonkeyPatch) -> Iterator[Members]:
    monkeypatch.setenv("USER", "root")
    with tempfile.TemporaryDirectory() as folder:  # a socket's path is short
        yield Members(Path(folder))


def test_one_server_continues_with_its_vote_and_begins_again_without_it(members: Members) -> None:
    with members.arbitrator():
        with members.server("a") as a:
            with members.server("b", joins="a") as b:
                await_that(lambda: members.count("a") == members.count("b") == 3, 120)
                b.ask("CREATE DATABASE kept; CREATE TABLE kept.things (id INT PRIMARY KEY)")
                members.kill("b")
            await_that(lambda: members.count("a") == 2, 120)
            a.ask("INSERT INTO kept.things VALUES (1)")
        await_that(lambda: "the last server has left" in members.log())
        _begins_again(members, "1")


def test_a_server_begins_again_beside_an_arbitrator_without_a_majority(members: Members) -> None:
    with members.arbitrator():
        with members.server("a") as a:
            a.ask("CREATE DATABASE kept; CREATE TABLE kept.things (id INT PRIMARY KEY)")
            await_that(lambda: members.count("a") == 2, 120)
            a.ask("INSERT INTO kept.things VALUES (2)")
            members.kill("a")
        await_that(lambda: "primary = no" in members.log(), 120)
        assert "ending garbd" not in members.log(), "after a failure of the network, the same process is needed"
        (members.folder / "a/data/gvwstate.dat").unlink()
        _begins_again(members, "2")


def _begins_again(members: Members, row: str) -> None:
    position = members.folder / "a/data/grastate.dat"
    position.write_text(position.read_text().replace("safe_to_bootstrap: 0", "safe_to_bootstrap: 1"))
    with members.server("a") as a:
        await_that(lambda: members.count("a") == 2, 120)
        assert a.ask("SELECT id FROM kept.things") == [row]


def test_it_leaves_gracefully_if_no_server_tells_that_it_has_the_data(
    members: Members, monkeypatch: pytest.MonkeyPatch
) -> None:
    with members.arbitrator(patience=2), members.server("a") as a:
        await_that(lambda: members.count("a") == 2, 120)
        monkeypatch.setattr(galera_state.Watch, "state", lambda _: {"healthy": False})
        await_that(lambda: a.ask("SHOW STATUS LIKE 'wsrep_cluster_size'")[1] == "1", 120)
        assert a.ask("SHOW STATUS LIKE 'wsrep_cluster_status'")[1] == "Primary"
