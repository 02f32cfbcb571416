"""A cache of folders that take long to build. A folder in it is always complete."""

import contextlib
import fcntl
import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

from quorate.errors import LabError


def root() -> Path:
    """`$XDG_CACHE_HOME/quorate`, or `~/.cache/quorate`."""
    base = os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache"
    return Path(base) / "quorate"


class NoRoom(LabError):
    """The cache's file system has too little free space for a build."""


def cached(kind: str, identity: str, mebibytes: int, build: Callable[[Path], None]) -> Path:
    """The folder `kind/identity`, built on first use.

    `build` fills a temporary folder, which is renamed once it is complete. So an interrupted build leaves no folder
    that looks complete. If two processes need the same folder, the second one waits for the first.

    Args:
        kind: groups folders of one type, such as `images`.
        identity: distinguishes folders of a kind.
        mebibytes: free space that the build needs.
        build: fills the folder that it is given.

    Raises:
        NoRoom: there is less free space.
    """
    folder = root() / kind
    folder.mkdir(parents=True, exist_ok=True)
    complete = folder / identity
    with locked(folder / f".{identity}.lock"):
        if not complete.exists():
            free = shutil.disk_usage(folder).free >> 20
            if free < mebibytes:
                raise NoRoom(
                    f"building the lab's {kind} needs {mebibytes} MiB, and only {free} MiB are free",
                    where=str(root()),
                    todo="free some space there, or set XDG_CACHE_HOME to a folder on a larger disk",
                )
            # A build that was killed has left its folder behind.
            for stale in folder.glob(f".{identity}.building-*"):
                shutil.rmtree(stale, ignore_errors=True)
            building = Path(tempfile.mkdtemp(prefix=f".{identity}.building-", dir=folder))
            building.chmod(0o755)  # mmdebstrap runs apt as another user
            try:
                build(building)
                building.rename(complete)
            except BaseException:
                shutil.rmtree(building, ignore_errors=True)
                raise
    return complete


@contextlib.contextmanager
def locked(path: Path) -> Iterator[None]:
    """Holds a lock file, after waiting for other processes."""
    with path.open("w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield
