"""The limits for clients, with the real HAProxy on loopback addresses."""

import contextlib
import http.client
import json
import select
import socket
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import IPv4Network

import pytest
from tests.waiting import await_that

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.loading import load
from quorate.cluster.text.writing import write
from quorate.services.front import limits
from quorate.services.parts import Backend

from .balancing import OWN, Balancer, Server

pytestmark = [pytest.mark.usefixtures("certificates"), pytest.mark.needs("haproxy")]

FILE = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: , identity: }\nlimits: {%s}\n"
CLIENT, SECOND, THIRD = "127.0.1.1", "127.0.1.2", "127.0.1.3"
THREADS, MIB = 6, 1 << 20
UPLOAD = "/v2/images/1/file"


class Api(BaseHTTPRequestHandler):
    """Answers with the size of the body. The header `Do` has its status, or `wait`, `refuse` or `fail`."""

    def answer(self):
        do = self.headers.get("Do", "200")
        if self.path != "/healthcheck":
            self.server.begun.append(self.path)
        if do == "wait":
            self.server.may_answer.wait(60)
        if do == "fail":
            return
        size = b"0" if do == "refuse" else str(self.read()).encode()
        status = {"wait": "200", "refuse": "401"}.get(do, do)
        self.wfile.write(f"HTTP/1.1 {status} X\r\nContent-Length: {len(size)}\r\n\r\n".encode() + size)

    def read(self):
        size = len(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        while "Transfer-Encoding" in self.headers and (
            chunk := self.rfile.read(int(self.rfile.readline(), 16) + 2)[2:]
        ):
            size += len(chunk)
        return size

    do_GET = do_POST = do_PUT = answer  # noqa: N815


class Front:
    """HAProxy with one API behind it."""

    def __init__(self, stack, folder, keys="", name="identity"):
        self.stack, self.api = stack, stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Api))
        api = self.api
        api.socket = Server.tls.wrap_socket(api.socket, server_side=True, do_handshake_on_connect=False)
        api.address, api.begun, api.may_answer = f"127.0.0.1:{api.server_port}", [], threading.Event()
        api.handle_error = lambda *_: None
        threading.Thread(target=api.serve_forever, args=(0.05,), daemon=True).start()
        stack.callback(api.shutdown)
        stack.callback(api.may_answer.set)
        self.balancer = Balancer(folder, load((FILE % keys).encode(), ""), [api], THREADS, name=name)
        stack.callback(self.balancer.close)

    def begin(self, source=CLIENT, path="/v3", body=b"", size=None, do="200", method="POST"):
        """Sends a request, or its beginning. A list is sent in chunks."""
        client = self.stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1")))
        client.sock = self.balancer.connect(source)
        client.request(method, path, body, {"Do": do} | ({"Content-Length": str(size)} if size else {}))
        return client

    def ask(self, *words, **more):
        return end(self.begin(*words, **more))

    def await_begun(self, count):
        await_that(lambda: len(self.api.begun) == count)


def end(client):
    """The status, with the size that the API has read or with HAProxy's message."""
    with contextlib.closing(client):
        response = client.getresponse()
        body = json.loads(response.read())
    assert ("Retry-After" in response.headers) is (response.status == 429)
    return response.status, body["error"]["message"] if isinstance(body, dict) else body


@pytest.fixture
def start(tmp_path):
    with contextlib.ExitStack() as stack:
        yield lambda *words, **more: Front(stack, tmp_path, *words, **more)


@pytest.fixture
def impatient(monkeypatch):
    """1 s for a buffer, 2 s for a streamed body, and 5 s for a thread."""
    monkeypatch.setattr(limits, "BUFFER_TIMEOUT", 1)
    monkeypatch.setattr(limits, "request_limit", lambda _: 7)


def test_a_large_body_gets_413(start):
    front = start("body_size: 1MiB")
    assert front.ask(size=MIB + 1) == (413, "The body is larger than 1MiB.")
    assert front.ask(size=1 << 62)[0] == front.ask(path=UPLOAD, size=2 * MIB)[0] == 413
    assert front.ask(body=[bytes(7000)] * 2) == (413, "A request of more than 12 KiB needs the header Content-Length.")
    assert not front.api.begun
    assert front.ask(body=bytes(MIB)) == (200, MIB)
    assert front.ask(body=[b"ab", b"c"]) == (200, 3)
    assert front.ask(OWN, body=[bytes(MIB)] * 2) == (200, 2 * MIB)


