"""`upgrade` checks the targets of the patches in real packages. apt and dpkg work in a folder of the test."""

import asyncio
import contextlib
import hashlib
import json
import subprocess
import sys
from types import SimpleNamespace
from unittest import mock

import pytest

from quorate.cloud import upgrade
from quorate.errors import Refused
from quorate.hosts.ssh import RUN_PROGRAM
from quorate.operations import updates, upgrading

pytestmark = pytest.mark.needs("apt-config")

PACKAGE, FOLDER = "python3-keystone", "usr/lib/python3/dist-packages"
INSTALLED = {
    "keystone/__init__.py": "",
    "keystone/common/password_hashing.py": "def check_password(password, hashed): pass",
    "keystone/models/token_model.py": "class TokenModel:\n    def _get_project_roles(self): pass",
    "keystone/token/provider.py": (
        "class Manager:\n    def _validate_token(self, token_id): pass\n    def check_revocation(self, token): pass"
    ),
    "keystone/server/flask/request_processing/middleware/auth_context.py": "class AuthContextMiddleware: pass",
    "keystone/token/providers/fernet/core.py": "class Provider:\n    def validate_token(self, token_id): pass",
    "kombu/__init__.py": "",
    "kombu/connection.py": "class Connection:\n    def _ensure_connection(self, errback, timeout): pass",
}
"""The targets of savings and corrections, in one package."""


def write(root, files):
    for path, text in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text)


def control(version):
    return f"Package: {PACKAGE}\nVersion: {version}\nArchitecture: all\nMaintainer: a\nDescription: a\n"


class Host:
    """It has version 1:1.0, and a source with 1:1.1."""

    name = "ctl1"

    def __init__(self, folder, new, scheme):
        self.root, self.source = folder / "root", folder / "source"
        write(self.root / FOLDER, INSTALLED)
        write(folder / "new" / FOLDER, {path: text for path, text in (INSTALLED | new).items() if text is not None})
        write(folder / "new", {"DEBIAN/control": control("1:1.1")})
        for each in (
            self.source,
            self.root / "var/lib/apt/lists/partial",
            self.root / "var/cache/apt/archives/partial",
        ):
            each.mkdir(parents=True)
        subprocess.run(["dpkg-deb", "--build", folder / "new", self.source / "new.deb"], check=True)
        data = (self.source / "new.deb").read_bytes()
        about = f"Filename: ./new.deb\nSize: {len(data)}\nSHA256: {hashlib.sha256(data).hexdigest()}\n"
        write(self.source, {"Packages": control("1:1.1") + about})
        files = {
            "var/lib/dpkg/status": control("1:1.0") + "Status: install ok installed\n",
            f"var/lib/dpkg/info/{PACKAGE}.list": "".join(f"/{FOLDER}/{path}\n" for path in INSTALLED),
            "etc/apt/sources.list": f"deb [trusted=yes] {scheme}:{self.source} ./\n",
            "apt.conf": f'Dir "{self.root}/"; APT::Sandbox::User "root";\n',
        }
        write(self.root, files)

    def _run(self, argv, text=""):
        environment = {"APT_CONFIG": str(self.root / "apt.conf"), "PATH": "/usr/bin:/bin", "LC_ALL": "C"}
        done = subprocess.run(argv, input=text, env=environment, capture_output=True, text=True, check=False)
        assert not done.returncode, done.stderr
        return done

    async def run(self, *argv, **_):
        return self._run(argv)

    async def python(self, program, request, **_):
        text = f"{len(program.encode())}\n{program}{json.dumps(request | {'root': str(self.root)})}"
        return json.loads(self._run([sys.executable, "-IS", "-c", RUN_PROGRAM], text).stdout)


@pytest.fixture
def drained(monkeypatch):
    monkeypatch.setattr(upgrading, "upgrade", drained := mock.AsyncMock(return_value={}))
    monkeypatch.setattr(upgrade, "_await_health", mock.AsyncMock())
    return drained


def carry_out(host):
    """Returns the lines of its progress."""
    hosts = SimpleNamespace(host=mock.AsyncMock(return_value=host), briefly=contextlib.nullcontext)
    site, said = SimpleNamespace(hosts=lambda: contextlib.nullcontext(hosts)), []
    shown = SimpleNamespace(phase=lambda _: contextlib.nullcontext(said.append))
    asyncio.run(updates.refresh(host))
    asyncio.run(upgrade.carry_out(site, upgrade.Plan([upgrading.Candidate(host.name, updates.Updates({}))]), shown))
    return said


@pytest.mark.parametrize(
    ("scheme", "text", "found"),
    [
        ("copy", "class Connection:\n    def _ensure_connection(self, timeout): pass", r"parameters \(self, timeout\)"),
        ("file", None, "doesn't exist"),
    ],
)
def test_no_host_is_drained_for_a_package_that_breaks_a_patch(tmp_path, drained, scheme, text, found):
    """apt's cache has no package from a source with `file:`."""
    host = Host(tmp_path, {"kombu/connection.py": text}, scheme)
    with pytest.raises(Refused, match=rf"(?s)ctl1: .*broker_failover needs kombu.connection.*{found}") as refusal:
        carry_out(host)
    assert PACKAGE in refusal.value.todo
    assert not drained.called
    assert (host.root / FOLDER / "kombu/connection.py").read_text() == INSTALLED["kombu/connection.py"]


def test_a_lost_saving_is_only_reported_and_the_downloaded_file_is_used(tmp_path, drained):
    host = Host(tmp_path, {"keystone/common/password_hashing.py": ""}, "copy")
    asyncio.run(updates.refresh(host))
    asyncio.run(updates.download(host))
    (host.source / "new.deb").unlink()
    assert "savings/known_passwords needs keystone.common" in carry_out(host)[0]
    assert drained.called
