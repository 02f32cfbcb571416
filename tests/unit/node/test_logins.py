"""Tests of accounts, with servers that send the recorded answers of Keystone 27 and RabbitMQ 4.0.5."""

import io
import json
import os
import pwd
import socket
import ssl
import struct
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from tests.certificates import issue, of_server

from quorate import node
from quorate.cluster.loading import load
from quorate.converge import obstacles
from quorate.design import work_out
from quorate.hosts.facts import HostState
from quorate.node.inspection import logins
from quorate.node.shared import owner
from quorate.node.tasks import catalogue

SERVICES = {"identity": owner.IDENTITY, "messaging": owner.MESSAGING}
PASSWORD = "the right one"
START = (
    b"\x00\n\x00\n\x00\t\x00\x00\x00\x22\x0ccapabilitiesF\x00\x00\x00\x0d\x0bbasic.nackt\x01"
    b"\x00\x00\x00\x0ePLAIN AMQPLAIN\x00\x00\x00\x05en_US"
)
TUNE = b"\x00\n\x00\x1e\x07\xff\x00\x02\x00\x00\x00\x14"
REFUSED = b"\x00\n\x002\x01\x93\x1aACCESS_REFUSED - Login was\x00\x00\x00\x00"
NOT_ALLOWED = b"\x00\n\x002\x02\x12\x0bNOT_ALLOWED\x00\x00\x00\x00"


USER = pwd.getpwuid(os.geteuid()).pw_name


@pytest.fixture(autouse=True)
def tls(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> ssl.SSLContext:
    """The servers of these tests run as their user, and have the same certificate."""
    authority = issue(tmp_path / "tls", "identity")
    for name, service in SERVICES.items():
        monkeypatch.setattr(service, "user", USER)
        monkeypatch.setattr(service, "authority", str(authority))
        monkeypatch.setattr(service, "settings", str(tmp_path / name))
    return of_server(tmp_path / "tls/identity.pem")


def configure(service: str, place: tuple[str, int]) -> None:
    """Writes the address into the configuration of a service."""
    found = SERVICES[service]
    Path(found.settings).write_text(f"[x]\nother = 1\n{found.option} = {place[0]}:{place[1]},a.pem,a.pem\n")


@contextmanager
def serving(answer: Callable[[socket.socket], None], tls: ssl.SSLContext | None = None) -> Iterator[tuple[str, int]]:
    """A server for one client at a time."""
    listener = socket.create_server(("127.0.0.1", 0))

    def serve() -> None:
        while True:
            try:
                connection, _ = listener.accept()
            except OSError:
                return
            with connection, suppress(OSError):
                if tls is None:
                    answer(connection)
                else:
                    with tls.wrap_socket(connection, server_side=True) as encrypted:
                        answer(encrypted)

    thread = threading.Thread(target=serve, daemon=True)
    thread.start()
    try:
        yield listener.getsockname()
    finally:
        listener.shutdown(socket.SHUT_RDWR)
        listener.close()
        thread.join(5)


def frame(payload: bytes) -> bytes:
    return struct.pack(">BHL", 1, 0, len(payload)) + payload + b"\xce"


def broker(refusal: bytes) -> Callable[[socket.socket], None]:
    def answer(connection: socket.socket) -> None:
        with connection.makefile("rb") as stream:
            assert stream.read(8) == b"AMQP\0\0\x09\x01"
            connection.sendall(frame(START))
            _, _, size = struct.unpack(">BHL", stream.read(7))
            log_in = stream.read(size + 1)
            assert log_in.endswith(b"\x05en_US\xce")
            response = b"\0openstack\0" + PASSWORD.encode()
            right = b"\x05PLAIN" + struct.pack(">L", len(response)) + response in log_in
            connection.sendall(frame(TUNE if right else refusal))

    return answer


def keystone(status: bytes) -> Callable[[socket.socket], None]:
    """Accepts the right password, and answers others with this status."""

    def answer(connection: socket.socket) -> None:
        with connection.makefile("rb") as stream:
            assert stream.readline() == b"POST /v3/auth/tokens HTTP/1.1\r\n"
            headers = dict(line.decode().removesuffix("\r\n").split(": ") for line in iter(stream.readline, b"\r\n"))
            body = json.loads(stream.read(int(headers["Content-Length"])))
            assert "scope" not in body["auth"], "a scope would need a role"
            user = body["auth"]["identity"]["password"]["user"]
            domain = {"name": "heat"} if user["name"] == "heat_domain_admin" else {"id": "default"}
            right = user["password"] == PASSWORD and user["domain"] == domain
            connection.sendall(b"HTTP/1.1 " + (b"201 CREATED" if right else status) + b"\r\n\r\n{}")

    return answer


@pytest.mark.parametrize(
    ("service", "answer", "refused"),
    [
        ("identity", keystone(b"401 UNAUTHORIZED"), False),
        ("identity", keystone(b"500 INTERNAL SERVER ERROR"), None),
        ("identity", keystone(b"503 Service Unavailable"), None),
        ("messaging", broker(REFUSED), False),
        ("messaging", broker(NOT_ALLOWED), None),
    ],
)
def test_a_password_is_accepted_or_rejected_or_there_is_no_result(
    tls: ssl.SSLContext, service: str, answer: Callable[[socket.socket], None], refused: bool | None
) -> None:
    account = {"service": service, "name": "openstack"}
    with serving(answer, tls) as where:
        configure(service, where)
        assert logins.accepts({**account, "password": PASSWORD}) is True
        assert logins.accepts({**account, "password": "another"}) is refused


def test_an_account_in_a_domain_of_its_own(tls: ssl.SSLContext) -> None:
    account = {"service": "identity", "name": "heat_domain_admin", "password": PASSWORD}
    with serving(keystone(b"401 UNAUTHORIZED"), tls) as where:
        configure("identity", where)
        assert logins.accepts({**account, "domain": "heat"}) is True
        assert logins.accepts({**account, "domain": ""}) is False


@pytest.mark.parametrize("service", ["identity", "messaging"])
def test_no_result_from_a_service_that_is_down_hangs_or_sends_an_invalid_answer(
    monkeypatch: pytest.MonkeyPatch, tls: ssl.SSLContext, service: str
) -> None:
    monkeypatch.setattr(logins, "TIMEOUT", 0.2)
    account = {"service": service, "name": "openstack", "password": PASSWORD}
    assert logins.accepts(account) is None, "it isn't installed"
    with serving(lambda connection: connection.close(), tls) as where:
        configure(service, where)
        assert logins.accepts(account) is None
    for text in (b"", b"nonsense" * 8, b"\r\n"):

        def answer(connection: socket.socket, text: bytes = text) -> None:
            connection.recv(1 << 16)
            connection.sendall(text)
            connection.recv(1)  # until the client's timeout

        with serving(answer, tls) as where:
            configure(service, where)
            assert logins.accepts(account) is None
    assert logins.accepts(account) is None, "no server listens any more"


@pytest.mark.parametrize("service", ["identity", "messaging"])
def test_a_server_without_the_right_certificate_gets_no_password(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, service: str
) -> None:
    monkeypatch.setattr(logins, "TIMEOUT", 0.2)
    issue(tmp_path / "other", "identity")
    received: list[bytes] = []
    for tls in (None, of_server(tmp_path / "other/identity.pem")):
        with serving(lambda connection: received.append(connection.recv(1 << 16)), tls) as where:
            configure(service, where)
            assert logins.accepts({"service": service, "name": "admin", "password": PASSWORD}) is None
    assert PASSWORD.encode() not in b"".join(received)


def test_the_output_contains_no_password() -> None:
    request = json.dumps([{"service": "messaging", "name": name, "password": PASSWORD} for name in ("one", "two")])
    program = node.program("inspection/logins").replace(owner.MESSAGING.option, "none")
    argv = [sys.executable, "-I", "-S", "-c", program]
    done = subprocess.run(argv, input=request, capture_output=True, text=True, check=True, timeout=30)
    assert (done.stdout, done.stderr) == ("[null, null]\n", "")


LISTEN = """
import socket, sys
with socket.create_server(("127.0.0.1", 0)) as listener:
    print(listener.getsockname()[1], flush=True)
    while True:
        connection, _ = listener.accept()
        with connection:
            print(len(connection.recv(1 << 16)), flush=True)
"""


@pytest.fixture
def stranger(monkeypatch: pytest.MonkeyPatch) -> Iterator[subprocess.Popen[str]]:
    """Another user's program at the ports of the services. It prints the port, and the bytes that each client sends."""
    for service in SERVICES.values():
        monkeypatch.setattr(service, "user", "root")
    other = {"user": "nobody"} if os.geteuid() == 0 else {}
    argv = ["/usr/bin/env", "python3", "-I", "-c", LISTEN]
    with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True, cwd="/", **other) as process:  # type: ignore[call-overload]
        yield process
        process.kill()


