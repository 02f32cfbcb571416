"""The planned stop of an API server in a real uWSGI."""

import contextlib
import socket
import ssl
import threading
from pathlib import Path

import pytest
from tests.waiting import await_that

from quorate.cluster.model import Cluster

from .balancing import Balancer
from .blueprints import part
from .test_api_tls import Api

pytestmark = pytest.mark.needs("uwsgi-core", "/usr/lib/uwsgi/plugins/python3_plugin.so")

ENTRY = """
import pathlib, time

FOLDER = pathlib.Path(__file__).parent

def application(environ, start):
    if environ["PATH_INFO"] == "/v3":  # not a health check
        (FOLDER / "begun").touch()
        while not (FOLDER / "may end").exists():
            time.sleep(0.01)
    start("200 OK", [("Content-Length", "2")])
    return [b"ok"]
"""


def test_a_server_finishes_its_requests_before_it_stops(whole: Cluster, tmp_path: Path) -> None:
    with contextlib.closing(Api(tmp_path, part("identity", whole), "identity", ENTRY)) as api:
        trust = ssl.create_default_context(cafile=str(tmp_path / "tls/ca.pem"))
        with trust.wrap_socket(
            socket.create_connection(("127.0.0.1", api.port), 30), server_hostname="127.0.0.1"
        ) as client:
            client.sendall(b"POST /v3 HTTP/1.0\r\nContent-Length: 0\r\n\r\n")
            await_that((tmp_path / "begun").exists)
            stop = threading.Thread(target=api.close)
            stop.start()
            await_that(lambda: "illing worker" in (tmp_path / "log").read_text())
            (tmp_path / "may end").touch()
            assert client.recv(1024).startswith(b"HTTP/1.0 200 ")
            stop.join()


@pytest.mark.needs("haproxy")
def test_before_a_planned_stop_a_server_keeps_its_requests_and_gets_no_more(
    whole: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = tmp_path / "api"
    with contextlib.closing(Api(folder, part("identity", whole), "identity", ENTRY)) as api:
        monkeypatch.setattr(Balancer, "trusted", folder / "tls/ca.pem", raising=False)
        with contextlib.closing(Balancer(tmp_path, whole, [api])) as balancer, balancer.connect() as client:
            client.sendall(b"POST /v3 HTTP/1.0\r\nContent-Length: 0\r\n\r\n")
            await_that((folder / "begun").exists)
            (folder / "leaving-identity-api").touch()
            await_that(lambda: balancer.status("s0") == "NOLB")
            assert balancer.ask().startswith(b"HTTP/1.1 503 "), "there is no other server"
            (folder / "may end").touch()
            assert b" 200 " in client.recv(1024)
            (folder / "leaving-identity-api").unlink()
            await_that(lambda: balancer.status("s0") == "UP")
