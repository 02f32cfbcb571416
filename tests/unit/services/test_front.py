"""The front's blueprint. If HAProxy is installed, the tests run it."""

import contextlib
import re
import resource
import socket
import ssl
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import pytest
from tests.certificates import issue, of_server
from tests.waiting import await_that

from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.credentials.authority import Authority
from quorate.credentials.certificates import Names
from quorate.node.agents import drain_address
from quorate.node.tasks.balancer import in_use
from quorate.services import front
from quorate.services.front import plain_servers
from quorate.services.openstack import memcached
from quorate.services.parts import Backend, Clone, Order, Reach

from .balancing import NETWORK, OWN, Balancer, Server, with_scripts_of_checkout

pytestmark = pytest.mark.usefixtures("certificates")
needs_haproxy = pytest.mark.needs("haproxy")


@pytest.fixture
def cluster() -> Cluster:
    return load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: , identity: }\n", "lab.yaml")


def identity(cluster: Cluster) -> Backend:
    servers = {node: f"{cluster.internal_address(node)}:5000" for node in cluster.nodes}
    return Backend("identity", 5000, servers, "identity", "/healthcheck", (200, 300), max_requests=30)


@pytest.fixture
def servers() -> Iterator[list[Server]]:
    servers = [Server(), Server()]
    yield servers
    for server in servers:
        server.close()


@needs_haproxy
def test_before_the_address_moves_a_response_ends_its_connection(
    cluster: Cluster, servers: list[Server], tmp_path: Path
) -> None:
    with contextlib.closing(Balancer(tmp_path, cluster, servers)) as balancer:
        for leaving in (True, False):
            with balancer.connect() as connection:
                connection.sendall(b"GET /v3 HTTP/1.1\r\nHost: x\r\n\r\n")
                assert b"connection: close" not in _response(connection)
                drain_address.close_after_response(str(balancer.socket), wanted=leaving)
                connection.sendall(b"GET /v3 HTTP/1.1\r\nHost: x\r\n\r\n")
                assert (b"connection: close" in _response(connection)) is leaving
                assert not leaving or connection.recv(1) == b""
            drain_address.close_after_response(str(balancer.socket), wanted=False)


@needs_haproxy
def test_a_server_leaves_at_once_unless_it_is_the_last(cluster: Cluster, servers: list[Server], tmp_path: Path) -> None:
    first, second = both = [each.address for each in servers]
    with contextlib.closing(Balancer(tmp_path, cluster, servers)) as balancer:
        ask = partial(in_use, str(balancer.socket))
        assert ask(both) == sorted(both)
        await_that(lambda: ask([first]) == [second])  # a check may come in between
        await_that(lambda: ask(()) == sorted(both))
    assert ask([first]) is None


def _response(connection: socket.socket) -> bytes:
    whole = b""
    while not whole.endswith(b"\r\n\r\nok"):
        piece = connection.recv(65536)
        assert piece, whole
        whole += piece
    return whole


@needs_haproxy
def test_haproxy_accepts_the_configuration_of_every_node(cluster: Cluster, tmp_path: Path) -> None:
    Authority(tmp_path / "tls", {"front": Names((cluster.front.ip,))}, datetime.now(UTC)).settle()
    for node in cluster.nodes:
        text = with_scripts_of_checkout(front.configuration(node, cluster, (identity(cluster),)))
        text = text.replace(front.CERTIFICATE, str(tmp_path / "tls/front.pem"))
        text = text.replace(front.INTERNAL_CA, str(tmp_path / "tls/ca.pem"))
        text = re.sub(r"(?m)^    (user|group) .*\n", "", text)  # the package's user doesn't exist on this machine
        (tmp_path / "haproxy.cfg").write_text(text)
        result = subprocess.run(
            ["haproxy", "-c", "-f", tmp_path / "haproxy.cfg"], capture_output=True, text=True, timeout=30
        )
        assert result.returncode == 0, result.stderr
        assert "WARNING" not in result.stderr


