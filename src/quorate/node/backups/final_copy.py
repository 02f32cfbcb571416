"""Copies the running database into the folder of a new server, with all commits until its clients were cut off.

mariadb-backup copies an active server. At the end it blocks commits for a moment, and clients continue afterwards. The
copy lacks what they write then, which would be lost if the database moves. So this program pauses before the end, and
writes the line `READY`. The caller cuts all clients off, and answers with a line. Only then the copy is completed.

The pause needs no lock in the server, so clients aren't slowed down. mariadb-backup writes its data into a pipe, and
waits while the pipe is full. What follows its message `PAUSE` is larger than that: the server's own tables.

The request is one line of JSON on stdin: the new `folder`, its `user`, the path of a `lock`, and `do`:

    copy    as above, from the server with this `socket`, into a subfolder. The server first executes `statements`. The
            copy is complete with the file `POSITION`, with which it is the beginning of a new Galera cluster
    clear   ends an interrupted run, and deletes its copy
    adopt   moves the copy from there into the folder itself, `POSITION` last. An interrupted move can be continued

The last line on stderr is the answer, without content.
"""

from __future__ import annotations

import contextlib
import json
import os
import pwd
import select
import shutil
import signal
import subprocess
import sys
import uuid

from quorate.node.backups import backup, scratch, sql
from quorate.node.shared import files
from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Callable
    from typing import IO, Any


READY, COPIED = "ready", "copied"
"""Lines on stdout: the program waits for the caller; the old server isn't needed any more. Before them come numbers of
bytes."""
PAUSE = b"Starting BACKUP STAGE FLUSH"
"""A message of mariadb-backup: the tables of InnoDB are copied, and their log is being copied."""
CUT_OFF_TIMEOUT = 300
"""Seconds in which the caller must cut the clients off."""
SUBFOLDER, POSITION = ".copy", "grastate.dat"
BEGINNING = """\
# GALERA saved state
version: 2.1
uuid:    {}
seqno:   1
safe_to_bootstrap: 1
"""
FLUSHED = 1 << 28
"""Bytes after which the new files are written to disk. Clients would have to wait for them at the end."""
ABOUT_THE_COPY = ("xtrabackup_", "mariadb_backup_", "backup-my.cnf")
"""Files that mariadb-backup adds."""
NOT_REPLICATED = f"""
SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES
WHERE TABLE_TYPE = 'BASE TABLE' AND ENGINE <> 'InnoDB' AND TABLE_SCHEMA NOT IN ({sql.SYSTEM})
"""  # noqa: S608  constants only


def main() -> None:
    """Carries out the request."""
    request = json.loads(scratch.STDIN.readline())
    try:
        owner = pwd.getpwnam(request["user"])
        with open(request["lock"], "a+") as lock:
            take(lock.fileno())
            if request["do"] == "clear":
                clear(request["folder"])
            elif request["do"] == "adopt":
                adopt(request["folder"])
            else:
                copy(request, owner)
    except (Failed, OSError) as error:
        sys.exit(str(error))
    print("{}", file=sys.stderr)


def take(lock: int) -> None:
    """Takes the lock. Ends the process of an interrupted run that still has it."""
    try:
        scratch.hold(lock, patience=0)
    except Failed:
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(os.pread(lock, 20, 0)), signal.SIGTERM)
        scratch.hold(lock)
    os.ftruncate(lock, 0)
    os.write(lock, str(os.getpid()).encode())


def copy(request: dict[str, Any], owner: pwd.struct_passwd) -> None:
    """Copies the server into the subfolder."""
    socket, folder, target = request["socket"], request["folder"], f"{request['folder']}/{SUBFOLDER}"
    if tables := sql.ask(socket, NOT_REPLICATED):
        names = ", ".join(name for (name,) in tables)
        raise Failed(f"Galera replicates only tables of InnoDB, but these have another engine: {names}")
    ((data,),) = sql.ask(socket, f"{request['statements']}SELECT @@datadir")
    clear(folder)
    for path in (folder, target):
        os.makedirs(path, 0o700, exist_ok=True)
        os.chown(path, owner.pw_uid, owner.pw_gid)
    if others := sorted(set(os.listdir(folder)) - {SUBFOLDER, "lost+found"}):
        raise Failed(f"{folder} has other data, and must be empty: {', '.join(others[: scratch.SHOWN])}")
    try:
        receive(socket, data, target, scratch.run_as(owner))
        print(COPIED, flush=True)
        scratch.prepare(target, scratch.run_as(owner))
        for name in os.listdir(target):
            if name.startswith(ABOUT_THE_COPY):
                os.unlink(f"{target}/{name}")
        flush(target)
        files.write(f"{target}/{POSITION}", BEGINNING.format(uuid.uuid4()).encode(), 0o600)
    except BaseException:
        clear(folder)
        raise


