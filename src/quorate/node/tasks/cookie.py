"""Replaces Erlang's cookie, in its file and in the running broker. Open connections between brokers stay.

The request is JSON on stdin: the new `cookie`, its `path`, a path for the `old` one, and the `broker`'s address and
port. The file changes first, so a broker that starts meanwhile has the new cookie. Only the old one opens the running
broker, so it stays at `old` until the end.
"""

import json
import os
import socket
import subprocess
import sys

from quorate.node.shared import files

SET = '{{ok, New}} = file:read_file("{}"), erlang:set_cookie(binary_to_atom(New)).\n'


def change(cookie: str, path: str, old: str, broker: str) -> None:
    """Can be repeated after an interruption. Raises OSError."""
    if not os.path.exists(old):
        with open(os.open(path, os.O_RDONLY | os.O_NOFOLLOW), "rb") as file:
            files.write(old, file.read(), 0o400)
    files.write(path, cookie.encode(), 0o400)
    if not any(_tell(broker, path, login) for login in (old, path)) and _listens(broker):
        raise OSError("the broker answers to neither cookie. Restart it: `systemctl restart rabbitmq-server`")
    os.unlink(old)


def _tell(broker: str, path: str, login: str) -> bool:
    """Whether the broker has read its file. `login` is the file with the cookie for this call."""
    command = ("erl_call", "-h", "quorate-cookie", "-timeout", "20", "-address", broker, "-e")
    environment = os.environ | {"HOME": os.path.dirname(login)}
    done = subprocess.run(command, input=SET.format(path).encode(), env=environment, capture_output=True)
    return done.stdout.strip() == b"{ok, true}"


def _listens(broker: str) -> bool:
    address, _, port = broker.partition(":")
    try:
        socket.create_connection((address, int(port)), 5).close()
    except ConnectionRefusedError:
        return False
    return True


if __name__ == "__main__":
    try:
        change(**json.load(sys.stdin))
    except OSError as error:
        sys.exit(str(error))
    print("{}")
