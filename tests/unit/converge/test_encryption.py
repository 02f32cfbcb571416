"""TLS between services and database, with a real server: how a running cluster takes it over, and renewals."""

import asyncio
import dataclasses
import ssl
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from ipaddress import IPv4Address
from pathlib import Path
from unittest import mock

import pymysql
import pytest
from tests import mariadb
from tests.ports import free_port

from quorate.credentials.authority import Authority
from quorate.credentials.certificates import Names, read_pair
from quorate.hosts.facts import HostState
from quorate.hosts.inspection import host_state
from quorate.node.inspection import host as inspect
from quorate.services.database import mariadb as database
from quorate.services.parts import Schema
from quorate.steps import marks
from quorate.steps.data import passwords
from quorate.steps.data.databases import CreateSchemas
from quorate.steps.data.encryption import ReadCertificate, RequireTls
from quorate.steps.host.files import write
from quorate.steps.step import Step, View

from .api_services import DESIGN

SCHEMAS = (Schema("keystone", "sql-identity", ("ctl1",), (), "keystone", ()),)
NAMES = {"server": Names((IPv4Address("127.0.0.1"),))}


@dataclasses.dataclass
class Database:
    """A server with a certificate."""

    server: mariadb.Server
    port: int
    authority: Authority

    def log_in(self, password: str = "right", *, encrypted: bool = True) -> pymysql.Connection:
        """As a service does. In its URL, `ssl_ca` has the same effect as here."""
        options = {"ssl": {"ca": str(self.authority.ca)}} if encrypted else {"ssl_disabled": True}
        return pymysql.connect(host="127.0.0.1", port=self.port, user="keystone", password=password, **options)

    def view(self, step: Step) -> View:
        [request] = step.requests().values()
        return {"ctl1": host_state("ctl1", inspect.answer(request.as_json()))}


@pytest.fixture
def running(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Database]:
    long_ago = datetime.now(UTC) - timedelta(days=800)
    authority = Authority(tmp_path / "tls", NAMES, long_ago)
    authority.settle()
    path, port = authority.folder / "server.pem", free_port()
    # Names aren't resolved, or else the anonymous account of the local host would come first.
    options = ("--no-defaults", "--skip-name-resolve", f"--ssl-cert={path}", f"--ssl-key={path}")
    with mariadb.running(*options, port=port) as server:
        monkeypatch.setattr("quorate.node.shared.mariadb.SOCKET", str(server.socket))
        yield Database(server, port, authority)


def do(step: Step, running: Database, view: View) -> None:
    asyncio.run(step.do(running.server, view, print))  # type: ignore[arg-type]


def test_accounts_of_an_older_release_require_tls_once_all_services_use_it(running: Database) -> None:
    create = CreateSchemas(SCHEMAS, {"keystone": b"right"}, ("ctl1",), "")
    require = RequireTls(("keystone",), ("ctl1",), ())

    def view() -> View:
        return running.view(create)

    assert require.differs(view()) is None, "there is no account"
    do(create, running, view())
    assert require.differs(view()) is None, "a new account requires it"
    running.server.ask("ALTER USER 'keystone'@'%' REQUIRE NONE")
    running.log_in(encrypted=False).close()
    assert create.differs(view()) is None
    assert require.differs(view()) == "keystone can connect without it"
    do(require, running, view())
    assert require.differs(view()) is None
    running.log_in().close()
    with pytest.raises(pymysql.OperationalError, match="Access denied"):
        running.log_in(encrypted=False)


def test_old_passwords_work_until_their_last_user_has_restarted(running: Database) -> None:
    for password in (b"first", b"second", b"third", b"second"):
        create = CreateSchemas(SCHEMAS, {"keystone": password}, ("ctl1",), "")
        do(passwords.AddPasswords(create), running, running.view(create))
        assert password == b"first" or not create.differs(running.view(create))
        do(create, running, running.view(create))
    user = mock.Mock(unit="volume.service", postponed=lambda _: {}, outage_hosts=lambda _: ["ctl1"])
    remove, view = passwords.RemovePasswords(create, {"keystone": (user,)}), running.view(create)
    do(remove, running, view)
    assert "until volume.service has restarted" in passwords.notices([remove], view)[0]
    for password in ("second", "third"):
        running.log_in(password).close()
    user.outage_hosts = lambda _: []
    assert remove.differs(view)
    do(remove, running, view)
    assert not remove.differs(running.view(create))
    running.log_in("second").close()
    for password in ("first", "third", ""):
        with pytest.raises(pymysql.OperationalError, match="Access denied"):
            running.log_in(password)


def test_a_renewed_certificate_is_used_without_a_restart(running: Database) -> None:
    step = ReadCertificate(("ctl1",))
    path = running.authority.folder / "server.pem"

    def served() -> str:
        """The certificate that a client gets."""
        with running.log_in() as connection:
            content = connection._sock.getpeercert(binary_form=True)  # type: ignore[union-attr]
        return ssl.DER_cert_to_PEM_cert(content)

    create = CreateSchemas(SCHEMAS, {"keystone": b"right"}, ("ctl1",), "")
    do(create, running, running.view(create))
    old = served()
    assert Authority(running.authority.folder, NAMES, datetime.now(UTC)).settle().renewed
    assert served() == old
    view = {"ctl1": dataclasses.replace(running.view(create)["ctl1"], pending=(marks.unread_files(database.UNIT),))}
    assert step.differs(view) == "it has changed on ctl1"
    do(step, running, view)
    assert served() != old
    assert served().strip() in path.read_text()
    assert read_pair(path).certificate.not_valid_after_utc > datetime.now(UTC) + timedelta(days=700)


def test_services_verify_the_certificate_once_the_running_server_has_one(
    running: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A server of an older release gets it with its next restart. Until then, services must reach it without."""
    [settings] = [file for file in DESIGN.hosts["ctl3"].files if file.path == "/etc/keystone/keystone.conf"]
    step = write("ctl3", settings, lambda name: name.encode())
    look = ReadCertificate(("ctl1",))
    old, new = b"/keystone?charset=utf8\n", b"/keystone?charset=utf8&ssl_ca=/etc/quorate/tls/internal-ca.pem\n"
    assert new in step.wanted(running.view(look))
    assert new in step.wanted({"ctl1": HostState("ctl1")}), "a server that isn't running will have it"
    with mariadb.running() as other:
        monkeypatch.setattr("quorate.node.shared.mariadb.SOCKET", str(other.socket))
        view = running.view(look)
        assert old in step.wanted(view)
        require = RequireTls(("keystone",), ("ctl1",), ())
        create = CreateSchemas(SCHEMAS, {"keystone": b"right"}, ("ctl1",), "")
        asyncio.run(create.do(other, view, print))  # type: ignore[arg-type]
        found = host_state("ctl1", inspect.answer({"schemas": ["keystone"], "variables": ["ssl_cert"]}))
        assert found.sql is not None and "keystone" in found.sql.accounts
        assert found.sql.encrypted == frozenset()
        assert require.differs({"ctl1": found}) is None, "services don't use it yet"
