"""Scheduled backups: the program of the nodes with its real files, a running MariaDB and an SSH server."""

import asyncio
import getpass
import json
import shutil
import subprocess
import sys
import time
from pathlib import Path

import boto3
import pytest
from tests import mariadb, node_package
from tests.mariadb import Server
from tests.programs import need
from tests.unit.backup.conftest import ROWS, options
from tests.unit.backup.test_remotes import in_s3, over_ssh, s3
from tests.unit.hosts.conftest import Sshd

from quorate.backup import catalogue
from quorate.backup.catalogue import Backup
from quorate.backup.opening import open_target
from quorate.backup.signed import Unusable, keys
from quorate.backup.targets import Target
from quorate.cluster.keys.backup_places import parse
from quorate.credentials import age
from quorate.node.backups import installations
from quorate.node.backups.signatures import Keys
from quorate.services.blocks.backup_schedule import FOLDER, LOGS_RESULT, PROGRAMS, RESULT, VERIFIED_RESULT
from quorate.site import Site
from quorate.steps.host.files import write

__all__ = ["s3"]

HOUR = 3600


class Node:
    """A host of the database, with the files of a schedule."""

    def __init__(self, folder: Path, site: Site, socket: Path, host: str = "a") -> None:
        self.folder, self.site = folder, site
        files = site.design.hosts[host].files
        node_package.install(folder, *(file for file in files if file.path.startswith(PROGRAMS)))
        for file in files:
            if file.path.startswith(FOLDER):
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


def aged(site: Site, folder: Path, name: str, **changes: object) -> None:
    """Moves a backup into the past."""
    folder = folder.rename(folder.with_name(name))
    for file, key in (("backup.json", "name"), ("logs.json", "backup"), ("verified.json", "verified")):
        if (folder / file).exists():
            resign(site, folder / file, json.loads((folder / file).read_text()) | {key: name} | changes)


def test_new_hosts_keep_the_backups_of_lost_ones_until_a_restore(tmp_path: Path, site: Site, server: Server) -> None:
    vault, days = tmp_path / "vault" / "small", (f"202607{day:02}T000000Z" for day in range(1, 9))

    def back_up(node: Node) -> list[str]:
        """The days of all backups afterwards."""
        node.path(RESULT).unlink(missing_ok=True)
        node.path(VERIFIED_RESULT).unlink(missing_ok=True)
        assert node.tick() == ""
        aged(site, max(vault.iterdir()), next(days))
        return sorted(each.name[7] for each in vault.iterdir())

    back_up(Node(tmp_path / "a", site, server.socket))
    (lost,) = found(site)[0].installations
    with mariadb.running("--no-defaults", *options(), is_later=True) as new:
        node = Node(tmp_path / "new", site, new.socket)
        assert [back_up(node) for _ in range(3)][-1] == ["1", "3", "4"]
        new.ask(f"INSERT INTO {installations.TABLE} VALUES ({lost}, TRUE)")  # as `quorate restore`
        assert back_up(node) == ["4", "5"]


def test_a_backup_is_made_early_after_a_gap_in_the_changes(tmp_path: Path, site: Site, server: Server) -> None:
    node = Node(tmp_path / "a", site, server.socket)
    assert node.tick() == ""
    aged(site, max((tmp_path / "vault/small").iterdir()), catalogue.new_name(time.time() - 2 * HOUR))
    node.path(RESULT).unlink()
    assert (node.copy_changes(), node.tick(), len(found(site))) == ("", "", 1)
    server.ask("RESET MASTER")
    assert "don't have all changes" in node.copy_changes()
    assert (node.tick(), node.copy_changes(), len(found(site))) == ("", "", 2)


def test_deleting_in_s3_keeps_versions_and_ends_old_uploads(tmp_path: Path, s3: str, server: Server) -> None:
    plain = in_s3(tmp_path, s3)
    plain.path.write_text(plain.path.read_text().replace("{to:", "{every: 6h, keep: 30d, to:"))
    site = Site.open(plain.path)
    bucket, _, prefix = parse(site.cluster.services.database.backup.to).path.partition("/")
    client = boto3.client("s3", "us-east-1", endpoint_url=s3, aws_access_key_id="a", aws_secret_access_key="b")
    client.create_bucket(Bucket=bucket)
    client.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    old = f"{prefix}/small/20260701T000000Z/database.age"
    client.put_object(Bucket=bucket, Key=old, Body=b"interrupted")
    for key in (old, f"{prefix}/smaller/other"):
        client.create_multipart_upload(Bucket=bucket, Key=key)  # this server dates them to 2010
    assert Node(tmp_path / "a", site, server.socket).tick() == ""
    assert not client.list_objects_v2(Bucket=bucket, Prefix=old)["KeyCount"]
    assert len(client.list_object_versions(Bucket=bucket, Prefix=old)["Versions"]) == 1
    assert [each["Key"] for each in client.list_multipart_uploads(Bucket=bucket)["Uploads"]] == [key]


def resign(site: Site, path: Path, content: dict[str, object]) -> None:
    content.pop("signature", None)
    path.write_bytes(keys(site.secrets.read("backup-key")).seal(content, for_schedule=True))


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
    operator, node = keys(key), Keys(age.public(key), age.schedule_key(key))
    assert operator.unseal(operator.seal({"a": 1}), "", by_schedule=False) == {"a": 1}
    assert node.opened(operator.seal({"a": 1})) == {}
    with pytest.raises(Unusable, match="was changed after it was made"):
        operator.unseal(node.seal({"a": 1}), "", by_schedule=False)
    assert operator.unseal(node.seal({"a": 1}), "") == {"a": 1}


def test_a_node_gets_no_secret_key(site: Site) -> None:
    key = site.secrets.read("backup-key")
    for host in site.design.hosts.values():
        files = [file for file in host.files if file.path.startswith(FOLDER)]
        assert bool(files) == (host.name in ("a", "b"))
        assert not any(key in write(host.name, file, site.secret).content for file in files)
