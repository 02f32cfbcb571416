"""Locks in the state folder, for commands that must not run twice at once."""

import contextlib
import fcntl
import os
from collections.abc import Iterator

from quorate.errors import Refused
from quorate.site import Site


@contextlib.contextmanager
def locked(site: Site, name: str, commands: str) -> Iterator[None]:
    """Holds the lock file `name`, which these commands use. The lock ends with the process. Raises Refused."""
    site.folder.mkdir(mode=0o700, exist_ok=True)
    with (site.folder / name).open("a+") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            lock.seek(0)
            raise Refused(
                f"another {commands} is running (process {lock.read().strip() or 'unknown'})",
                where=str(site.path),
                todo="Wait until it ends, or stop it. Then run this command again.",
            ) from None
        lock.truncate(0)
        lock.write(str(os.getpid()))
        lock.flush()
        yield
