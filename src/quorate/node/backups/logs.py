"""Reads the binary logs of the running MariaDB. The request is one line of JSON on stdin. `do` is one of:

    list   the logs, oldest first: name, time of creation, and the end of the last commit; and the installations
    read   send a part of a log to standard output, compressed and encrypted
    mark   the same place in the logs of all servers of a Galera cluster: the end of the last one of some logs
    find   the place with such a mark
    enrol  store the ID of this installation, and those that were `restored` into it (`installations`)

Each part starts with the beginning of its log, which describes the format. So it is a valid log of its own.

The answer to `read` is the last line on stderr: without it, the part is incomplete. Other answers are on stdout.
"""

from __future__ import annotations

import functools
import json
import os
import shutil
import subprocess
import sys
import threading
import time

from quorate.node.backups import backup, binary_log, installations, marks
from quorate.node.backups.sql import ask
from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterable
    from typing import IO, Any


STATE = "SET wsrep_sync_wait = 1; SELECT @@log_bin, COALESCE(@@log_bin_basename, ''), @@wsrep_on; "
"""A server of a Galera cluster answers when it has executed all earlier commits of the others."""
LOGS = "SHOW MASTER STATUS; SHOW BINARY LOGS"


def main() -> None:
    """Carries out the request."""
    request = json.loads(sys.stdin.buffer.readline())
    try:
        if request["do"] == "read":
            print(json.dumps(read(request)), file=sys.stderr, flush=True)
        elif request["do"] == "list":
            print(json.dumps({**list_(request["socket"]), "installations": installations_of(request["socket"])}))
        elif request["do"] == "enrol":
            print(json.dumps(enrol(request["socket"], request["restored"])))
        elif request["do"] == "mark":
            print(json.dumps(marks.mark(request["folder"], request["logs"])))
        else:
            print(json.dumps(marks.find(request["folder"], request["logs"], request["mark"])))
    except (Failed, OSError) as error:
        print(error, file=sys.stderr, flush=True)
        os._exit(1)  # a thread may still wait for the receiver


def list_(socket: str) -> dict[str, Any]:
    """The logs. The last one ends with the last commit that is on disk. All commits until `time` are in the logs."""
    now = time.time()
    ((is_on, base, is_galera),) = ask(socket, STATE)
    if is_on != "1":
        return {"time": now, "folder": "", "logs": [], "has_marks": False}
    (last, end, *_), *rows = ask(socket, LOGS)
    logs, folder = [], os.path.dirname(base)
    for name, size, *_ in rows:
        try:
            logs.append({"log": name, "created": created(folder, name), "end": int(end if name == last else size)})
        except FileNotFoundError:
            logs.clear()  # the server has just deleted it, and all before
        if name == last:
            break
    return {"time": now, "folder": folder, "logs": logs, "has_marks": is_galera == "1"}


def installations_of(socket: str) -> list[int]:
    """The running installation, then those that were restored into it."""
    return installations.read(functools.partial(ask, socket))


def enrol(socket: str, restored: Iterable[int] = ()) -> list[int]:
    """The same, and stores them."""
    installations.store(functools.partial(ask, socket), restored)
    return installations_of(socket)


def created(folder: str, name: str) -> int:
    """When a log was begun."""
    with open(os.path.join(folder, name), "rb") as file:
        return binary_log.created(binary_log.head(file))


def read(request: dict[str, Any]) -> dict[str, Any]:
    """Sends the bytes from `start` to `end` of a log."""
    if missing := [program for program in ("zstd", "age") if not shutil.which(program)]:
        raise Failed(f"not installed: {' '.join(missing)}")
    sender = backup.Sender(request["patience"])
    with open(os.path.join(request["folder"], request["log"]), "rb") as file:
        head = binary_log.head(file)
        if binary_log.created(head) != request["created"]:
            raise Failed(f"{request['log']} was replaced by another log")
        start = max(request["start"], len(head))
        file.seek(start)
        pipe = subprocess.PIPE
        pack = subprocess.Popen((*backup.POLITE, "zstd", "-3cq"), stdin=pipe, stdout=pipe)
        seal = subprocess.Popen((*backup.POLITE, "age", "--recipient", request["key"]), stdin=pack.stdout, stdout=pipe)
        assert pack.stdin and pack.stdout and seal.stdout
        pack.stdout.close()
        feeder = Feeder(pack.stdin, head, file, request["end"] - start)
        while piece := seal.stdout.read(backup.PIECE):
            sender.send(piece)
        feeder.join()
    for process, name in ((pack, "zstd"), (seal, "age")):
        if process.wait():
            raise Failed(f"{name} ended with status {process.returncode}")
    if feeder.left:
        raise Failed(f"{request['log']} is shorter than expected")
    sender.close()
    return {"size": sender.size, "sha256": sender.hash.hexdigest()}


class Feeder(threading.Thread):
    """Writes the beginning of a log and one of its parts into a pipe."""

    def __init__(self, pipe: IO[bytes], head: bytes, file: IO[bytes], length: int) -> None:
        super().__init__(daemon=True)
        self.pipe, self.head, self.file = pipe, head, file
        self.left = length
        """Bytes that haven't been written."""
        self.start()

    def run(self) -> None:
        """Writes until the end, or until the reader has ended. Then its exit status tells why."""
        try:
            with self.pipe:
                self.pipe.write(self.head)
                while piece := self.file.read(min(self.left, backup.PIECE)):
                    self.pipe.write(piece)
                    self.left -= len(piece)
        except OSError:
            pass


if __name__ == "__main__":
    main()