@needs_haproxy
@pytest.mark.parametrize("kind", ["of another CA", "of another service", "without TLS"])
def test_a_server_that_can_not_prove_its_name_gets_no_request(
    cluster: Cluster, tmp_path: Path, certificates: Path, kind: str
) -> None:
    issue(tmp_path / "other", "identity")
    server = {
        "of another CA": lambda: Server(tls=of_server(tmp_path / "other/identity.pem")),
        "of another service": lambda: Server(tls=of_server(certificates / "image.pem")),
        "without TLS": lambda: Server(plain=True),
    }[kind]()
    with contextlib.closing(server), contextlib.closing(Balancer(tmp_path, cluster, [server])) as balancer:
        for _ in range(2):
            assert b" 200 " not in balancer.ask("POST", "X-Auth-Token: secret\r\n")
        await_that(lambda: balancer.status("s0") == "DOWN")
    assert not server.checks
    assert not server.requests


@needs_haproxy
def test_servers_change_to_tls_one_after_another_and_no_request_fails(cluster: Cluster, tmp_path: Path) -> None:
    """Servers of an earlier release have a second entry. A restart with TLS keeps the address."""
    servers = [Server(plain=True, threads=8), Server(plain=True, threads=8)]
    with contextlib.closing(Balancer(tmp_path, cluster, servers, plain=tuple(servers))) as balancer:
        assert all(b" 200 " in balancer.ask() for _ in range(8))
        for number, server in enumerate(servers):
            await_that(lambda number=number: balancer.status(f"s{number}") == "DOWN")  # type: ignore[misc]
            server.close()
            port = int(server.address.partition(":")[2])
            assert all(b" 200 " in balancer.ask() for _ in range(8))
            await_that(lambda number=number: balancer.status(f"s{number}-plain") == "DOWN")  # type: ignore[misc]
            servers[number] = Server(port=port)
            await_that(lambda number=number: balancer.status(f"s{number}") == "UP")  # type: ignore[misc]
            assert all(b" 200 " in balancer.ask() for _ in range(8))
        assert all(server.requests for server in servers)
    for server in servers:
        server.close()


