"""Breaks and repairs a node's volume, and fills and empties a file system, for drills.

    swap DEVICE TARGET WORDS...   replaces the device-mapper target of a logical volume
    hang DEVICE                   suspends all requests to the volume, without errors
    restore DEVICE VOLUME         restores the volume, and attaches it to DRBD again if DRBD has detached it
    fill FOLDER                   allocates all free space of the file system that is mounted there
    crowd FOLDER                  uses all its free inodes
    empty FOLDER                  frees what `fill` or `crowd` has used

TARGET is `error`, `delay` or `flakey` (dmsetup(8)). WORDS are the arguments of the last two after device and offset
(Documentation/admin-guide/device-mapper in the kernel's source). The original table is saved in a file that only root
can read. A reboot removes the file, and LVM creates the original volume again.
"""

import contextlib
import errno
import fcntl
import glob
import os
import shutil
import subprocess
import sys
import time

from quorate.node.shared.errors import Failed
from quorate.node.shared.waiting import until

TYPE_CHECKING = False  # as in `typing`, without its import
if TYPE_CHECKING:
    from collections.abc import Iterator

RUN = "/run"
FILLER = ".quorate-drill"
"""The folder with the files that fill a file system."""
CROWD_SECONDS = 45.0
"""The longest time for `crowd`."""
DETACH_SECONDS = 5.0
"""The longest time in which DRBD detaches a failed disk."""


def swapped(table: str, target: str, words: "list[str]") -> str:
    """A device-mapper table with the target of every segment replaced.

    Except for `error`, a target needs a device, which only linear segments have; LVM makes such segments by default.
    """
    lines = []
    for line in table.splitlines():
        start, length, kind, *rest = line.split()
        if target == "error":
            lines.append(f"{start} {length} error")
        elif kind == "linear":
            lines.append(" ".join([start, length, target, *rest, *words]))
        else:
            raise Failed(f"a segment of the volume has the type {kind}; only linear segments are supported")
    return "".join(f"{line}\n" for line in lines)


def swap(device: str, target: str, words: "list[str]") -> None:
    """Replaces the target. The saved table is the original one, also after several calls."""
    name = _name(device)
    with _lock(name):
        _load(name, swapped(_original(name), target, words))


def hang(device: str) -> None:
    """Suspends all requests until `restore`."""
    name = _name(device)
    with _lock(name):
        _original(name)
        _run("dmsetup", "suspend", "--noflush", "--nolockfs", name)


def restore(device: str, volume: str) -> None:
    """Restores the volume, if it was changed, and attaches it to DRBD."""
    name = _name(device)
    with _lock(name):
        if os.path.exists(_path(name)):
            _load(name, _original(name))
            os.remove(_path(name))
        until(lambda: _disk(volume) != "Failed", DETACH_SECONDS, 0.1)
        if _disk(volume) == "Diskless":
            _run("drbdadm", "attach", volume)


def fill(folder: str) -> None:
    """Allocates all free space without writing data (fallocate(2)). The blocks reserved for root stay free."""
    filler = _filler(folder)
    for number in range(1000):
        about = os.statvfs(filler)
        free = about.f_bavail * about.f_frsize
        if not free:
            return
        size = free
        file = os.open(f"{filler}/{number}", os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        while size >= about.f_frsize:
            try:
                os.posix_fallocate(file, 0, size)
                break
            except OSError as error:  # the file's metadata needs space, too, and the size of a file is limited
                if error.errno not in (errno.ENOSPC, errno.EFBIG):
                    raise
                size //= 2
        os.close(file)
        if size < about.f_frsize:
            return


def crowd(folder: str) -> None:
    """Uses all free inodes for empty files."""
    filler, number = _filler(folder), 0
    deadline = time.monotonic() + CROWD_SECONDS
    try:
        while number % 256 or time.monotonic() < deadline:
            os.mknod(f"{filler}/{number}", 0o600)
            number += 1
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
    else:
        raise Failed(f"{folder} still has {os.statvfs(filler).f_favail} free inodes after {CROWD_SECONDS:g} s")


def empty(folder: str) -> None:
    """Removes all files of `fill` and `crowd`. If one of these still runs, it ends, because its folder is renamed."""
    with contextlib.suppress(FileNotFoundError):
        os.rename(f"{folder}/{FILLER}", f"{folder}/{FILLER}-{os.getpid()}")
    for old in glob.glob(f"{folder}/{FILLER}-*"):
        shutil.rmtree(old, ignore_errors=True)


def _filler(folder: str) -> str:
    """Creates the folder for the files that fill a file system."""
    if not os.path.ismount(folder):
        raise Failed(f"{folder} isn't mounted on this node")
    os.makedirs(f"{folder}/{FILLER}", mode=0o700)
    return f"{folder}/{FILLER}"


def _name(device: str) -> str:
    """The device mapper's name of a device."""
    number = os.stat(device).st_rdev
    with open(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}/dm/name") as file:
        return file.read().strip()


@contextlib.contextmanager
def _lock(name: str) -> "Iterator[None]":
    """Prevents the drill and the node's own timer from changing a volume at the same time."""
    with open(f"{RUN}/quorate-drill-{name}.lock", "w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def _path(name: str) -> str:
    return f"{RUN}/quorate-drill-{name}.table"


def _original(name: str) -> str:
    """The volume's original table, saved at the first call."""
    path = _path(name)
    if not os.path.exists(path):
        table = _run("dmsetup", "table", name)
        with open(os.open(f"{path}.new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
            file.write(table)
        os.rename(f"{path}.new", path)
    with open(path) as file:
        return file.read()


def _load(name: str, table: str) -> None:
    """Replaces a volume's table, without waiting for running requests, which a broken disk might never complete."""
    _run("dmsetup", "load", name, text=table)
    _run("dmsetup", "suspend", "--noflush", "--nolockfs", name)
    _run("dmsetup", "resume", name)


def _run(*words: str, text: str = "") -> str:
    done = subprocess.run(words, input=text, capture_output=True, text=True)
    if done.returncode:
        raise Failed(f"{words[0]} {words[1]}: {done.stderr.strip()}")
    return done.stdout


def _disk(volume: str) -> str:
    """DRBD's state of the local disk; empty if the volume isn't configured."""
    done = subprocess.run(["drbdadm", "dstate", volume], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    return done.stdout.partition("/")[0].strip()


def main() -> None:
    """Runs the command in the arguments."""
    match sys.argv[1:]:
        case ["swap", device, target, *words]:
            swap(device, target, words)
        case ["hang", device]:
            hang(device)
        case ["restore", device, volume]:
            restore(device, volume)
        case ["fill", folder]:
            fill(folder)
        case ["crowd", folder]:
            crowd(folder)
        case ["empty", folder]:
            empty(folder)


if __name__ == "__main__":
    try:
        main()
    except Failed as failed:
        sys.exit(str(failed))
