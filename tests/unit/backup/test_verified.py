"""The record of the last verification of a backup."""

import os
from pathlib import Path

import pytest

from quorate.backup import verified
from quorate.backup.signed import Unusable
from quorate.errors import HostError

DAY = 86400


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A state folder, whose key was made on the first day."""
    key = tmp_path / "secrets/backup-key"
    key.parent.mkdir()
    key.touch()
    os.utime(key, (0, 0))
    return tmp_path


def test_without_a_key_nothing_is_known(tmp_path: Path) -> None:
    assert verified.problem(tmp_path, 99 * DAY) == ""


def test_two_weeks_after_the_first_backup(folder: Path) -> None:
    assert verified.problem(folder, 14 * DAY) == ""
    assert verified.problem(folder, 16 * DAY) == "no backup has been verified for 16 days"
    (folder / verified.RECORD).write_text("[]")  # damaged
    assert verified.problem(folder, 16 * DAY) == "no backup has been verified for 16 days"


def test_the_last_result_counts(folder: Path) -> None:
    with verified.recorded(folder):
        pass
    now = (folder / verified.RECORD).stat().st_mtime
    assert verified.problem(folder, now + DAY) == ""
    assert verified.problem(folder, now + 15.5 * DAY) == "no backup has been verified for 15 days"
    with pytest.raises(Unusable), verified.recorded(folder):
        raise Unusable("its checksum is wrong", where="/srv/1")
    expected = "the last verified backup can't be restored: /srv/1: its checksum is wrong"
    assert verified.problem(folder, now) == expected
    with pytest.raises(HostError), verified.recorded(folder):
        raise HostError("unreachable")
    assert verified.problem(folder, now) == expected


def test_a_success_of_a_node_does_not_hide_a_failure_of_the_command(folder: Path) -> None:
    with pytest.raises(Unusable), verified.recorded(folder):
        raise Unusable("this backup was made with another key")
    later = (folder / verified.RECORD).stat().st_mtime + DAY
    verified.observed(folder, later)
    assert "another key" in verified.problem(folder, later)
