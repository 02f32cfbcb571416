"""Sends a copy of a running MariaDB to standard output, compressed and encrypted.

The data passes through zstd(1) and age(1) before it leaves the node. Encryption needs only a public key, so a node
can't read earlier copies. The last line on stderr is the answer, in JSON: without it, the copy is incomplete.

mariadb-backup copies an active server without stopping it, in the time that the node's processors are idle. Only at the
end it blocks commits, for the last pages of the log. All clients wait then. So its programs get their normal priority
for that moment, and this one takes everything into memory, however slow the receiver is. A receiver that accepts
nothing for a while ends the backup.

While commits are blocked, a second session opens a transaction. It sees exactly the data of the copy, and afterwards it
counts the rows of all tables. If that session is too late, the answer has no counts.

The request is one line of JSON on stdin: the server's `socket`, the public `key`, and `patience` in seconds.
`more_keys` may have public keys of others that are to decrypt the copy.
"""

from __future__ import annotations

import collections
import contextlib
import hashlib
import json
import os
import re
import resource
import select
import shutil
import subprocess
import sys
import threading
import time

from quorate.node.backups import releases
from quorate.node.backups.sql import SYSTEM, quoted
from quorate.node.shared.errors import Failed
from quorate.node.shared.mariadb import client, login

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterable, Sequence
    from typing import IO, Any

POLITE = ("nice", "-n", "19")
"""For compression of binary logs."""
PIECE = 1 << 18
MOST_WAITING = 64
"""Pieces in memory, unless commits are blocked."""
LOCKING, LOCKED = b"Starting BACKUP STAGE BLOCK_COMMIT", b"Acquired locks for BACKUP STAGE BLOCK_COMMIT"
UNLOCKING, UNLOCKED = b"BACKUP STAGE END", b"All tables unlocked"
"""Parts of mariadb-backup's messages, in this order."""
COMPLETE = b"completed OK!\n"
POSITION = re.compile(rb"filename '([^'\n]+)', position '(\d+)'")
"""Where the copy's last commit ends: a binary log, and a place in it. Missing if the server writes no such logs."""
PROGRAMS = ("mariadb-backup", "zstd", "age")
"""Each is in a Debian package of the same name."""
TABLES = (
    "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_TYPE = 'BASE TABLE' AND "
    f"ENGINE = 'InnoDB' AND TABLE_SCHEMA NOT IN ({SYSTEM})"
)
END = "end of answer"


class Sender:
    """Writes to stdout in its own thread, and measures what it has written."""

    def __init__(self, patience: float) -> None:
        self.patience = patience
        self.size, self.hash = 0, hashlib.sha256()
        self.is_elastic = False
        self._waiting: collections.deque[bytes] = collections.deque()
        self._changed = threading.Condition()
        self._progress = time.monotonic()
        self._broken = False
        self._thread = threading.Thread(target=self._write, daemon=True)
        self._thread.start()

    def send(self, piece: bytes) -> None:
        """Queues a piece. Waits while the queue is full, unless it is elastic."""
        self.size += len(piece)
        self.hash.update(piece)
        self._put(piece)

    def stretch(self, is_elastic: bool) -> None:
        """Sets whether the queue is elastic."""
        with self._changed:
            self.is_elastic = is_elastic
            self._changed.notify_all()

    def close(self) -> None:
        """Waits until everything is written."""
        self._put(b"")
        while self._thread.is_alive():
            self._thread.join(1)
            self._check()

    def _put(self, piece: bytes) -> None:
        with self._changed:
            while len(self._waiting) >= MOST_WAITING and not self.is_elastic:
                self._changed.wait(1)
                self._check()
            if not self._waiting:
                self._progress = time.monotonic()
            self._waiting.append(piece)
            self._changed.notify_all()

    def _check(self) -> None:
        if self._broken:
            raise Failed("the receiver has closed the connection")
        if self._waiting and time.monotonic() - self._progress > self.patience:
            raise Failed(f"the receiver has accepted no data for {self.patience:g} s")

    def _write(self) -> None:
        while True:
            with self._changed:
                while not self._waiting:
                    self._changed.wait()
                piece = self._waiting[0]
            if not piece:
                return
            try:
                view = memoryview(piece)
                while view:
                    view = view[os.write(1, view) :]
                    self._progress = time.monotonic()
            except OSError:
                self._broken = True
                return
            with self._changed:
                self._waiting.popleft()
                self._changed.notify_all()


class Counter:
    """A session that counts the rows of all tables as they are at one moment."""

    def __init__(self, socket: str) -> None:
        self._session = subprocess.Popen(
            (*client(socket), "--unbuffered", "--force"),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            encoding="utf-8",
        )
        self.ask("DO 1")  # connected

    def begin(self) -> None:
        """Fixes the moment."""
        self.ask("START TRANSACTION WITH CONSISTENT SNAPSHOT")

    def rows(self) -> dict[str, dict[str, int]]:
        """The number of rows, by database and table. Tables that were altered or deleted meanwhile are left out."""
        found: dict[str, dict[str, int]] = {}
        for schema, table in self.ask(TABLES):
            for (number,) in self.ask(f"SELECT COUNT(*) FROM {quoted(schema, table)}"):
                found.setdefault(schema, {})[table] = int(number)
        return found

    def ask(self, statement: str) -> list[list[str]]:
        """The rows of an answer. None for a statement that fails."""
        assert self._session.stdin and self._session.stdout
        self._session.stdin.write(f"{statement};\nSELECT '{END}';\n")
        self._session.stdin.flush()
        lines = []
        while (line := self._session.stdout.readline().rstrip("\n")) != END:
            if not line:
                raise Failed("the database has closed the connection")
            lines.append(line.split("\t"))
        return lines

    def close(self) -> None:
        """Ends the session."""
        self._session.kill()
        self._session.wait()


