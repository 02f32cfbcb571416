"""Keys are written completely or not at all."""

import grp
import json
import os
import pwd
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from quorate.hosts.ssh import RUN_PROGRAM
from quorate.node import program as program_text
from quorate.node.tasks import keys

OWNER = pwd.getpwuid(os.geteuid()).pw_name
GROUP = grp.getgrgid(os.getegid()).gr_name


def change(folder: Path, write: dict[str, str], *remove: int) -> None:
    keys.change({"path": str(folder), "owner": OWNER, "group": GROUP, "write": write, "remove": remove})


def content(folder: Path) -> dict[str, str]:
    return {path.name: path.read_text() for path in folder.iterdir()}


def test_keys_are_written_and_removed(tmp_path: Path) -> None:
    folder = tmp_path / "a" / "keys"
    change(folder, {"0": "staged", "1": "primary"})
    assert content(folder) == {"0": "staged", "1": "primary"}
    change(folder, {"0": "new", "2": "staged"}, 1)
    assert content(folder) == {"0": "new", "2": "staged"}
    assert {stat.S_IMODE(path.stat().st_mode) for path in folder.iterdir()} == {0o400}
    assert stat.S_IMODE(folder.stat().st_mode) == 0o700
    assert list(folder.parent.iterdir()) == [folder], "no temporary file is left"


def test_the_program_runs_on_a_node_that_has_nothing_else(tmp_path: Path) -> None:
    program = program_text("tasks/keys").encode()
    request = {"path": str(tmp_path / "keys"), "owner": OWNER, "group": GROUP, "write": {"1": "key"}, "remove": []}
    done = subprocess.run(
        [sys.executable, "-I", "-S", "-c", RUN_PROGRAM],
        input=b"%d\n%s%s" % (len(program), program, json.dumps(request).encode()),
        capture_output=True,
    )
    assert (done.stdout, done.stderr) == (b"{}\n", b"")
    assert content(tmp_path / "keys") == {"1": "key"}


def test_a_name_that_is_not_a_number_is_refused(tmp_path: Path) -> None:
    with pytest.raises(ValueError, match="invalid literal"):
        change(tmp_path / "keys", {"../escaped": "x"})
    assert not (tmp_path / "escaped").exists()


def test_links_that_the_service_s_account_has_made_are_not_followed(tmp_path: Path) -> None:
    """Root writes below a folder of the account `keystone`, which may have put anything there."""
    tmp_path.chmod(0o777)
    (tmp_path / "victim").write_text("precious")
    (tmp_path / "keys.1.new").symlink_to(tmp_path / "victim")
    change(tmp_path / "keys", {"1": "key"})
    (tmp_path / "keys/2").symlink_to(tmp_path / "victim")
    change(tmp_path / "keys", {"2": "key"})
    assert content(tmp_path / "keys") == {"1": "key", "2": "key"}
    assert (tmp_path / "victim").read_text() == "precious"

    (tmp_path / "elsewhere").mkdir(mode=0o755)
    (tmp_path / "other").symlink_to(tmp_path / "elsewhere")
    with pytest.raises(OSError, match="is a link"):
        change(tmp_path / "other", {"1": "key"})
    assert not list((tmp_path / "elsewhere").iterdir())
    assert stat.S_IMODE((tmp_path / "elsewhere").stat().st_mode) == 0o755