def test_another_user_at_the_port_of_a_service_gets_no_password(
    stranger: subprocess.Popen[str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert stranger.stdout
    port = int(stranger.stdout.readline())
    name = "nobody" if os.geteuid() == 0 else USER
    found = {}
    for service in SERVICES:
        configure(service, ("127.0.0.1", port))
        found[service, "admin"] = logins.accepts({"service": service, "name": "admin", "password": PASSWORD})
        assert stranger.stdout.readline() == "0\n", "nothing was sent"
    assert set(found.values()) == {name}
    monkeypatch.setattr(sys, "stdin", io.StringIO(json.dumps({"password": PASSWORD, "patience": 5})))
    catalogue.main()
    assert f"port belongs to a program of the user {name}" in json.loads(capsys.readouterr().out)["error"]
    assert stranger.stdout.readline() == "0\n"

    cluster = load(b"cluster: lab\nnodes: [a, b, c]\nservices: {database: , messaging: , identity: }\n", "lab.yaml")
    first, second = obstacles._strangers(work_out(cluster), HostState("ctl1", logins=found))
    assert f"a program of the user {name} listens at port 5000, where identity should" in first.what
    assert "ss -ltnp 'sport = :5671'" in second.todo


def test_a_server_that_accepts_connections_only_with_data(monkeypatch: pytest.MonkeyPatch, tls: ssl.SSLContext) -> None:
    """As uWSGI does."""
    create = socket.create_server

    def deferring(*place: object) -> socket.socket:
        listener = create(*place)  # type: ignore[arg-type]
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 60)
        return listener

    monkeypatch.setattr(socket, "create_server", deferring)
    with serving(keystone(b"401 UNAUTHORIZED"), tls) as where:
        configure("identity", where)
        account = {"service": "identity", "name": "admin"}
        assert logins.accepts({**account, "password": PASSWORD}) is True
        assert logins.accepts({**account, "password": "another"}) is False
