"""Gives a container a root file system of its own, which a test can fill or break."""

import contextlib
import os
import subprocess
from pathlib import Path

from quorate.lab import Lab

from .conftest import make_ready


def run(*words):
    return subprocess.check_output(words, text=True).strip()


class Disk:
    def __init__(self, folder):
        self.folder, self._ballast = folder, folder / "ballast"

    def fill(self):
        subprocess.run(["fallocate", "--length=8G", self._ballast], stderr=subprocess.DEVNULL, check=False)
        assert os.statvfs(self.folder).f_bavail < 256

    def empty(self):
        self._ballast.unlink(missing_ok=True)

    def make_read_only(self):
        """As after an error of the disk."""
        device = Path(run("findmnt", "--noheadings", "--output=SOURCE", self.folder)).name
        Path(f"/sys/fs/ext4/{device}/trigger_fs_error").write_text("by a test")


@contextlib.contextmanager
def own_disk(site, node):
    """The node restarts at the beginning and at the end."""
    machines, image, disk = Lab(site.state / "lab"), site.state / "root.ext4", site.state / "root"
    changes, work = (machines.folder / node / name for name in ("changes", "work"))
    run("mkfs.ext4", "-q", "-F", "-m0", "-eremount-ro", image, "4G")
    run("mount", "--mkdir", "--options=loop", image, disk)
    machines.machine(node).lose_power()
    run("mv", changes, work, disk)
    for each in (changes, work):
        each.symlink_to(disk / each.name)
    try:
        machines.machine(node).regain_power()
        machines.power_on(node)
        make_ready(site)
        yield Disk(disk)
    finally:
        machines.machine(node).lose_power()
        run("rm", changes, work)
        run("cp", "--archive", disk / changes.name, changes)
        run("umount", disk)
        image.unlink()
        machines.machine(node).regain_power()
        machines.power_on(node)
    make_ready(site)
