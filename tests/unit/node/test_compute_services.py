"""The removal of compute nodes from Nova and Placement, with a small server that answers as they do."""

import json
import re
import subprocess
import sys
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest
from tests.certificates import issue, of_server

from quorate import node

PASSWORD = "the right one"


class Cloud(HTTPServer):
    """Has the compute nodes cmp1 and cmp2."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.services = {"cmp1": "enabled", "cmp2": "enabled"}
        self.providers = {"cmp1", "cmp2"}
        self.servers: set[str] = set()
        self.starting = 0
        """The number of requests that HAProxy still answers itself."""


class Handler(BaseHTTPRequestHandler):
    server: Cloud

    def do_GET(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        host = re.sub(r".*(?:name=|host=|/)", "", self.path)
        if self.server.starting:
            self.server.starting -= 1
            self.answer(503)
        elif self.path == "/v3/auth/tokens":
            is_right = body["auth"]["identity"]["password"]["user"]["password"] == PASSWORD
            self.answer(201 if is_right else 401, {} if is_right else {"error": {"message": "Wrong"}})
        elif self.headers["X-Auth-Token"] != "token":
            self.answer(401)
        elif "/os-services" in self.path:
            assert self.headers["OpenStack-API-Version"] == "compute 2.53", "older ones have other IDs"
            self.services(host, body)
        elif "/servers?" in self.path:
            self.answer(200, {"servers": [{"id": each} for each in self.server.servers if each == host]})
        elif self.command == "DELETE":
            self.server.providers.remove(host)
            self.answer(204)
        elif "/os-hypervisors" in self.path:
            self.answer(200, {"hypervisors": [{"id": each} for each in self.server.services]})
        else:
            found = [{"uuid": each, "name": each} for each in self.server.providers]
            self.answer(200, {"resource_providers": found})

    def do_POST(self) -> None:
        self.do_GET()

    def do_PUT(self) -> None:
        self.do_GET()

    def do_DELETE(self) -> None:
        self.do_GET()

    def services(self, host: str, body: dict[str, str]) -> None:
        known = self.server.services
        if self.command == "DELETE" and host in self.server.servers:
            self.answer(409, {"conflictingRequest": {"code": 409, "message": "Unable to delete: it hosts instances"}})
        elif self.command == "DELETE":
            del known[host]
            self.answer(204)
        elif self.command == "PUT":
            known[host] = body["status"]
            self.answer(200, {"service": {}})
        else:
            found = [{"id": each, "status": status} for each, status in known.items() if each == host]
            self.answer(200, {"services": found})

    def answer(self, status: int, body: object = None) -> None:
        text = b"" if body is None else json.dumps(body).encode()
        self.send_response(status)
        self.send_header("X-Subject-Token", "token")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture
def cloud(tmp_path: Path) -> Iterator[Cloud]:
    issue(tmp_path, "front")
    with Cloud() as server:
        server.socket = of_server(tmp_path / "front.pem").wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        yield server
        server.shutdown()
        thread.join()


def remove(cloud: Cloud, folder: Path, *, delete: bool, **changes: object) -> Any:
    """Runs the program as on a node."""
    urls = dict.fromkeys(("identity", "compute", "placement"), f"https://127.0.0.1:{cloud.server_port}")
    request = {**urls, "authority": f"{folder}/ca.pem", "patience": 60, "password": PASSWORD, "hosts": ["cmp2"]}
    argv = [sys.executable, "-I", "-S", "-c", node.program("tasks/compute_services")]
    text = json.dumps({**request, "delete": delete, **changes})
    done = subprocess.run(argv, input=text, capture_output=True, text=True, check=True, timeout=120)
    assert PASSWORD not in done.stdout + done.stderr
    return json.loads(done.stdout)


def test_a_compute_node_is_disabled_and_then_deleted_once(cloud: Cloud, tmp_path: Path) -> None:
    cloud.starting = 1
    assert remove(cloud, tmp_path, delete=False) == {"done": ["cmp2: disabled in Nova"]}
    assert cloud.services == {"cmp1": "enabled", "cmp2": "disabled"}
    assert remove(cloud, tmp_path, delete=True) == {"done": ["cmp2: deleted in Nova", "cmp2: deleted in Placement"]}
    assert (cloud.services, cloud.providers) == ({"cmp1": "enabled"}, {"cmp1"})
    for delete in (False, True):
        assert remove(cloud, tmp_path, delete=delete) == {"done": []}, "an interrupted run is repeated"


def test_a_provider_may_have_the_domain_of_its_host(cloud: Cloud, tmp_path: Path) -> None:
    cloud.services["cmp2.other.example"] = "enabled"
    cloud.providers = {"cmp2.example", "cmp2.other.example", "cmp22"}
    remove(cloud, tmp_path, delete=True)
    assert cloud.providers == {"cmp2.other.example", "cmp22"}


def test_a_compute_node_with_servers_stays(cloud: Cloud, tmp_path: Path) -> None:
    cloud.servers = {"cmp2"}
    assert remove(cloud, tmp_path, delete=False)["error"] == "servers run on cmp2"
    error = "compute refuses DELETE /v2.1/os-services/cmp2: HTTP status 409 Unable to delete: it hosts instances"
    assert remove(cloud, tmp_path, delete=True) == {"done": [], "error": error}
    assert cloud.providers == {"cmp1", "cmp2"}


def test_an_unknown_authority_and_a_wrong_password_are_errors(cloud: Cloud, tmp_path: Path) -> None:
    issue(tmp_path / "other", "front")
    other = remove(cloud, tmp_path, delete=True, authority=f"{tmp_path}/other/ca.pem", patience=0)
    assert "identity doesn't answer: [SSL: CERTIFICATE_VERIFY_FAILED]" in other["error"]
    wrong = remove(cloud, tmp_path, delete=True, password="wrong")
    assert wrong["error"] == "identity refuses POST /v3/auth/tokens: HTTP status 401 Wrong"
    assert cloud.services == {"cmp1": "enabled", "cmp2": "enabled"}