@pytest.mark.parametrize(
    ("name", "paths"),
    [
        ("image", [UPLOAD, "/v2/images/1/stage"]),
        ("dashboard", ["/api/glance/images/", "/api/swift/containers/a/object/b/c%20d"]),
    ],
)
def test_uploads_have_any_size(start, name, paths):
    front = start("body_size: 1MiB", name)
    for path in paths:
        assert (
            front.ask(path=path, body=bytes(3 * MIB)) == front.ask(path=path, body=[bytes(MIB)] * 3) == (200, 3 * MIB)
        )
    for size in (3 << 30, 4 << 30):
        assert front.ask(path=paths[0], body=bytes(20_000), size=size, do="refuse")[0] == 401
    assert front.ask(path="/auth/login/", size=3 * MIB)[0] == 413


@pytest.mark.needs("curl")
def test_http_2_has_the_same_limits(start, tmp_path):
    front = start("body_size: 1MiB", "image")

    def status(path, size, *how):
        argv = ["curl", "-s", "--noproxy", "*", "--http2", "--cacert", tmp_path / "tls/ca.pem", "-o", "/dev/null"]
        argv += ["-w", "%{http_version} %{http_code}", *how, f"https://127.0.0.1:{front.balancer.port}{path}"]
        return subprocess.run(argv, input=bytes(size), capture_output=True, timeout=30).stdout.decode()

    for how in (("--data-binary", "@-"), ("--upload-file", "-")):
        assert status("/v2", 100, *how) == status(UPLOAD, 2 * MIB, *how) == "2 200"
    assert status("/v2", MIB, "--data-binary", "@-") == "2 200"
    assert status("/v2", 14_000, "--upload-file", "-") == "2 413"


def test_a_slow_body_gets_408_and_no_thread(impatient, start):
    front = start()
    assert front.ask(body=b"{", size=100) == (408, "The request was sent too slowly.")
    assert not front.api.begun


def test_a_long_body_that_trickles_gets_408_but_an_upload_continues(impatient, start):
    front = start(name="image")
    upload, other = (front.begin(path=path, body=bytes(20_000), size=MIB) for path in (UPLOAD, "/v2/images"))
    hang_up = select.poll()
    hang_up.register(other.sock, select.POLLRDHUP)
    for _ in range(5):
        if not hang_up.poll(300):
            other.send(b"x")
    assert end(other) == (408, "The request was not sent and answered within 2 s.")
    upload.send(bytes(MIB - 20_000))
    assert end(upload) == (200, MIB)


@pytest.mark.parametrize("part", ["method", "path", "do"])
def test_a_long_head_does_not_hide_a_long_body(start, part):
    head = {part: "/" * (part == "path") + "A" * 10_000}
    assert start().ask(body=[bytes(3000)], **head)[0] == 413


def test_a_failed_server_is_not_reported_as_a_slow_client(start):
    assert start().begin(body=bytes(13_000), do="fail").getresponse().status == 502


def test_refused_uploads_keep_no_thread(impatient, start):
    front = start(name="image")
    for _ in range(THREADS):
        client = front.begin(path=UPLOAD, body=bytes(20_000), size=MIB, do="refuse")
        assert client.sock.recv(12) == b"HTTP/1.1 401"
        with contextlib.suppress(OSError):
            client.send(bytes(100_000))  # a silent client has its share until `timeout client`


def test_slow_clients_leave_threads_for_others(start):
    front = start()
    for number in range(40):
        front.begin(body=bytes(20_000 if number % 2 else 1), size=100_000)
    front.await_begun(2)
    assert front.ask(SECOND, body=bytes(100_000)) == (200, 100_000)
    for number in range(20):
        front.begin(f"127.0.2.{number + 1}", body=bytes(20_000), size=100_000)
    front.await_begun(4)
    assert front.ask() == front.ask(SECOND) == (200, 0)
    assert len(front.api.begun) == 6