def main() -> None:
    """Reads the request, sends the copy and answers."""
    request = json.loads(sys.stdin.buffer.readline())
    try:
        if missing := [program for program in PROGRAMS if not shutil.which(program)]:
            raise Failed(f"not installed: {' '.join(missing)}")
        keys = (request["key"], *request.get("more_keys", ()))
        answer = copy(request["socket"], keys, Sender(request["patience"]))
    except (Failed, OSError) as error:
        print(error, file=sys.stderr, flush=True)
        os._exit(1)  # a thread may still wait for the receiver
    print(json.dumps(answer), file=sys.stderr, flush=True)


def copy(socket: str, keys: Sequence[str], sender: Sender) -> dict[str, Any]:
    """Copies the whole server."""
    counter = Counter(socket)
    ((folder, version, logs),) = counter.ask("SELECT @@datadir, @@version, COALESCE(@@log_bin_basename, '')")
    run_when_idle([os.getpid()], True)  # and with it the programs that it starts
    source = begin(socket, folder)
    pack = subprocess.Popen(("zstd", "--quiet", "-3"), stdin=source.stdout, stdout=subprocess.PIPE)
    seal = subprocess.Popen(("age", *(f"--recipient={key}" for key in keys)), stdin=pack.stdout, stdout=subprocess.PIPE)
    assert source.stdout and source.stderr and pack.stdout and seal.stdout
    source.stdout.close()
    pack.stdout.close()
    watch = Watch(source.stderr, sender, counter, (os.getpid(), source.pid, pack.pid, seal.pid))
    try:
        while piece := seal.stdout.read(PIECE):
            sender.send(piece)
        watch.join()
        if source.wait() or not watch.text.endswith(COMPLETE) or not watch.time:
            raise Failed(watch.reason() or "mariadb-backup ended without a message")
        for process, name in ((pack, "zstd"), (seal, "age")):
            if process.wait():
                raise Failed(f"{name} ended with status {process.returncode}")
        sender.close()
        recorded = {row[0]: row[1] for row in counter.ask(releases.SELECT)}
        rows = counter.rows() if watch.is_exact else None
    finally:
        for process in (source, pack, seal):
            process.kill()
        counter.close()
    position = (found[1].decode(), int(found[2])) if (found := POSITION.search(watch.text)) else None
    answer = {"time": watch.time, "version": version, "used": used(folder, logs), "rows": rows, "position": position}
    if recorded:  # versions of Quorate that only know 2025.1 accept no further key
        answer["releases"] = recorded
    return {**answer, "size": sender.size, "sha256": sender.hash.hexdigest()}


def begin(socket: str, folder: str) -> subprocess.Popen[bytes]:
    """Starts mariadb-backup, which sends a copy of the server with this socket and data folder to its output."""
    command = ["mariadb-backup", *login(socket), "--backup", "--stream=mbstream"]
    command += [f"--datadir={folder}", "--target-dir=/tmp"]
    # It opens every table. After a request above the hard limit it would keep the soft one.
    command.append(f"--open-files-limit={min(65535, resource.getrlimit(resource.RLIMIT_NOFILE)[1])}")
    command.append("--log-copy-interval=10")  # ms; commits wait for the last copy of the log, by default for a second
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def run_when_idle(processes: Iterable[int], is_polite: bool) -> None:
    """Makes processes yield to all others, or gives them their normal priority back (sched(7), SCHED_IDLE)."""
    for process in processes:
        with contextlib.suppress(OSError):  # it has ended, or this user may not
            for thread in os.listdir(f"/proc/{process}/task"):
                os.sched_setscheduler(int(thread), os.SCHED_IDLE if is_polite else os.SCHED_OTHER, os.sched_param(0))


def used(folder: str, logs: str) -> int:
    """The bytes of all files in a folder, without binary logs."""
    paths = (os.path.join(path, name) for path, _, names in os.walk(folder) for name in names)
    return sum(os.path.getsize(path) for path in paths if not logs or not path.startswith(f"{logs}."))


class Watch(threading.Thread):
    """Follows the messages of mariadb-backup."""

    def __init__(self, messages: IO[bytes], sender: Sender, counter: Counter, processes: Sequence[int]) -> None:
        super().__init__(daemon=True)
        self.messages, self.sender, self.counter, self.processes = messages, sender, counter, processes
        self.text = b""
        self.time = 0.0
        """When the copy was made. It has all earlier commits."""
        self.is_exact = False
        """The counter sees the data of the copy."""
        self.start()

    def run(self) -> None:
        """Reads until the end."""
        while self._read():
            is_urgent = LOCKING in self.text and UNLOCKED not in self.text
            if is_urgent != self.sender.is_elastic:
                run_when_idle(self.processes, not is_urgent)
                self.sender.stretch(is_urgent)
            if LOCKED in self.text and not self.time:
                self.time = time.time()
                # Without a counter the backup goes on: commits mustn't wait for an unread message.
                with contextlib.suppress(Failed, OSError):
                    self.counter.begin()
                    while select.select([self.messages], [], [], 0)[0] and self._read():
                        pass
                    self.is_exact = UNLOCKING not in self.text

    def reason(self) -> str:
        """The last messages, without the list of copied files."""
        lines = self.text.decode(errors="replace").splitlines()
        return "\n".join([line for line in lines if "Streaming" not in line and "...done" not in line][-10:])

    def _read(self) -> bytes:
        piece = os.read(self.messages.fileno(), PIECE)
        self.text += piece
        return piece


if __name__ == "__main__":
    main()
