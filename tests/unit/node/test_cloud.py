"""The rule by which the nodes' client repeats requests, at a real HTTPS server."""

import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from tests.certificates import issue, of_server

from quorate.node.shared import cloud
from quorate.node.shared.errors import Failed


class Handler(BaseHTTPRequestHandler):
    """Answers with the server's `troubles`, one after the other, and then with success."""

    def answer(self):
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        self.server.requests.append(self.command)
        trouble = self.server.troubles.pop(0) if self.server.troubles else 200
        if trouble == "hang":
            with suppress(OSError):
                self.rfile.read(1)  # until the client gives up
        elif trouble != "drop":
            self.send_response(trouble)
            self.send_header("X-Subject-Token", "token")
            self.end_headers()

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = answer  # noqa: N815

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    failed_handshakes = 0

    def get_request(self):
        connection, address = super().get_request()
        if self.failed_handshakes:
            self.failed_handshakes -= 1
            connection.close()
            raise OSError
        return self.tls.wrap_socket(connection, server_side=True), address


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setattr(cloud, "PAUSE", 0.01)
    authority = issue(tmp_path, "front")
    with Server(("127.0.0.1", 0), Handler) as server:
        server.tls, server.requests, server.troubles = of_server(tmp_path / "front.pem"), [], []
        urls = dict.fromkeys(("identity", "compute"), f"https://127.0.0.1:{server.server_port}")
        server.client = lambda patience=60: cloud.Cloud({**urls, "authority": str(authority), "patience": patience})
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize(
    ("method", "trouble"), [*(("POST", each) for each in ("hang", "drop", 502, 504)), ("PATCH", 504)]
)
def test_a_request_that_may_have_been_done_is_not_repeated(server, monkeypatch, method, trouble):
    if trouble == "hang":
        monkeypatch.setattr(cloud, "TIMEOUT", 1.0)
    server.troubles = [trouble]
    with pytest.raises(Failed, match=f"{method} /servers may have been done") as failed:
        server.client().ask("compute", method, "/servers", {})
    assert not isinstance(failed.value, cloud.Rejected)
    assert server.requests == [method]


def test_a_request_that_has_reached_no_service_is_repeated(server):
    server.failed_handshakes, server.troubles = 1, [503, 429]
    server.client().ask("compute", "POST", "/servers", {})
    assert server.requests == ["POST"] * 3


@pytest.mark.parametrize("method", ["GET", "PUT", "DELETE"])
def test_an_idempotent_request_is_repeated(server, method):
    server.troubles = ["drop", 504]
    server.client().ask("compute", method, "/servers")
    assert server.requests == [method] * 3


def test_a_deletion_succeeds_if_its_first_attempt_was_done(server):
    server.troubles = ["drop", 404]
    assert server.client().ask("compute", "DELETE", "/servers/1")[1] is None


def test_a_log_in_is_repeated_like_a_read(server):
    server.troubles, client = ["drop", 504, 500], server.client()
    client.log_in("password")
    assert (client.token, len(server.requests)) == ("token", 4)


@pytest.mark.parametrize(("method", "status"), [("GET", 404), ("POST", 409), ("POST", 500), ("PUT", 500)])
def test_an_error_that_lasts_is_a_rejection(server, method, status):
    server.troubles = [status]
    with pytest.raises(cloud.Rejected) as rejected:
        server.client().ask("compute", method, "/servers")
    assert (rejected.value.status, server.requests) == (status, [method])


def test_without_patience_nothing_is_repeated(server):
    """As for evacuations."""
    server.troubles = [503]
    with pytest.raises(Failed, match="compute doesn't answer: HTTP status 503"):
        server.client(patience=0).ask("compute", "GET", "/servers")
    assert server.requests == ["GET"]
