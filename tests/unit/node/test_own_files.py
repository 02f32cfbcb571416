"""A site's own files: those that leave its folder are removed, and the files that they had replaced return."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from quorate import node


class Host:
    """A folder of a service, and the list of own files in it."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.list = folder / "service", folder / "lists" / "identity"
        self.folder.mkdir()

    def prepare(self, *names: str) -> subprocess.CompletedProcess[str]:
        """Runs the program as `apply` does."""
        request = {"list": str(self.list), "paths": [f"{self.folder}/{name}" for name in names]}
        program = [sys.executable, "-I", "-S", "-c", node.program("tasks/own_files")]
        return subprocess.run(program, input=json.dumps(request), capture_output=True, text=True, check=False)

    def install(self, **contents: str) -> None:
        """Prepares the host, and writes the files."""
        ran = self.prepare(*contents)
        assert (ran.returncode, ran.stdout) == (0, "{}\n"), ran.stderr
        for name, content in contents.items():
            new = self.folder / f"{name}.new"
            new.write_text(content)
            new.replace(self.folder / name)

    def files(self) -> dict[str, str]:
        return {path.name: path.read_text() for path in self.folder.iterdir()}


@pytest.fixture
def host(tmp_path: Path) -> Host:
    return Host(tmp_path)


def test_files_that_left_the_folder_are_removed(host: Host) -> None:
    host.install(policy="a", logo="b")
    (host.folder / "other").write_text("not ours")
    host.install(policy="c")
    assert host.files() == {"policy": "c", "other": "not ours"}
    host.install()
    assert host.files() == {"other": "not ours"}
    assert host.list.read_text() == ""


def test_a_file_of_a_package_returns(host: Host) -> None:
    paste = host.folder / "paste"
    paste.write_text("of the package")
    paste.chmod(0o640)
    host.install(paste="own")
    host.install(paste="own, changed", policy="a")
    assert host.files()["paste"] == "own, changed"
    host.install()
    assert host.files() == {"paste": "of the package"}
    assert paste.stat().st_mode & 0o777 == 0o640


def test_an_interrupted_run_can_be_repeated(host: Host) -> None:
    """Each step leaves a state from which the whole program works."""
    (host.folder / "paste").write_text("of the package")
    assert host.prepare("paste").returncode == 0
    host.list.unlink()  # as before the list was written
    host.install(paste="own")
    host.install()
    assert host.files() == {"paste": "of the package"}


@pytest.mark.skipif(os.geteuid() != 0, reason="only root meets folders of other users")
def test_links_of_a_service_are_not_followed(host: Host, tmp_path: Path) -> None:
    """Its account could otherwise have root delete any file."""
    (host.folder / "domains").mkdir()
    assert host.prepare("domains/corp").returncode == 0
    precious = tmp_path / "precious"
    precious.mkdir()
    (precious / "corp").write_text("of root")
    (host.folder / "domains").rmdir()
    (host.folder / "domains").symlink_to(precious)
    os.chown(host.folder, 65534, 65534)
    assert "is a link" in host.prepare().stderr
    assert (precious / "corp").read_text() == "of root"