def receive(socket: str, data: str, target: str, options: dict[str, Any]) -> None:
    """Copies the server's files, with the pause before the end."""
    backup.run_when_idle([os.getpid()], True)  # and with it the programs that it starts
    source = backup.begin(socket, data)
    extract = ("mbstream", "--extract", f"--directory={target}")
    writer = subprocess.Popen(extract, stdin=subprocess.PIPE, stderr=subprocess.PIPE, **options)
    assert writer.stdin and writer.stderr

    def pause() -> None:
        flush(target)
        print(READY, flush=True)
        if not select.select([0], [], [], CUT_OFF_TIMEOUT)[0] or not os.read(0, 1):
            raise Failed("the copy was interrupted")
        backup.run_when_idle([os.getpid(), source.pid, writer.pid], False)

    try:
        with contextlib.suppress(BrokenPipeError), writer.stdin:
            text = relay(source, writer.stdin, target, pause)
        if writer.wait():
            raise Failed(f"mbstream: {writer.stderr.read().decode(errors='replace').strip()}")
        if source.wait() or not text.endswith(backup.COMPLETE):
            raise Failed(end_of(text))
    finally:
        source.kill()
        writer.kill()


def relay(source: subprocess.Popen[bytes], writer: IO[bytes], target: str, pause: Callable[[], None]) -> bytes:
    """Passes the data on until its end, and calls `pause` once. Returns the messages."""
    assert source.stdout and source.stderr
    data, messages = source.stdout.fileno(), source.stderr.fileno()
    text, is_paused, size, flushed, waiting = b"", False, 0, 0, {data, messages}
    while waiting:
        ready = select.select([*waiting, *([] if is_paused else [0])], [], [])[0]
        if messages in ready:  # first: after `PAUSE`, no more data may be read
            text += (piece := os.read(messages, backup.PIECE))
            if not piece:
                waiting.remove(messages)
            if PAUSE in text and not is_paused:
                is_paused = True
                pause()
                while select.select([messages], [], [], 0)[0] and (piece := os.read(messages, backup.PIECE)):
                    text += piece
                if backup.UNLOCKING in text:
                    raise Failed("the copy was complete before the clients were cut off")
        elif 0 in ready:
            raise Failed("the copy was interrupted")
        else:
            writer.write(piece := os.read(data, backup.PIECE))
            if not piece:
                waiting.remove(data)
            size += len(piece)
            if size // FLUSHED > flushed and not is_paused:
                flush(target)
                flushed = size // FLUSHED
                print(size, flush=True)
    if not is_paused:
        raise Failed(end_of(text))
    return text


def end_of(messages: bytes) -> str:
    """The last lines."""
    return "\n".join(messages.decode(errors="replace").splitlines()[-10:])


def flush(folder: str) -> None:
    """Writes everything on the file system of a folder to disk."""
    subprocess.run(["sync", "--file-system", folder], check=True)


def clear(folder: str) -> None:
    """Deletes a copy that wasn't adopted."""
    with contextlib.suppress(FileNotFoundError):
        shutil.rmtree(f"{folder}/{SUBFOLDER}")


def adopt(folder: str) -> None:
    """Moves the copy into the folder."""
    copied = f"{folder}/{SUBFOLDER}"
    for name in sorted(os.listdir(copied), key=lambda name: name == POSITION):
        if name == POSITION:
            flush(folder)
        os.replace(f"{copied}/{name}", f"{folder}/{name}")
    os.rmdir(copied)
    flush(folder)


if __name__ == "__main__":
    main()
