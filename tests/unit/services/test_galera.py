"""The Galera blueprint. HAProxy runs with its configuration, and small servers in place of MariaDB."""

import contextlib
import json
import re
import socket
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests import ports
from tests.waiting import await_that

from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.design import work_out
from quorate.node.galera import eviction as galera_eviction
from quorate.node.galera import servers as galera_servers
from quorate.services import front
from quorate.services.blocks import backup_schedule
from quorate.services.database import galera, galera_members
from quorate.services.parts import Clone

HOSTS = ("ctl1", "ctl2", "ctl3")
NETWORK = f"{ports.NETWORK}.0."
"""This machine's own addresses, in place of the nodes'."""
FILE = b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: galera}}\n"


@pytest.fixture
def cluster() -> Cluster:
    return load(FILE, "lab.yaml")


class Server:
    """A server that tells its name, and the program that tells its state."""

    def __init__(self, name: str, address: str) -> None:
        self.name, self.healthy, self.leaving = name, True, False
        self.checks = 0
        self.failing_checks = range(0)
        self._sockets = [socket.create_server((address, port)) for port in (3306, galera.STATE_PORT)]
        for each, answer in zip(self._sockets, (self._greet, self._tell), strict=True):
            threading.Thread(target=self._serve, args=(each, answer), daemon=True).start()

    def _serve(self, listening: socket.socket, answer) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection, _ = listening.accept()
                threading.Thread(target=answer, args=(connection,), daemon=True).start()

    def _greet(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            connection.sendall(self.name.encode())
            connection.recv(1)

    def _tell(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            connection.recv(4096)
            self.checks += 1
            status = 503 if not self.healthy or self.checks in self.failing_checks else 404 if self.leaving else 200
            connection.sendall(f"HTTP/1.0 {status} State\r\n\r\n".encode())

    def ignore_connections(self) -> None:
        """Like a host without power: the kernel drops each SYN while the queue of a socket is full."""
        place = self._sockets[0].getsockname()
        self._sockets[0].shutdown(socket.SHUT_RDWR)
        self._sockets += [socket.create_server(place, backlog=0), socket.create_connection(place)]

    def close(self) -> None:
        for each in self._sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
            each.close()


class Router:
    """The HAProxy of one host, with a client's address of its own."""

    def __init__(self, folder: Path, host: str, cluster: Cluster) -> None:
        self.address, self.socket = f"{ports.NETWORK}.1.{HOSTS.index(host) + 1}", folder / f"{host}.sock"
        text = next(file for file in work_out(cluster).hosts[host].files if file.path == front.CONFIGURATION).content[0]
        assert isinstance(text, str)
        text = re.sub(r"(?m)^    (log /dev/log|chroot|user|group) .*\n", "", text)
        text = text.replace("10.20.0.20:", f"{self.address}:").replace("10.20.0.", NETWORK)
        text = text.replace(front.SOCKET, str(self.socket))
        # On a busy machine, a healthy server may need longer than half a second.
        text = re.sub(r"timeout (check|connect) \w+", r"timeout \1 10s", text)
        text = text.replace(f":{front.STATISTICS_PORT}", f":{ports.free_port()}")
        (folder / f"{host}.cfg").write_text(text)
        self._process = subprocess.Popen(["haproxy", "-db", "-f", folder / f"{host}.cfg"], stderr=subprocess.DEVNULL)

    def connect(self) -> tuple[str, socket.socket]:
        """The server that a new client gets, and the connection."""
        connection = socket.create_connection((self.address, 3306), 10)
        return connection.recv(64).decode(), connection

    def writer(self) -> str:
        """The server that a client gets; empty if it gets none."""
        with contextlib.suppress(OSError):
            name, connection = self.connect()
            connection.close()
            return name
        return ""

    def ask(self, command: str) -> str:
        """HAProxy's answer to a command; empty while it starts."""
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as client:
            client.connect(str(self.socket))
            client.sendall(f"{command}\n".encode())
            return b"".join(iter(lambda: client.recv(65536), b"")).decode()
        return ""

    def status(self, server: str) -> str:
        """HAProxy's view of a server, such as UP."""
        lines = self.ask("show stat").splitlines()
        return next(line.split(",")[17] for line in lines if line.startswith(f"database,{server},"))

    def close(self) -> None:
        self._process.kill()
        self._process.wait()


@pytest.fixture
def servers() -> Iterator[dict[str, Server]]:
    with contextlib.ExitStack() as stack:
        yield {
            host: stack.enter_context(contextlib.closing(Server(host, f"{NETWORK}{11 + number}")))
            for number, host in enumerate(HOSTS)
        }


@pytest.mark.needs("haproxy")
def test_all_clients_get_one_server_which_changes_only_when_it_fails(
    cluster: Cluster, servers: dict[str, Server], tmp_path: Path
) -> None:
    with (
        contextlib.closing(Router(tmp_path, "ctl3", cluster)) as router,
        contextlib.closing(Router(tmp_path, "ctl1", cluster)) as other,
    ):
        await_that(lambda: router.writer() == "ctl1")
        # It learns the writer from the first one. An earlier client would get one that it has chosen itself.
        await_that(lambda: " server_key=ctl1" in other.ask("show table database"))
        assert other.writer() == "ctl1"  # although it prefers those of other hosts

        _, client = router.connect()
        servers["ctl1"].healthy = False  # its port is still open
        assert client.recv(1) == b""
        await_that(lambda: router.writer() == "ctl2")
        await_that(lambda: other.writer() == "ctl2")

        servers["ctl1"].healthy = True
        await_that(lambda: router.status("ctl1").startswith("UP"))
        _, client = router.connect()
        assert {router.writer() for _ in range(10)} == {other.writer() for _ in range(10)} == {"ctl2"}
        client.settimeout(0.1)
        with pytest.raises(TimeoutError):  # it is still connected
            client.recv(1)


@pytest.mark.needs("haproxy")
def test_a_writer_that_leaves_keeps_its_connections_and_gets_no_more(
    cluster: Cluster, servers: dict[str, Server], tmp_path: Path
) -> None:
    with contextlib.closing(Router(tmp_path, "ctl3", cluster)) as router:
        await_that(lambda: router.writer() == "ctl1")
        _, client = router.connect()
        servers["ctl1"].leaving = True
        await_that(lambda: router.status("ctl1") == "NOLB")
        assert router.writer() == "ctl2"
        client.settimeout(0.1)
        with pytest.raises(TimeoutError):  # it is still connected
            client.recv(1)

        servers["ctl1"].leaving = False
        await_that(lambda: router.status("ctl1") == "UP")
        assert {router.writer() for _ in range(10)} == {"ctl2"}


@pytest.mark.needs("haproxy")
def test_many_clients_that_connect_at_once_don_t_change_the_writer(
    cluster: Cluster, servers: dict[str, Server], tmp_path: Path
) -> None:
    with contextlib.closing(Router(tmp_path, "ctl3", cluster)) as router, contextlib.ExitStack() as stack:
        servers["ctl1"].healthy = False
        await_that(lambda: router.writer() == "ctl2")
        servers["ctl1"].healthy = True
        await_that(lambda: router.status("ctl1") == "UP")
        servers["ctl2"].ignore_connections()
        clients = [stack.enter_context(socket.create_connection((router.address, 3306), 10)) for _ in range(50)]
        await_that(lambda: router.ask("show sess").count(" srv=ctl2") == len(clients), 5)
        assert " server_key=ctl2" in router.ask("show table database")


@pytest.mark.needs("haproxy")
def test_a_client_that_connects_to_a_dead_writer_doesn_t_hang(
    cluster: Cluster, servers: dict[str, Server], tmp_path: Path
) -> None:
    """Only HAProxy 3.0 has this fault. tests/lab/test_containers.py looks for it with that version."""
    with contextlib.closing(Router(tmp_path, "ctl3", cluster)) as router:
        await_that(lambda: router.writer() == "ctl1")
        servers["ctl1"].ignore_connections()
        with socket.create_connection((router.address, 3306), 15) as client:
            for _ in range(20):  # these leave at once
                socket.create_connection((router.address, 3306)).close()
            await_that(lambda: " srv=ctl1" in router.ask("show sess"))
            servers["ctl1"].healthy = False
            assert client.recv(64) in (b"", b"ctl2")
        await_that(lambda: " fe=database" not in router.ask("show sess"))


@pytest.mark.needs("haproxy")
@pytest.mark.parametrize(("token", "failures"), [("token: 1s", 3), ("", 11)])
def test_a_few_failed_checks_cut_off_no_client(
    servers: dict[str, Server], tmp_path: Path, token: str, failures: int
) -> None:
    """One lost packet fails a check."""
    cluster, writer = load(FILE + token.encode(), "lab.yaml"), servers["ctl1"]
    with contextlib.closing(Router(tmp_path, "ctl3", cluster)) as router:
        await_that(lambda: writer.checks > 1 and router.writer() == "ctl1")
        _, client = router.connect()
        first = writer.checks + 2
        writer.failing_checks = range(first, first + failures)
        await_that(lambda: writer.checks > first + failures)
        assert router.writer() == "ctl1"
        client.settimeout(0.1)
        with pytest.raises(TimeoutError):  # it is still connected
            client.recv(1)


@pytest.mark.needs("haproxy")
def test_evidence_marks_only_a_server_with_several_failed_checks_as_down(
    servers: dict[str, Server], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(galera_members, "patience", lambda _: 10_000)
    with contextlib.closing(Router(tmp_path, "ctl3", load(FILE, "lab.yaml"))) as router:
        monkeypatch.setattr(galera_servers, "HAPROXY_SOCKET", str(router.socket))
        await_that(lambda: router.writer() == "ctl1" and {router.status(each) for each in HOSTS} == {"UP"})
        _, client = router.connect()
        servers["ctl1"].healthy, before = False, servers["ctl1"].checks
        await_that(lambda: servers["ctl1"].checks > before + galera_eviction.FAILED_CHECKS + 1)
        assert router.writer() == "ctl1"
        galera_eviction.mark_failing_servers()
        assert [router.status(each) for each in HOSTS] == ["DOWN", "UP", "UP"]
        assert (client.recv(1), router.writer()) == (b"", "ctl2")
        servers["ctl1"].healthy = True
        await_that(lambda: router.status("ctl1") == "UP")


@pytest.mark.parametrize(
    ("token", "own", "seconds"),
    [
        *(("", "", 3), ("token: 500ms", "", 1), ("token: 1s", "", 1), ("token: 4s", "", 4), ("token: 30s", "", 5)),
        ("token: 1s", ", member_timeout: 2s", 2),
    ],
)
def test_all_members_wait_equally_long(token: str, own: str, seconds: int) -> None:
    database = f"{{replicated_by: galera, arbitrator: ctl3{own}}}"
    text = f"cluster: lab\n{token}\nnodes: [ctl1, ctl2, ctl3]\nservices: {{database: {database}}}\n"
    for host in work_out(load(text.encode(), "lab.yaml")).hosts.values():
        settings = "".join(str(part) for file in host.files for part in file.content)
        assert f"gmcast.peer_timeout=PT{seconds}S;evs.suspect_timeout=PT{seconds}S;" in settings


@pytest.mark.needs("haproxy")
def test_haproxy_accepts_the_configuration_of_every_host(cluster: Cluster, tmp_path: Path) -> None:
    for host in HOSTS:
        text = next(file for file in work_out(cluster).hosts[host].files if file.path == front.CONFIGURATION).content[0]
        (tmp_path / "haproxy.cfg").write_text(re.sub(r"(?m)^    (user|group) .*\n", "", str(text)))
        command = ["haproxy", "-c", "-f", tmp_path / "haproxy.cfg"]
        result = subprocess.run(command, capture_output=True, text=True, timeout=30)
        assert result.returncode == 0, result.stderr
        assert "WARNING" not in result.stderr


@pytest.mark.needs("haproxy")
def test_haproxy_s_own_node_is_the_last_choice(
    cluster: Cluster, servers: dict[str, Server], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with contextlib.closing(Router(tmp_path, "ctl1", cluster)) as router:
        # `quorate status` finds it out in the same way, also without other clients.
        monkeypatch.setattr(galera_servers, "HAPROXY_SOCKET", str(router.socket))
        await_that(lambda: galera_servers.routed_to(f"{router.address}:3306") == "ctl2")
        servers["ctl2"].healthy = servers["ctl3"].healthy = False
        await_that(lambda: router.writer() == "ctl1")
        servers["ctl1"].healthy = False
        await_that(lambda: galera_servers.routed_to(f"{router.address}:3306") == "")


def test_each_server_writes_logs_of_its_own_and_all_hosts_have_the_schedule(cluster: Cluster) -> None:
    text = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: galera, backup: {%s}}}\n"
    scheduled = work_out(load((text % "to: 's3://bucket', every: 6h").encode(), "lab.yaml"))
    assert scheduled.services["database"].backup_every == 6 * 3600
    plain, written = work_out(cluster), set()
    for host in HOSTS:
        files = {file.path: "".join(map(str, file.content)) for file in scheduled.hosts[host].files}
        before = {file.path: "".join(map(str, file.content)) for file in plain.hosts[host].files}
        path = "/etc/mysql/mariadb.conf.d/90-quorate.cnf"
        added = [line for line in files[path].splitlines() if line not in before[path].splitlines()]
        assert f"log-bin                        = binlog-{host}" in added
        assert "log-bin" not in before[path]
        own = json.loads(files[f"{backup_schedule.FOLDER}/schedule.json"])["galera"]
        assert list(own["servers"]) == list(HOSTS)
        written.add(own["host"])
        assert {unit.name for unit in scheduled.hosts[host].units if unit.enabled} >= {backup_schedule.TIMER}
    assert written == set(HOSTS)


def test_pacemaker_runs_a_server_on_each_host_and_moves_only_the_address(cluster: Cluster) -> None:
    design = work_out(cluster)
    (servers,) = (each for each in design.resources if each.id == galera.SERVERS)
    assert isinstance(servers, Clone)
    assert not design.volumes
    assert "promotable" not in servers.meta
    addresses = [each.id for each in design.resources if each.primitive.agent == "ocf:quorate:address"]
    assert addresses == ["database-address"]


def test_an_arbitrator_has_no_server_and_is_the_first_choice_for_the_address() -> None:
    text = b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: galera, arbitrator: ctl1}}\n"
    design = work_out(load(text, "lab.yaml"))
    assert list(design.services["database"].servers) == ["ctl2", "ctl3"]
    packages = {name: set(host.packages) for name, host in design.hosts.items()}
    assert [name for name in HOSTS if "galera-arbitrator-4" in packages[name]] == ["ctl1"]
    assert [name for name in HOSTS if "mariadb-server" in packages[name]] == ["ctl2", "ctl3"]
    scores = {each.node: int(each.score) for each in design.constraints if "address-prefers" in each.id}
    assert max(scores, key=scores.get) == "ctl1"


def test_the_state_of_a_running_server_has_no_gap_after_an_upgrade(cluster: Cluster) -> None:
    """HAProxy would end all connections to the server while `galera-state` restarts."""
    files = galera.blueprint(cluster.services.database, cluster).files["ctl1"]
    assert [file.restarts for file in files if file.path == galera.STATE] == [("mariadb.service",)]
    (drop_in,) = (file for file in files if "mariadb.service.d" in file.path)
    assert re.search(f"^ExecStopPost=.* try-restart {galera.STATE_UNIT}$", "".join(drop_in.content), re.MULTILINE)