def test_the_cloud_s_hosts_have_threads_of_their_own(start):
    front = start()
    waiting = [front.begin(do="wait") for _ in range(10)]
    front.await_begun(4)
    waiting += [front.begin(source, do="wait") for source in (SECOND, THIRD) * 5]
    front.await_begun(5)
    assert front.ask(OWN) == (200, 0)
    front.api.may_answer.set()
    assert {end(each) for each in waiting} == {(200, 0)}


def test_a_request_without_a_thread_gets_429(impatient, start):
    front = start()
    for _ in range(4):
        front.begin(do="wait")
    front.await_begun(4)
    assert front.ask() == (429, "Too many requests to this service are in progress.")


def test_clients_that_leave_return_their_share(start):
    front = start()
    clients = [front.begin(body=bytes(20_000), size=100_000) for _ in range(10)]
    front.await_begun(2)
    for each in reversed(clients):
        each.close()
    assert front.ask(body=bytes(100_000)) == (200, 100_000)


def test_too_many_connections_get_429(start):
    front = start(f"connections: 6, connections_per_source: 3, exempt: {THIRD}")

    def occupy(source):
        for _ in range(3):
            front.stack.enter_context(front.balancer.connect(source))

    occupy(CLIENT)
    assert front.ask() == (429, "Your address has more than 3 connections to this service.")
    assert front.ask(SECOND) == (200, 0)
    occupy(THIRD)
    assert front.ask(SECOND) == (429, "This service has too many connections.")
    for _ in range(limits.OWN_CONNECTIONS + 1):
        with contextlib.suppress(ConnectionResetError):
            front.stack.enter_context(socket.create_connection(("127.0.0.1", front.balancer.port), 5, (SECOND, 0)))
    with pytest.raises(OSError, match=r"reset|EOF"):
        front.ask(SECOND)
    assert front.ask(OWN) == front.ask(THIRD) == (200, 0)


@pytest.mark.parametrize(
    ("name", "paths", "good", "bad"),
    [
        ("identity", ["/v3/auth/tokens?nocatalog", "/v3/auth/%74okens/", "/v3/users/1/password"], 201, 401),
        ("dashboard", ["/auth/login/", "/%61uth/login/", "/auth/password/1/"], 302, 200),
    ],
)
def test_too_many_logins_get_429(start, name, paths, good, bad):
    front = start("logins_per_minute: 6, failed_logins_per_minute: 3", name)
    assert [front.ask(CLIENT, path, do=str(bad))[0] for path in paths] == [bad] * 3
    assert front.ask(CLIENT, paths[0]) == (429, "Your address had 3 failed logins within a minute.")
    assert front.ask(CLIENT, "/other") == front.ask(CLIENT, paths[0], method="GET") == (200, 0)
    assert [front.ask(SECOND, path, do=str(good))[0] for path in paths * 2] == [good] * 6
    assert front.ask(SECOND, paths[0]) == (429, "Your address had 6 logins within a minute.")
    assert [front.ask(OWN, path, do=str(bad))[0] for path in paths * 3] == [bad] * 9


def test_all_hosts_and_the_internal_address_have_no_limits():
    text = """
cluster: c
nodes: ctl[1-3]
compute-nodes: cmp[1-20]
networks: {management: {public_vip: 10.20.0.30}, storage: }
services: {database: , messaging: , identity: , image: , placement: , compute: , network: }
"""
    rules = limits.of_frontend(Backend("identity", 5000, {}, "", ""), load(text.encode(), ""))
    sources, destination = (line.split()[2:] for line in rules.splitlines() if "acl own" in line)
    numbers = {each.packed[3] for network in sources[1:] for each in IPv4Network(network)}
    assert (numbers, destination) == ({11, 12, 13, 21, 30, *range(101, 121)}, ["dst", "10.20.0.21"])


def test_the_section_is_written_as_it_is_read():
    cluster = load((FILE % "connections: 9, body_size: 1GiB, exempt: [192.0.2.7, 10.0.0.0/8]").encode(), "")
    assert load(write(cluster, {}).encode(), "") == cluster


@pytest.mark.parametrize("keys", ["connections: 0", "logins_per_minute: x", "body_size: 0MiB", "exempt: 10.0.0.1/8"])
def test_a_bad_limit_is_refused(keys):
    with pytest.raises(ClusterFileError):
        load((FILE % keys).encode(), "")
