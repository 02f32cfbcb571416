"""Replaces a service by one that accepts connections and never answers, or always returns an error; for drills.

    silent UNIT...     never answers
    errors UNIT...     answers each request with status 500

The program takes over the listening sockets of the units' processes (pidfd_getfd(2)), then kills these processes. No
socket is closed in between, so clients notice nothing. The service can't be started again until this program ends,
because its addresses are in use. Where an API server has TLS, errors are sent with its certificate.

It runs as a service of type `notify`, which is started once the sockets are taken over. It fails if the units have no
listening socket. A drill passes its text to `python3 -I -S -c` under systemd-run(1), with a time limit.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import pathlib
import re
import selectors
import socket
import ssl
import subprocess
import sys

PIDFD_GETFD = 438
"""The system call's number on all architectures (pidfd_getfd(2)). C libraries have no function for it."""
CGROUPS = pathlib.Path("/sys/fs/cgroup")
MOST = 512
"""Connections at the same time. For a further one the oldest is closed."""
HANDSHAKE_TIMEOUT = 2.0
"""Seconds for the beginning of a TLS connection."""
API_SERVERS = pathlib.Path("/etc/quorate/uwsgi")
"""The folder with their configurations."""
ERROR = b"HTTP/1.1 500 Internal Server Error\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"


def main() -> None:
    """Takes over the sockets, and answers until the process is killed."""
    how, *units = sys.argv[1:]
    taken = {inode: one for unit in units for pid in processes(unit) for inode, one in listening(pid).items()}
    if not taken:
        sys.exit(f"no listening socket in {' '.join(units)}")
    subprocess.run(["systemctl", "kill", "--kill-whom=all", "--signal=SIGKILL", "--", *units], check=True)
    notify("READY=1")
    receive(list(taken.values()), ERROR if how == "errors" else b"", certificates(API_SERVERS))


def certificates(folder: pathlib.Path) -> dict[tuple[str, int], str]:
    """By address and port: the certificate of each API server with TLS."""
    texts = [path.read_text() for path in folder.glob("*.ini")]
    found = [each for text in texts for each in re.findall(r"^https-socket = (.+):(\d+),(.+),", text, re.MULTILINE)]
    return {(address, int(port)): certificate for address, port, certificate in found}


def processes(unit: str) -> list[int]:
    """All processes of a unit, including those in child cgroups."""
    show = ["systemctl", "show", "--property=ControlGroup", "--value", "--", unit]
    group = subprocess.run(show, check=True, capture_output=True, text=True).stdout.strip()
    if not group:
        return []
    found = CGROUPS.joinpath(group.lstrip("/")).rglob("cgroup.procs")
    return [int(pid) for file in found for pid in file.read_text().split()]


def listening(pid: int) -> dict[int, socket.socket]:
    """By inode: duplicates of the sockets on which a process listens."""
    found: dict[int, socket.socket] = {}
    try:
        process = os.pidfd_open(pid)
        entries = list(pathlib.Path(f"/proc/{pid}/fd").iterdir())
    except (ProcessLookupError, FileNotFoundError):  # the process has ended
        return found
    for entry in entries:
        with contextlib.suppress(OSError):  # the descriptor has been closed
            if not str(entry.readlink()).startswith("socket:"):
                continue
            ours = socket.socket(fileno=take(process, int(entry.name)))
            if ours.type == socket.SOCK_STREAM and ours.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
                found[os.fstat(ours.fileno()).st_ino] = ours
    os.close(process)
    return found


def take(process: int, descriptor: int) -> int:
    """A duplicate of another process's descriptor."""
    ours = ctypes.CDLL(None, use_errno=True).syscall(PIDFD_GETFD, process, descriptor, 0)
    if ours < 0:
        raise OSError(ctypes.get_errno(), "pidfd_getfd")
    return int(ours)


def notify(state: str) -> None:
    """Reports a state to systemd (sd_notify(3))."""
    address = os.environ.get("NOTIFY_SOCKET", "")
    if address:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as connection:
            connection.connect(f"\0{address[1:]}" if address.startswith("@") else address)
            connection.send(state.encode())


def receive(listeners: list[socket.socket], answer: bytes, with_tls: dict[tuple[str, int], str]) -> None:
    """Accepts every connection. Each request gets `answer`; if that is empty, none gets an answer."""
    waiting = selectors.DefaultSelector()
    _guards = [reserve(listener) for listener in listeners if listener.family == socket.AF_INET]
    connections: list[socket.socket] = []
    for listener in listeners:
        listener.setblocking(False)
        waiting.register(listener, selectors.EVENT_READ, None)
    while True:
        for key, _ in waiting.select():
            with contextlib.suppress(OSError):
                if key.data is None:
                    connections.append(key.fileobj.accept()[0])  # type: ignore[union-attr]
                    if answer:
                        waiting.register(connections[-1], selectors.EVENT_READ, connections[-1])
                    if len(connections) > MOST:
                        close(connections[0], connections, waiting)
                else:
                    connection = key.data
                    try:
                        respond(connection, answer, with_tls.get(connection.getsockname(), ""))
                    finally:
                        close(connection, connections, waiting)


def respond(connection: socket.socket, answer: bytes, certificate: str) -> None:
    """Answers one request; with a certificate, by TLS."""
    with connection.dup() as ours:
        ours.settimeout(HANDSHAKE_TIMEOUT)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            ours = context.wrap_socket(ours, server_side=True)
        with ours:
            if ours.recv(1 << 16):
                ours.sendall(answer)


def reserve(listener: socket.socket) -> socket.socket:
    """Prevents other processes from listening on the same port, as a second HAProxy could (SO_REUSEPORT in socket(7)).

    The kernel treats a port as shared until a socket without this option is bound to it: the one that is returned.
    """
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 0)
    guard = socket.socket()
    with contextlib.suppress(OSError):
        guard.bind(("127.255.255.254", listener.getsockname()[1]))
    return guard


def close(connection: socket.socket, connections: list[socket.socket], waiting: selectors.BaseSelector) -> None:
    """Closes a connection."""
    with contextlib.suppress(KeyError):
        waiting.unregister(connection)
    connections.remove(connection)
    connection.close()


if __name__ == "__main__":
    main()
