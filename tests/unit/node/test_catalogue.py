"""Accounts in Identity, with a small server instead of Keystone."""

import json
import os
import pwd
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest
from tests.certificates import issue, of_server

from quorate.node.shared import owner
from quorate.node.tasks.catalogue import Identity, account, register


class Keystone(HTTPServer):
    """Knows one user, which of the roles it has, and the domains besides the default one."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.roles = {"of-admin"}
        self.domains: list[dict[str, object]] = []


class Handler(BaseHTTPRequestHandler):
    server: Keystone

    def do_GET(self) -> None:
        lists = {"users": [{"id": "7"}], "domains": self.server.domains, "services": [], "endpoints": [], "roles": []}
        self.answer(200, lists | {"projects": [{"id": "project"}]})

    def do_POST(self) -> None:
        ((kind, body),) = self.body().items()
        made = {"id": f"of-{body['name']}", "enabled": True, **body}
        if kind == "domain":
            self.server.domains.append(made)
        self.answer(201, {kind: made})

    def do_PATCH(self) -> None:
        body = self.body()
        for domain in self.server.domains:
            if self.path == f"/v3/domains/{domain['id']}":
                domain.update(body["domain"])
        self.answer(200, body)

    def body(self) -> dict[str, dict[str, object]]:
        found: dict[str, dict[str, object]] = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        return found

    def do_PUT(self) -> None:
        self.server.roles.add(self.path.rpartition("/")[2])
        self.answer(204)

    def do_DELETE(self) -> None:
        role = self.path.rpartition("/")[2]
        status = 204 if role in self.server.roles else 404
        self.server.roles.discard(role)
        self.answer(status)

    def answer(self, status: int, body: object = None) -> None:
        self.send_response(status)
        self.end_headers()
        if body:
            self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture
def keystone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Keystone]:
    monkeypatch.setattr(owner.IDENTITY, "user", pwd.getpwuid(os.geteuid()).pw_name)
    monkeypatch.setattr(owner.IDENTITY, "authority", str(issue(tmp_path / "tls", "identity")))
    monkeypatch.setattr(owner.IDENTITY, "settings", str(tmp_path / "api.ini"))
    with Keystone() as server:
        (tmp_path / "api.ini").write_text(f"https-socket = 127.0.0.1:{server.server_port},a,a\n")
        server.socket = of_server(tmp_path / "tls/identity.pem").wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        yield server
        server.shutdown()
        thread.join()


def test_a_role_that_an_account_does_not_need_is_revoked(keystone: Keystone) -> None:
    identity = Identity(patience=0, timeout=30)
    wanted = {"name": "glance", "password": "secret", "roles": ["service"], "revoked": ["admin"]}
    wanted |= {"domain": "", "user_roles": []}
    roles = {"admin": "of-admin", "service": "of-service"}
    for _ in range(2):  # the second time as after an interruption
        account(identity, wanted, "project", roles, [])
        assert keystone.roles == {"of-service"}


def test_a_domain_is_created_once_and_disabled_when_its_service_has_left(keystone: Keystone) -> None:
    identity = Identity(patience=0, timeout=30)
    heat = {"name": "heat_domain_admin", "password": "secret", "roles": ["admin"], "revoked": []}
    heat |= {"domain": "heat", "user_roles": ["heat_stack_user"]}
    request: dict[str, object] = {"region": "RegionOne", "services": [], "accounts": [heat]}
    for expected in (["domain heat"], [], ["domain heat enabled"]):
        done: list[str] = []
        register(identity, request, done)
        assert done == [*expected, "account heat_domain_admin"]
        assert [domain["enabled"] for domain in keystone.domains] == [True]
        if not expected:
            register(identity, {**request, "accounts": [], "disabled": ["heat"]}, done)
            assert [domain["enabled"] for domain in keystone.domains] == [False]
    assert "of-admin" in keystone.roles
    assert "of-heat_stack_user" not in keystone.roles, "only the users of stacks have it"
