"""`quorate backup extract`, on a machine that has only the backups and their key."""

import asyncio
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from quorate.backup import settings
from quorate.backup.folders import Folder
from quorate.cli.main import commands
from quorate.credentials import age
from quorate.errors import InputError

KEY = age.new()


@pytest.fixture
def backups(tmp_path: Path) -> Path:
    """A folder with a backup of the cluster `small`, and the key beside it."""
    file, state = tmp_path / "old/small.yaml", tmp_path / "old/small.quorate"
    (state / "secrets").mkdir(parents=True)
    (state / "secrets/backup-key").write_bytes(KEY)
    file.write_text("cluster: small\nnodes: [a, b, c]\nservices: {database: }\n")
    asyncio.run(settings.save(Folder(tmp_path / "backups"), "small/20270201T030000Z", file, state, {}, KEY))
    (tmp_path / "backups/small.images").mkdir()
    (tmp_path / "key").write_bytes(KEY + b"\n")
    return tmp_path / "backups"


def extract(backups: Path, *words: str | Path) -> Result:
    options = ["--from", backups, "--key", backups.parent / "key", "--to", backups.parent / "new", *words]
    return CliRunner().invoke(commands("backup"), ["backup", "extract", *map(str, options)])


def test_the_cluster_file_works_again(backups: Path) -> None:
    done = extract(backups)
    assert done.exit_code == 0, done.exception
    new = backups.parent / "new"
    assert f"quorate apply --file {new / 'small.yaml'}" in done.output
    assert "quorate restore --at latest " in done.output, "otherwise the changes since the backup would be lost"
    assert (new / "small.quorate/secrets/backup-key").read_bytes() == KEY
    again = extract(backups)
    assert isinstance(again.exception, InputError)
    assert "exists already" in again.exception.what


def test_mistakes(backups: Path) -> None:
    (backups.parent / "key").write_text("AGE-SECRET-KEY-1" + "Q" * 58)
    wrong = extract(backups)
    assert isinstance(wrong.exception, InputError)
    assert "isn't a key of backups" in wrong.exception.what
    (backups.parent / "key").write_bytes(KEY)
    (backups / "other").mkdir()
    several = extract(backups)
    assert isinstance(several.exception, InputError)
    assert "other, small" in several.exception.what
    assert extract(backups, "--cluster", "small").exit_code == 0
