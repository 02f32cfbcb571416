"""Replaced device-mapper tables, and a real ext4 file system that is filled and emptied."""

import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from quorate.node.faults import disk

TABLE = "0 2105344 linear 98:17 2048\n2105344 8192 linear 8:3 4096\n"


@pytest.mark.parametrize(
    ("target", "words", "swapped"),
    [
        ("error", [], "0 2105344 error\n2105344 8192 error\n"),
        ("delay", ["100"], "0 2105344 delay 98:17 2048 100\n2105344 8192 delay 8:3 4096 100\n"),
        (
            "flakey",
            ["0", "1", "1", "drop_writes"],
            "0 2105344 flakey 98:17 2048 0 1 1 drop_writes\n2105344 8192 flakey 8:3 4096 0 1 1 drop_writes\n",
        ),
    ],
)
def test_every_segment_is_replaced(target: str, words: list[str], swapped: str) -> None:
    assert disk.swapped(TABLE, target, words) == swapped


def test_segments_that_are_not_linear_support_only_errors() -> None:
    thin = "0 2105344 thin 254:4 1\n"
    assert disk.swapped(thin, "error", []) == "0 2105344 error\n"
    with pytest.raises(disk.Failed, match="has the type thin"):
        disk.swapped(thin, "delay", ["100"])


def test_a_folder_without_a_mounted_file_system_is_not_filled(tmp_path: Path) -> None:
    for full in (disk.fill, disk.crowd):
        with pytest.raises(disk.Failed, match="isn't mounted on this node"):
            full(str(tmp_path))
    assert list(tmp_path.iterdir()) == []
    disk.empty(str(tmp_path))


@pytest.fixture
def mounted(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Path]:
    """An ext4 file system of 64 MiB with 256 inodes, or the number in the test's parameter."""
    if os.geteuid() != 0:
        pytest.skip("NOT RUN: needs root to mount a file system")
    image, folder = tmp_path / "image", tmp_path / "folder"
    folder.mkdir()
    with image.open("wb") as file:
        file.truncate(64 << 20)
    subprocess.run(["mkfs.ext4", "-q", "-N", str(getattr(request, "param", 256)), str(image)], check=True)
    mount = subprocess.run(["mount", "-o", "loop", str(image), str(folder)], capture_output=True, text=True)
    if mount.returncode:
        pytest.skip(f"NOT RUN: this host can't mount a file system: {mount.stderr.strip()}")
    yield folder
    subprocess.run(["umount", str(folder)], check=True)


def test_all_blocks_are_allocated_and_freed(mounted: Path) -> None:
    free = os.statvfs(mounted).f_bavail
    disk.fill(str(mounted))
    assert os.statvfs(mounted).f_bavail == 0
    disk.empty(str(mounted))
    assert os.statvfs(mounted).f_bavail == free


def test_all_inodes_are_used_and_freed(mounted: Path) -> None:
    free = os.statvfs(mounted).f_favail
    disk.crowd(str(mounted))
    assert os.statvfs(mounted).f_favail == 0
    with pytest.raises(OSError, match="No space left"):
        (mounted / "one-more").touch()
    disk.empty(str(mounted))
    assert os.statvfs(mounted).f_favail == free


@pytest.mark.parametrize("mounted", [65536], indirect=True)
def test_emptying_ends_a_program_that_still_fills(mounted: Path) -> None:
    """Stopping a drill ends its SSH session, but not the programs that it has started on the node."""
    free = os.statvfs(mounted).f_favail
    with subprocess.Popen([sys.executable, disk.__file__, "crowd", str(mounted)], stderr=subprocess.PIPE) as crowd:
        while os.statvfs(mounted).f_favail > free - 1000:
            assert crowd.poll() is None
        disk.empty(str(mounted))
        crowd.wait()
    assert os.statvfs(mounted).f_favail == free
