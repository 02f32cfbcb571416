"""Repeats changes from binary logs in the temporary MariaDB of `scratch`, until a moment.

The request is followed by parts of logs, compressed and encrypted: for each its name in a line, then pieces, each after
its length in a line, and a length of 0. An empty name ends the list. The answer is one line of JSON on stdout.

A part is used only once it has arrived as a whole. It is in a file then, because a part after a power cut may end with
half a transaction, and only its end shows that.
"""

from __future__ import annotations

import contextlib
import mmap
import os
import subprocess

from quorate.node.backups import binary_log, scratch
from quorate.node.shared.errors import Failed
from quorate.node.shared.mariadb import login

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterator
    from typing import Any


def main(second: scratch.Scratch, request: dict[str, Any]) -> dict[str, Any]:
    """Carries out the request."""
    try:
        return {"reached": replay(second, request["key"], request["until"])}
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(second.changes)


def replay(second: scratch.Scratch, key: str, until: float) -> bool:
    """Repeats all transactions that began before a moment. Whether there are later ones."""
    broken = last = ""
    with Client(second.socket) as client:
        for name in names():
            receive(second.changes, key)
            with open(second.changes, "r+b") as file:
                head = binary_log.head(file)
                if broken and (name == last or not binary_log.begins_at_startup(head)):
                    raise Failed(broken)
                with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
                    end, is_reached = binary_log.complete(content, head, until)
                    broken = "" if end == len(content) else f"{name} is damaged"
                file.truncate(end)
            client.run(second.changes, name)
            last = name
            if is_reached:
                return True
    return False


def names() -> Iterator[str]:
    """The names of the parts, each before its content."""
    while name := line():
        yield name


def line() -> str:
    """The next line of the input."""
    found = scratch.STDIN.readline()
    if not found.endswith(b"\n"):
        raise Failed("the changes are incomplete: the sender has closed the connection")
    return str(found[:-1].decode())


def receive(path: str, key: str) -> None:
    """Writes the next part into a file, decrypted."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with open(descriptor, "wb") as file:
        opener = scratch.Opener(key, file)
        while length := int(line()):
            opener.write(scratch.STDIN.read(length))
        if messages := opener.close():
            raise Failed("\n".join(messages))


class Client:
    """A session that repeats logs, one after another."""

    def __init__(self, socket: str) -> None:
        command = ("mariadb", *login(socket), "--binary-mode", "--max-allowed-packet=1G")
        self._session = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE
        )

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: object, *_: Any) -> None:
        if kind:
            self._session.kill()
        elif reason := self._end():
            raise Failed(f"the changes don't fit the backup: {reason}")

    def run(self, path: str, name: str) -> None:
        """Sends the statements of a log."""
        # The order of the log counts. A server doesn't require its GTIDs to rise, but this program would.
        command = ("mariadb-binlog", "--no-defaults", "--skip-gtid-strict-mode", path)
        done = subprocess.run(command, stdout=self._session.stdin, stderr=subprocess.PIPE)
        if done.returncode:
            reason = self._end() or done.stderr.decode(errors="replace").strip()
            raise Failed(f"{name} doesn't fit the backup: {reason}")

    def _end(self) -> str:
        """Waits for the last statement. Returns why the session has failed, without the statement, which is binary."""
        _, errors = self._session.communicate()
        text = errors.decode(errors="replace").strip()
        reasons = [line for line in text.splitlines() if line.startswith("ERROR")]
        return " ".join(reasons) or text if self._session.returncode else ""


if __name__ == "__main__":
    scratch.main({"replay": main})
