"""A second MariaDB on a node, with data from a backup. `exchange` moves data from there into the running MariaDB.

It listens on a Unix socket only, and has its data in a folder of its own.

The request is one line of JSON on stdin. The answer is one line of JSON on stdout. `do` is one of:

    clear     stop the temporary MariaDB and delete its data
    unpack    write the data of a backup, which follows the request, compressed and encrypted
    start     make the data consistent, and start the server
    check     check all tables, count their rows, and compare the numbers with `rows`
"""

from __future__ import annotations

import collections
import contextlib
import fcntl
import json
import os
import pwd
import resource
import shutil
import subprocess
import sys

from quorate.node.backups.sql import SYSTEM, ask, quoted, text
from quorate.node.shared.errors import Failed
from quorate.node.shared.mariadb import client, login
from quorate.node.shared.waiting import polls, until

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Callable, Mapping
    from typing import IO, Any

STDIN: Any = sys.stdin.buffer
PIECE = 1 << 18
OPEN_FILES = f"--open-files-limit={min(65535, resource.getrlimit(resource.RLIMIT_NOFILE)[1])}"
"""After a request above the hard limit, MariaDB's programs would keep the soft one."""
START_LIMIT = 600
SHOWN = 20


class Scratch:
    """The folder and the socket of the temporary MariaDB."""

    def __init__(self, request: dict[str, Any]) -> None:
        self.folder = request["folder"]
        self.data, self.socket, self.pid = (f"{self.folder}/{name}" for name in ("data", "socket", "pid"))
        self.errors = f"{self.folder}.errors"
        """Outside of the folder, where the database's user could replace it by a link."""
        self.changes = f"{self.folder}.changes"
        """A part of a binary log, while it is repeated."""
        self.owner = pwd.getpwnam(request["user"])

    def run_as(self) -> dict[str, Any]:
        """Options of `Popen` for programs that read the backup: they don't need root."""
        return run_as(self.owner)


def run_as(owner: pwd.struct_passwd) -> dict[str, Any]:
    """Options of `Popen` for programs that don't need root."""
    return {} if os.geteuid() else {"user": owner.pw_uid, "group": owner.pw_gid, "extra_groups": []}


def main(actions: Mapping[str, Callable[[Scratch, dict[str, Any]], dict[str, Any] | None]]) -> None:
    """Carries out the request, unless an interrupted one is still running."""
    request = json.loads(STDIN.readline())
    scratch = Scratch(request)
    try:
        os.makedirs(os.path.dirname(scratch.folder), exist_ok=True)
        with open(f"{scratch.folder}.lock", "w") as lock:
            hold(lock.fileno())
            answer = actions[request["do"]](scratch, request)
    except (Failed, OSError) as error:
        sys.exit(str(error))
    print(json.dumps(answer or {}))


def hold(lock: int, patience: float = 30) -> None:
    """Takes the lock. An interrupted run holds it until its last step has ended."""
    for _ in polls(patience, 0.2):
        with contextlib.suppress(BlockingIOError):
            return fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    raise Failed("another restore or verification, or an interrupted one, still runs here")


def clear(scratch: Scratch, _request: dict[str, Any]) -> dict[str, Any]:
    """Stops the server and deletes its folder."""
    try:
        with open(scratch.pid) as file:
            number = int(file.read())
        with open(f"/proc/{number}/cmdline") as file:
            is_ours = f"--socket={scratch.socket}" in file.read().split("\0")
    except (OSError, ValueError):
        is_ours = False
    if is_ours:
        os.kill(number, 9)  # its data is deleted
        if not until(lambda: has_ended(number), START_LIMIT, 0.05):
            raise Failed(f"the temporary MariaDB, process {number}, doesn't end")
    existed = os.path.exists(scratch.folder)
    shutil.rmtree(scratch.folder, ignore_errors=True)
    for path in (scratch.errors, scratch.changes):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
    return {"existed": existed}


def has_ended(number: int) -> bool:
    """Whether a process has ended, even if its parent hasn't noticed."""
    try:
        with open(f"/proc/{number}/stat") as file:
            return file.read().rpartition(")")[2].split()[0] == "Z"
    except OSError:
        return True


def unpack(scratch: Scratch, request: dict[str, Any]) -> None:
    """Writes the data files from the rest of stdin. `reserve` is the part of the file system that must stay free."""
    if missing := [program for program in ("mariadb-backup", "mbstream", "zstd", "age") if not shutil.which(program)]:
        raise Failed(f"not installed: {' '.join(missing)}")
    clear(scratch, request)
    os.makedirs(scratch.data, 0o700)
    for folder in (scratch.folder, scratch.data):
        os.chown(folder, scratch.owner.pw_uid, scratch.owner.pw_gid)
    disk = shutil.disk_usage(scratch.folder)
    need, reserve = request["used"], int(disk.total * request["reserve"])
    if disk.free < need + reserve:
        what = f"{scratch.folder} has {disk.free >> 20} MiB of free space, and the data needs {need >> 20} MiB"
        raise Failed(f"{what}. {reserve >> 20} MiB must stay free" if reserve else what)
    write = subprocess.Popen(
        ("mbstream", "--extract", f"--directory={scratch.data}"),
        stdin=subprocess.PIPE,
        stderr=subprocess.PIPE,
        **scratch.run_as(),
    )
    assert write.stdin and write.stderr
    opener = Opener(request["key"], write.stdin)
    write.stdin.close()
    try:
        while piece := STDIN.read1(PIECE):
            opener.write(piece)  # also after a failure: only the sender's checksum tells whether the backup is damaged
    finally:
        messages = opener.close()
        said = write.stderr.read().decode(errors="replace").strip()
    if write.wait():
        messages.insert(0, f"mbstream: {said or f'status {write.returncode}'}")
    if messages:
        raise Failed("\n".join(messages))


