"""Set-up on a contributor's machine: missing packages are listed, and their tests are skipped; CI has everything."""

import hashlib
import os
import re
import shutil
import subprocess
from importlib import metadata
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from tests.programs import PACKAGES, need

ROOT = Path(__file__).parents[2]
LISTS = ("debian-packages.txt", "debian-packages-dev.txt")


def packages(name: str) -> set[str]:
    lines = (line.partition("#")[0].strip() for line in (ROOT / name).read_text().splitlines())
    return {line for line in lines if line}


def test_every_program_s_package_is_installed_by_setup() -> None:
    assert set(PACKAGES.values()) <= packages("debian-packages-dev.txt")


def test_a_missing_program_skips_its_test_and_fails_in_ci(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "/nowhere")
    monkeypatch.setenv("CI", "")
    with pytest.raises(pytest.skip.Exception, match="apt-get install haproxy nftables"):
        need("haproxy", "nft")
    monkeypatch.setenv("CI", "true")
    with pytest.raises(pytest.fail.Exception, match="apt-get install haproxy"):
        need("haproxy")


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    """What `scripts/setup` reads, an environment that is up to date, and a machine without chromium or root."""
    (tmp_path / "scripts").mkdir()
    shutil.copy(ROOT / "scripts/setup", tmp_path / "scripts")
    for name in (*LISTS, "requirements.txt", "requirements-dev.txt", "pyproject.toml"):
        shutil.copy(ROOT / name, tmp_path)
    want = b"".join((tmp_path / n).read_bytes() for n in ("requirements-dev.txt", "requirements.txt", "pyproject.toml"))
    (tmp_path / ".venv").mkdir()
    (tmp_path / ".venv/.quorate-setup").write_text(f"{hashlib.sha256(want).hexdigest()}  -\n")
    (tmp_path / "bin").mkdir()
    for program, text in {
        "id": "echo 1000",
        "dpkg-query": 'case "$*" in *chromium) exit 1 ;; *) echo installed ;; esac',
    }.items():
        (tmp_path / "bin" / program).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / "bin" / program).chmod(0o755)
    return tmp_path


def setup(clone: Path, ci: str = "") -> subprocess.CompletedProcess[str]:
    environment = {"PATH": f"{clone}/bin:{os.environ['PATH']}", "CI": ci}
    return subprocess.run([clone / "scripts/setup", "--dev"], env=environment, capture_output=True, text=True)


def test_without_root_missing_packages_are_listed_once(clone: Path) -> None:
    first = setup(clone)
    assert (first.returncode, first.stdout) == (0, "")
    assert "apt-get install --no-install-recommends chromium\n" in first.stderr
    second = setup(clone)
    assert (second.returncode, second.stdout, second.stderr) == (0, "", "")


def test_in_ci_a_missing_package_is_a_failure(clone: Path) -> None:
    assert setup(clone, ci="true").returncode == 1


def test_a_user_s_environment_is_complete_and_has_the_client_of_the_tutorial():
    """With hashes, pip installs only what the file lists. The tests' own environment would hide a gap."""
    text = (Path(__file__).parents[2] / "requirements.txt").read_text()
    listed = {*map(canonicalize_name, re.findall(r"^([\w.-]+)==", text, re.MULTILINE))}
    needed = (Requirement(each) for name in listed for each in metadata.requires(name) or ())
    names = {canonicalize_name(each.name) for each in needed if not each.marker or each.marker.evaluate({"extra": ""})}
    assert names | {"python-openstackclient"} <= listed