@needs_haproxy
def test_a_request_waits_for_a_server_that_moves_and_is_delivered_once(cluster: Cluster, tmp_path: Path) -> None:
    server = Server()
    with contextlib.closing(Balancer(tmp_path, cluster, [server], hold=45)) as balancer:
        server.close()
        await_that(lambda: balancer.status("s0") == "DOWN")
        with balancer.connect() as connection:
            connection.sendall(b"POST /v2 HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
            with contextlib.closing(Server(port=int(server.address.partition(":")[2]))) as moved:
                assert b" 200 " in connection.recv(65536)
    assert len(moved.requests) == 1


@needs_haproxy
def test_requests_are_refused_if_the_server_stays_away(cluster: Cluster, tmp_path: Path) -> None:
    server = Server()
    with contextlib.closing(Balancer(tmp_path, cluster, [server], hold=2)) as balancer:
        server.close()
        await_that(lambda: balancer.status("s0") == "DOWN")
        assert all(b" 503 " in balancer.ask() for _ in range(100)), "only the first one waits"


@needs_haproxy
def test_a_killed_server_costs_no_request(cluster: Cluster, tmp_path: Path, servers: list[Server]) -> None:
    with contextlib.closing(Balancer(tmp_path, cluster, servers)) as balancer:
        assert all(b" 200 " in balancer.ask() for _ in range(4))
        assert all(server.requests for server in servers), "both get requests"
        servers[0].close()
        for _ in range(20):
            assert b" 200 " in balancer.ask("POST", "Content-Length: 0\r\n")
        await_that(lambda: balancer.status("s0") == "DOWN")
        assert balancer.status("s1") == "UP"


@needs_haproxy
def test_a_request_that_is_still_connecting_to_a_failed_server_goes_to_another_one(
    cluster: Cluster, tmp_path: Path
) -> None:
    silent, healthy = Server(threads=0), Server(threads=8)
    with (
        contextlib.closing(silent),
        contextlib.closing(healthy),
        contextlib.closing(Balancer(tmp_path, cluster, [silent, healthy])) as balancer,
        ThreadPoolExecutor(16) as clients,
    ):
        asked = []

        def is_down_after_a_request() -> bool:
            asked.append(clients.submit(balancer.ask, "POST", "Content-Length: 0\r\n"))
            return balancer.status("s0") == "DOWN"

        await_that(is_down_after_a_request)
        assert [each.result()[:12] for each in asked] == [b"HTTP/1.1 200"] * len(asked)
    assert len(healthy.requests) == len(asked)


@needs_haproxy
def test_a_request_to_a_server_that_hangs_ends_long_before_its_time_out(cluster: Cluster, tmp_path: Path) -> None:
    server = Server()
    with contextlib.closing(server), contextlib.closing(Balancer(tmp_path, cluster, [server])) as balancer:
        server.may_answer.clear()
        assert b" 200 " not in balancer.ask()  # the client waits for 30 s, HAProxy for 60 s
        assert balancer.status("s0") == "DOWN"
    assert len(server.requests) == 1


@needs_haproxy
def test_a_request_that_may_have_been_executed_is_not_repeated(cluster: Cluster, tmp_path: Path) -> None:
    """If a server accepts a request and dies, the client gets an error, and no other server gets the request."""
    servers = [Server(drops_requests=True), Server(drops_requests=True)]
    with contextlib.closing(Balancer(tmp_path, cluster, servers)) as balancer:
        assert b" 200 " not in balancer.ask("POST", "Content-Length: 0\r\n")
        assert sum(len(server.requests) for server in servers) == 1


@needs_haproxy
def test_a_busy_server_passes_its_checks_and_its_clients_wait(cluster: Cluster, tmp_path: Path) -> None:
    server = Server(threads=4)
    server.may_answer.clear()
    with contextlib.closing(Balancer(tmp_path, cluster, [server], max_requests=3)) as balancer:
        answers: list[bytes] = []
        clients = [threading.Thread(target=lambda: answers.append(balancer.ask(source=OWN))) for _ in range(6)]
        for client in clients:
            client.start()
        await_that(lambda: len(server.requests) == 3)
        before = server.checks
        await_that(lambda: server.checks >= before + 3)
        assert balancer.status("s0") == "UP"
        server.may_answer.set()
        for client in clients:
            client.join()
    assert len(answers) == 6
    assert all(b" 200 " in answer for answer in answers), "those that waited for a thread, too"


@needs_haproxy
def test_many_slow_clients_do_not_block_the_health_check(
    cluster: Cluster, tmp_path: Path, servers: list[Server]
) -> None:
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with contextlib.closing(Balancer(tmp_path, cluster, servers)) as balancer, contextlib.ExitStack() as clients:
        (most,) = re.findall(r"(?m)^global\n(?:.+\n)*?    maxconn (\d+)$", (tmp_path / "haproxy.cfg").read_text())
        for _ in range(int(most)):
            clients.enter_context(socket.create_connection(("127.0.0.1", balancer.port), 10, (OWN, 0)))

        def taken() -> int:
            found = re.search(rb"(?m)^haproxy_process_current_connections (\d+)$", balancer.statistics("/metrics"))
            return int(found[1]) if found else 0

        await_that(lambda: taken() >= int(most) - front.RESERVED_CONNECTIONS)
        assert balancer.statistics("/healthz").endswith(b"ok\n")


@needs_haproxy
def test_a_client_cannot_forge_its_address(cluster: Cluster, tmp_path: Path, servers: list[Server]) -> None:
    with contextlib.closing(Balancer(tmp_path, cluster, servers)) as balancer:
        forged = {"For": "192.0.2.1", "Host": "192.0.2.1", "Prefix": "/192.0.2.1", "Proto": "http"}
        headers = "".join(f"X-Forwarded-{name}: {value}\r\n" for name, value in forged.items())
        balancer.ask(headers=f"{headers}X_Forwarded_For: 192.0.2.1\r\nForwarded: for=192.0.2.1\r\n")
        (request,) = [request for server in servers for request in server.requests]
        assert b"192.0.2.1" not in request
        assert b"\r\nx-forwarded-for: 127.0.0.1\r\n" in request.lower()
        assert b"\r\nx-forwarded-proto: https\r\n" in request.lower()


@needs_haproxy
def test_old_tls_is_rejected(cluster: Cluster, tmp_path: Path, servers: list[Server]) -> None:
    with contextlib.closing(Balancer(tmp_path, cluster, servers)) as balancer:
        result = subprocess.run(
            ["openssl", "s_client", "-connect", f"127.0.0.1:{balancer.port}", "-tls1_1", "-cipher", "ALL@SECLEVEL=0"],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=30,
        )
        assert "alert protocol version" in result.stderr


@needs_haproxy
def test_the_statistics_page_is_read_only(cluster: Cluster, tmp_path: Path, servers: list[Server]) -> None:
    with contextlib.closing(Balancer(tmp_path, cluster, servers)) as balancer:
        assert b"haproxy_server_status" in balancer.statistics("/metrics")
        page = balancer.statistics("/")
        assert b"identity" in page
        assert b"action=" not in page, "a form to change something"


@needs_haproxy
def test_other_hosts_get_metrics_but_not_the_statistics_page(
    cluster: Cluster, tmp_path: Path, servers: list[Server]
) -> None:
    with contextlib.closing(Balancer(tmp_path, cluster, servers)) as balancer:
        assert b"haproxy_server_status" in balancer.statistics("/metrics", NETWORK)
        for path in ("/", "/;csv"):
            assert balancer.statistics(path, NETWORK).startswith(b"HTTP/1.1 403 ")


def test_second_entries_are_found_and_added(cluster: Cluster) -> None:
    text = front.configuration("ctl1", cluster, (identity(cluster),))
    assert not plain_servers.find(text)
    assert plain_servers.add(text, frozenset()) == text
    changed = plain_servers.add(text, {"10.20.0.12:5000"})
    assert plain_servers.find(changed) == {"10.20.0.12:5000"}
    assert set(text.splitlines()) < set(changed.splitlines())
    earlier = re.sub(r" ssl verify required .*", "", text)
    assert plain_servers.find(earlier) == {f"10.20.0.1{number}:5000" for number in (1, 2, 3)}


def test_the_address_needs_a_balancer_but_does_not_restart_with_it(cluster: Cluster) -> None:
    part = front.blueprint(cluster, (identity(cluster),))
    (clone,) = (resource for resource in part.resources if isinstance(resource, Clone))
    assert clone.id == "front-balancer-clone"
    (order,) = (constraint for constraint in part.constraints if isinstance(constraint, Order))
    assert (order.first, order.then, order.kind) == (clone.id, "front-address", "Optional")
    assert all(not unit.enabled for units in part.units.values() for unit in units)


def test_the_listeners_of_the_front(cluster: Cluster) -> None:
    listeners = front.blueprint(cluster, (identity(cluster),)).listeners["ctl2"]
    assert {(each.address, each.port, each.reach) for each in listeners} == {
        (str(cluster.front.ip), 5000, Reach.CLIENTS),
        ("10.20.0.12", 8404, Reach.NETWORK),
        ("127.0.0.1", 8404, Reach.HOST),
    }


def test_only_root_can_read_the_private_key(cluster: Cluster) -> None:
    files = front.blueprint(cluster, (identity(cluster),)).files["ctl1"]
    assert {file.path: file.mode for file in files}[front.CERTIFICATE] == 0o600


def test_memcached_listens_on_the_addresses_in_the_design(cluster: Cluster, tmp_path: Path) -> None:
    part = memcached.blueprint(cluster, ("ctl1", "ctl3"), ("nova",))
    assert set(part.files) == {"ctl1", "ctl3"}
    (drop_in,) = part.files["ctl3"]
    command = re.search(r"(?m)^ExecStart=(/(?:.*\\\n)*.*)$", "".join(map(str, drop_in.content)))
    assert command
    words = command[1].replace("\\\n", " ").split()
    assert {each.address for each in part.listeners["ctl3"]} == set(words[words.index("-l") + 1].split(","))
    assert words[words.index("-U") + 1] == "0", "no UDP, which can be used for amplification attacks"
    assert memcached.servers(cluster, ("ctl1", "ctl3")) == ("10.20.0.11:11211", "10.20.0.13:11211")


@pytest.mark.needs("haproxy")
def test_one_address_has_a_certificate_for_users_and_one_for_services(tmp_path: Path) -> None:
    text = b"cluster: a\nnodes: ctl[1-3]\nservices: {database: , identity: }\n"
    cluster = load(text + b"networks: {management: {fqdn: cloud.example.org}, storage: }", "a.yaml")
    with contextlib.closing(Server()) as server, contextlib.closing(Balancer(tmp_path, cluster, [server])) as balancer:
        assert balancer.ask().endswith(b"ok")
        user = ssl.create_default_context(cafile=tmp_path / "tls/public_ca.pem")
        plain = socket.create_connection(("127.0.0.1", balancer.port))
        with user.wrap_socket(plain, server_hostname="cloud.example.org") as connection:
            assert connection.getpeercert()["subjectAltName"] == (("DNS", "cloud.example.org"),)
