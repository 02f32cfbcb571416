"""`quorate backup` without a cluster: its list, and its messages for mistakes."""

import hashlib
import json
from dataclasses import asdict, replace
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from quorate.backup import verified
from quorate.backup.catalogue import Backup, Unusable
from quorate.backup.signed import keys
from quorate.cli.main import commands
from quorate.credentials.secrets import Secrets
from quorate.design import unattended
from quorate.errors import InputError
from quorate.node.backups.archive import DATA, DESCRIPTION
from quorate.services.database.mariadb import BACKUP_PACKAGES
from quorate.site import Site

CONTENT = b"sealed"
MADE = Backup(
    name="20270201T030000Z",
    cluster="small",
    time=1801450800.0,
    version="11.8.3-MariaDB",
    size=len(CONTENT),
    sha256=hashlib.sha256(CONTENT).hexdigest(),
    used=1 << 30,
    rows={"keystone": {"user": 3, "project": 2}},
)


@pytest.fixture
def file(tmp_path: Path) -> Path:
    """A cluster file with a backup and an incomplete one."""
    path = tmp_path / "small.yaml"
    to = tmp_path / "backups"
    path.write_text(f"cluster: small\nnodes: [a, b, c]\nservices: {{database: {{backup: {{to: {to}}}}}}}\n")
    secrets = Secrets(tmp_path / "small.quorate" / "secrets")
    secrets.create(["backup-key"])
    for name in (MADE.name, "20270201T040000Z"):
        (to / "small" / name).mkdir(parents=True)
        (to / "small" / name / DATA).write_bytes(CONTENT)
    (to / MADE.path / DESCRIPTION).write_bytes(keys(secrets.read("backup-key")).seal(asdict(MADE)))
    return path


def run(*words: str | Path) -> Result:
    return CliRunner().invoke(commands("backup"), ["backup", *map(str, words)])


def test_the_list_names_incomplete_backups(file: Path) -> None:
    done = run("list", "--file", file)
    assert done.exit_code == 0
    good, bad = done.output.splitlines()[1:]
    assert good.split() == [MADE.name, "2027-02-01", "03:00:00", "UTC", "0.0", "MiB", "1.0", "GiB", "5"]
    assert "this backup is incomplete" in bad
    found = json.loads(run("list", "--file", file, "--output", "json").output)
    assert [(each["name"], each["usable"]) for each in found] == [(MADE.name, True), ("20270201T040000Z", False)]
    assert found[0]["rows"] == MADE.rows


def test_no_usable_backup_is_a_failure(file: Path, tmp_path: Path) -> None:
    done = run("list", "--file", file, "--from", tmp_path / "other")
    assert (done.exit_code, "There is no backup of small" in done.output) == (1, True)


def test_an_option_before_the_command_is_refused(file: Path) -> None:
    """Typer would ignore it, and the command would use another cluster."""
    done = run("--file", file, "list")
    assert isinstance(done.exception, InputError)
    assert done.exception.todo == "Write `quorate backup list --file ...`."
    done = run("--to", "/srv", "logs")
    assert isinstance(done.exception, InputError)
    assert done.exception.todo == "Write `quorate backup logs --to ...`."


def test_without_a_key_the_message_says_where_it_belongs(file: Path) -> None:
    path = file.with_suffix(".quorate") / "secrets" / "backup-key"
    path.unlink()
    done = run("verify", "--file", file)
    assert isinstance(done.exception, InputError)
    assert str(done.exception) == f"{path}: there is no key for backups yet"


def test_a_truncated_backup_is_remembered(file: Path) -> None:
    """`status` and `check` report it until another one is verified."""
    path = file.parent / "backups" / MADE.path / DATA
    path.write_bytes(CONTENT[:-1])
    done = run("verify", MADE.name, "--file", file)
    assert isinstance(done.exception, Unusable)
    assert "this backup is truncated" in verified.problem(file.with_suffix(".quorate"), 0)


def test_moments_that_cannot_be_restored(file: Path) -> None:
    def refusal(*words: str) -> BaseException | None:
        return CliRunner().invoke(commands("restore"), ["restore", "--file", str(file), *words]).exception

    assert isinstance(refusal("--at", "2999-01-01"), InputError)
    early = refusal("--at", "2020-01-01T00:00Z")
    assert isinstance(early, Unusable)
    assert early.what == "there is no backup from before 2020-01-01 00:00:00 UTC"
    assert early.means == f"The first one has the data of {MADE.moment}."
    newer = refusal(MADE.name, "--at", "2020-01-01T00:00Z")
    assert isinstance(newer, InputError)
    assert "is newer" in newer.what


def test_what_cannot_be_restored_together(file: Path) -> None:
    def refusal(*words: str) -> BaseException | None:
        return CliRunner().invoke(commands("restore"), ["restore", "--file", str(file), *words]).exception

    for words in (
        ("--table", "keystone"),
        ("--table", "keystone.user", "--database", "glance"),
        ("--table", "keystone.user", "--into", "scratch"),
    ):
        assert isinstance(refusal(*words), InputError), words


def test_the_key_in_the_cluster_file_adds_packages_and_binary_logs(file: Path) -> None:
    """Everything else stays as it is."""
    with_backup = Site.open(file).design
    file.write_text("cluster: small\nnodes: [a, b, c]\nservices: {database: }\n")
    without = Site.open(file).design
    for name, host in with_backup.hosts.items():
        added = set(host.packages) - set(without.hosts[name].packages)
        assert added == (set(BACKUP_PACKAGES) if name in ("a", "b") else set())
        changed = [(new, old) for new, old in zip(host.files, without.hosts[name].files, strict=True) if new != old]
        changed = [(new, old) for new, old in changed if new.path != unattended.APT]  # it lists the packages
        assert len(changed) == (name in ("a", "b"))
        for new, old in changed:
            assert new.restarts == old.restarts == ("mariadb.service",)
            before, after = ("".join(map(str, each.content)) for each in (old, new))
            assert after.startswith(before)
            assert "log-bin" in after.removeprefix(before)
            assert "log-bin" not in before
    assert replace(with_backup, hosts={}) == replace(without, hosts={})
