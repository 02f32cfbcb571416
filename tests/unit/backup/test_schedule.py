"""Scheduled backups: the program of the nodes with its real files, a running MariaDB and an SSH server."""

import asyncio
import getpass
import json
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest
from tests.mariadb import Server
from tests.programs import need
from tests.unit.backup.conftest import ROWS
from tests.unit.backup.test_remotes import over_ssh
from tests.unit.hosts.conftest import Sshd

from quorate.backup import catalogue
from quorate.backup.catalogue import Backup
from quorate.backup.signed import Unusable, seal, unseal
from quorate.backup.targets import Target
from quorate.cli.backup_target import open_target
from quorate.cli.site import Site
from quorate.converge.files import write
from quorate.credentials import age
from quorate.services.backup_schedule import FOLDER, LOGS_RESULT, PROGRAMS, RESULT

HOUR = 3600


class Node:
    """A host of the database, with the files of a schedule."""

    def __init__(self, folder: Path, site: Site, socket: Path, host: str = "a") -> None:
        self.folder, self.site = folder, site
        for file in site.design.hosts[host].files:
            if file.path.startswith((FOLDER, PROGRAMS)):
                path = self.path(file.path)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(write(host, file, site.secret).content)
        self.scratch = socket.with_name(f"weekly-{host}")  # a socket's path must be short
        self.set(socket=str(socket), scratch={"folder": str(self.scratch), "user": getpass.getuser()})

    def path(self, path: str) -> Path:
        return self.folder / path.removeprefix("/")

    def set(self, name: str = "schedule", **settings: object) -> None:
        file = self.path(f"{FOLDER}/{name}.json")
        file.write_text(json.dumps(json.loads(file.read_text()) | settings))

    def tick(self, program: str = "scheduled_backup", result: str = RESULT) -> str:
        """Runs the program, and returns its message."""
        paths = (self.path(f"{PROGRAMS}/{program}.py"), self.path(FOLDER), self.path(result))
        done = subprocess.run([sys.executable, "-ESs", *map(str, paths)], capture_output=True, text=True)
        assert done.returncode == bool(done.stderr), done.stderr
        return done.stderr

    def copy_changes(self) -> str:
        """Runs the other program, and returns its message."""
        return self.tick("scheduled_logs", LOGS_RESULT)

    @property
    def result(self) -> dict[str, float | str]:
        return json.loads(self.path(RESULT).read_text())


@pytest.fixture
def site(tmp_path: Path, sshd: Sshd) -> Site:
    need("rclone")
    plain = over_ssh(tmp_path, sshd)
    plain.path.write_text(plain.path.read_text().replace("{to:", "{every: 6h, keep: 30d, to:"))
    return Site.open(plain.path)


def found(site: Site) -> list[Backup]:
    async def read(target: Target) -> list[Backup]:
        key = site.secrets.read("backup-key")
        return [await catalogue.read(target, "small", name, key) for name in await target.names("small")]

    return asyncio.run(read(open_target(site)))


def test_a_backup_is_made_when_it_is_due(tmp_path: Path, site: Site, server: Server) -> None:
    node = Node(tmp_path / "a", site, server.socket)
    assert node.tick() == ""
    (made,) = found(site)
    assert made.rows in (ROWS, None)
    assert made.position
    assert abs(node.result["latest"] - time.time()) < HOUR
    other = Node(tmp_path / "b", site, server.socket)  # after a failover
    assert (node.tick(), other.tick()) == ("", "")
    assert found(site) == [made]
    assert other.result["latest"] == node.result["latest"]

    # Half a year later
    vault = tmp_path / "vault" / "small"
    old = "20260701T000000Z"
    for name in (old, "20260702T000000Z", "20260703T000000Z"):
        shutil.copytree(vault / made.name, vault / name)
    (vault / "20260702T000000Z" / "backup.json").write_text("{}")  # isn't Quorate's
    for name in ("29990101T000000Z", "20269999T000000Z"):  # can't have been made
        shutil.copytree(vault / made.name, vault / name)
    text = (vault / made.name / "backup.json").read_text()
    shutil.rmtree(vault / made.name)
    own = json.loads(text)
    resign(site, vault / old / "backup.json", own | {"name": old})
    (vault / "20260630T000000Z").mkdir()  # was interrupted
    (vault / "20260630T000000Z" / "database.age").touch()
    other.path(RESULT).unlink()
    assert other.tick() == ""
    names = sorted(each.name for each in vault.iterdir())
    assert names[:2] == ["20260702T000000Z", "20260703T000000Z"]
    assert len(names) == 5


def resign(site: Site, path: Path, content: dict[str, object]) -> None:
    del content["signature"]
    key = age.schedule_key(site.secrets.read("backup-key"))
    path.write_text(json.dumps({**content, "signature": age.sign(key, json.dumps(content, sort_keys=True).encode())}))


def test_nothing_happens_where_the_database_is_not_active(tmp_path: Path, site: Site) -> None:
    node = Node(tmp_path / "a", site, tmp_path / "nowhere")
    assert node.tick() == ""
    assert not node.path(RESULT).exists()


def test_a_failure_is_reported_and_leaves_nothing(tmp_path: Path, site: Site, server: Server) -> None:
    node = Node(tmp_path / "a", site, server.socket)
    (tmp_path / "vault").touch()  # isn't a folder
    assert "the target can't be used" in node.tick()
    assert "the target can't be used" in str(node.result["problem"])
    assert node.tick() == ""  # not again at once
    assert node.result["problem"]


def test_a_node_cannot_sign_for_the_operator(site: Site) -> None:
    key = site.secrets.read("backup-key")
    text = seal({"a": 1}, key)
    assert unseal(text, key, "") == {"a": 1}
    content = json.loads(text)
    del content["signature"]
    content["signature"] = age.sign(age.schedule_key(key), json.dumps(content, sort_keys=True).encode())
    with pytest.raises(Unusable, match="was changed after it was made"):
        unseal(json.dumps(content).encode(), key, "")
    assert unseal(json.dumps(content).encode(), key, "", by_schedule=True) == {"a": 1}


def test_a_node_gets_no_secret_key(site: Site) -> None:
    key = site.secrets.read("backup-key")
    for host in site.design.hosts.values():
        files = [file for file in host.files if file.path.startswith(FOLDER)]
        assert bool(files) == (host.name in ("a", "b"))
        assert not any(key in write(host.name, file, site.secret).content for file in files)