class Opener:
    """Decrypts and decompresses data into a file or pipe."""

    def __init__(self, key: str, output: IO[bytes]) -> None:
        reader, writer = os.pipe()
        os.write(writer, key.encode())
        os.close(writer)
        command, pipe = ("age", "--decrypt", "--identity", f"/dev/fd/{reader}"), subprocess.PIPE
        self._unseal = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, pass_fds=(reader,))
        os.close(reader)
        self._unzip = subprocess.Popen(("zstd", "-dcq"), stdin=self._unseal.stdout, stdout=output, stderr=pipe)
        assert self._unseal.stdout
        self._unseal.stdout.close()

    def write(self, piece: bytes) -> None:
        """Adds encrypted data. If a program has ended, `close` has the reason."""
        assert self._unseal.stdin
        with contextlib.suppress(BrokenPipeError):
            self._unseal.stdin.write(piece)

    def close(self) -> list[str]:
        """Waits until everything is written. Returns what went wrong."""
        assert self._unseal.stdin
        with contextlib.suppress(BrokenPipeError):
            self._unseal.stdin.close()
        messages = []
        for process, name in ((self._unzip, "zstd"), (self._unseal, "age")):
            assert process.stderr
            said = process.stderr.read().decode(errors="replace").strip()
            if process.wait():
                messages.append(f"{name}: {said or f'status {process.returncode}'}")
        return messages


def prepare(data: str, options: dict[str, Any]) -> None:
    """Makes copied data consistent: applies the log that was copied with it."""
    command = ["mariadb-backup", "--no-defaults", "--prepare", "--use-memory=128M", f"--target-dir={data}"]
    command.append(OPEN_FILES)
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, cwd=data, **options)
    if done.returncode:
        raise Failed("\n".join(done.stdout.decode(errors="replace").splitlines()[-10:]))


def start(scratch: Scratch, _request: dict[str, Any]) -> None:
    """Applies the log that was copied with the data, and starts the server."""
    options = scratch.run_as()
    prepare(scratch.data, options)
    command = ["nice", "-n", "5", "/usr/sbin/mariadbd", f"--defaults-file={scratch.data}/backup-my.cnf"]
    command += [f"--datadir={scratch.data}", f"--socket={scratch.socket}", f"--pid-file={scratch.pid}"]
    command += [f"--user={scratch.owner.pw_name}", "--skip-networking", "--skip-log-bin", "--skip-slave-start"]
    command += ["--event-scheduler=OFF", "--max-allowed-packet=1G", "--innodb-buffer-pool-size=64M"]
    command += ["--innodb-flush-log-at-trx-commit=0", f"--tmpdir={scratch.folder}", "--skip-name-resolve"]
    command.append(OPEN_FILES)
    with open(scratch.errors, "wb") as log_file:
        # A session of its own: it continues when this program has ended.
        server = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=log_file, stderr=log_file, start_new_session=True, cwd="/"
        )
    for _ in polls(START_LIMIT, 0.1):
        if not subprocess.run((*client(scratch.socket), "--execute=DO 1"), capture_output=True).returncode:
            return
        if server.poll() is not None:
            break
    server.kill()
    with open(scratch.errors, errors="replace") as file:
        raise Failed("the temporary MariaDB doesn't start:\n" + "".join(collections.deque(file, 10)))


def check(scratch: Scratch, request: dict[str, Any]) -> dict[str, Any]:
    """Checks all tables. Names those with errors, or with other numbers of rows than at the time of the backup."""
    command = ("mariadb-check", *login(scratch.socket), "--all-databases", "--check", "--silent")
    done = subprocess.run(command, capture_output=True, encoding="utf-8", errors="replace")
    if done.returncode:
        raise Failed(done.stderr.strip() or done.stdout.strip())
    bad = [line for line in done.stdout.splitlines() if not line.lower().startswith(("note", "status"))]
    found = rows_of(scratch.socket, databases(scratch.socket))
    for database, tables in (request["rows"] or {}).items():
        for table, expected in tables.items():
            rows = found.get(database, {}).get(table)
            if rows is None:
                bad.append(f"{database}.{table} is missing")
            elif rows != expected:
                bad.append(f"{database}.{table} has {rows} rows instead of {expected}")
    return {"bad": bad[:SHOWN], "rows": found}


def databases(socket: str) -> list[str]:
    """The names of all databases except the system's."""
    query = f"SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN ({SYSTEM}) ORDER BY 1"
    return [row[0] for row in ask(socket, query)]


def tables_of(socket: str, name: str) -> list[str]:
    """The tables of a database, without views: counting a broken one would fail."""
    query = f"SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = {text(name)}"
    return [row[0] for row in ask(socket, f"{query} AND TABLE_TYPE <> 'VIEW' ORDER BY 1")]


def rows_of(socket: str, names: list[str]) -> dict[str, dict[str, int]]:
    """By database and table: the number of rows."""
    found: dict[str, dict[str, int]] = {name: {} for name in names}
    pairs = [(name, table) for name in found for table in tables_of(socket, name)]
    answers = ask(socket, "".join(f"SELECT COUNT(*) FROM {quoted(*pair)};\n" for pair in pairs))
    for (name, table), (number,) in zip(pairs, answers, strict=True):
        found[name][table] = int(number)
    return found


if __name__ == "__main__":
    main({"clear": clear, "unpack": unpack, "start": start, "check": check})
