"""Locks for commands that must not run twice at once: in the state folder, and on the cluster."""

import asyncio
import contextlib
import fcntl
import hashlib
import os
import signal
import socket
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from datetime import UTC, datetime
from pathlib import Path

from quorate import terminal
from quorate.errors import Refused
from quorate.hosts import lease
from quorate.site import Site, trail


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


def locked_locally(site: Site) -> contextlib.AbstractContextManager[None]:
    """Locks the cluster against changes by other commands with this state folder. Raises Refused."""
    return locked(site, "apply.lock", "`quorate apply` or other change of the cluster")


@contextlib.contextmanager
def only_one(site: Site) -> Iterator[None]:
    """Locks the cluster against changes by other commands, also from other machines. Raises Refused.

    A thread renews the lock, because a command may wait for an operator's answer. The audit trail records the command.
    """
    granted: Future[None] = Future()
    ended: Future[None] = Future()
    command = trail.Command(site)

    async def hold() -> None:
        try:
            async with site.hosts() as hosts, lease.held(hosts, tuple(site.cluster.nodes), _holder(site), _interrupt):
                await command.begin(hosts)
                granted.set_result(None)
                await asyncio.wrap_future(ended)
        except Exception as error:
            granted.set_exception(error)

    with locked_locally(site):
        site.enter()  # a thread inherits the network namespace
        thread = threading.Thread(target=asyncio.run, args=(hold(),), daemon=True)
        thread.start()
        try:
            granted.result()
            yield
        finally:
            ended.set_result(None)
            thread.join(lease.RELEASE_TIMEOUT + 1)


def _holder(site: Site) -> lease.Holder:
    """The key identifies the lock file in the state folder. Its lock proves that an earlier holder has ended."""
    machine, boot, file = (
        socket.gethostname(),
        Path("/proc/sys/kernel/random/boot_id"),
        (site.folder / "apply.lock").stat(),
    )
    key = repr((machine, boot.exists() and boot.read_text(), file.st_dev, file.st_ino))
    command = f"`quorate {''.join(sys.argv[1:2])}` of {trail.operator()}"
    since = f"{datetime.now(UTC):%Y-%m-%d %H:%M:%S} UTC"
    return lease.Holder(hashlib.sha256(key.encode()).hexdigest(), f"{command} (process {os.getpid()}, since {since})")


def _interrupt(holder: str) -> None:
    terminal.note(f"Error: the lock of this command has expired. The cluster is now locked by {holder}.")
    signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGTERM)
