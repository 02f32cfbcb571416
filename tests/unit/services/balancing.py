"""HAProxy with our configuration, and small API servers behind it."""

import contextlib
import dataclasses
import re
import socket
import ssl
import subprocess
import threading
from collections.abc import Sequence
from datetime import UTC, datetime
from ipaddress import IPv4Address
from pathlib import Path
from typing import Protocol

from tests.certificates import hand_in_public
from tests.ports import free_port
from tests.waiting import await_that

from quorate import node
from quorate.cluster.model import Cluster
from quorate.credentials.authority import Authority
from quorate.credentials.certificates import Names
from quorate.services import front
from quorate.services.front import plain_servers
from quorate.services.parts import Backend

ANSWER = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok"


class Server:
    """An API that answers health checks. A test controls its answers to other requests."""

    tls: ssl.SSLContext
    """The settings of all servers without their own."""

    def __init__(
        self,
        *,
        drops_requests: bool = False,
        threads: int = 1,
        tls: ssl.SSLContext | None = None,
        plain: bool = False,
        port: int = 0,
    ) -> None:
        self._tls = None if plain else tls or self.tls
        self.requests: list[bytes] = []
        self.checks = 0
        """The number of successful health checks."""
        self.may_answer = threading.Event()
        """Until this is set, every request except health checks blocks a thread."""
        self.may_answer.set()
        self._drops = drops_requests
        self._socket = socket.create_server(("127.0.0.1", port))
        self.address = "127.0.0.1:{1}".format(*self._socket.getsockname())
        for _ in range(threads):
            threading.Thread(target=self._serve, daemon=True).start()

    def close(self) -> None:
        # shutdown wakes the thread that waits in accept
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        self._socket.close()

    def _serve(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection, _ = self._socket.accept()
                with connection, contextlib.suppress(OSError):
                    if self._tls is None:
                        self._answer(connection)
                    else:
                        with self._tls.wrap_socket(connection, server_side=True) as encrypted:
                            self._answer(encrypted)

    def _answer(self, connection: socket.socket) -> None:
        request = b""
        while b"\r\n\r\n" not in request:  # as uWSGI, which waits for the rest of anything else
            if not (piece := connection.recv(65536)):
                return
            request += piece
        if b" /healthcheck " in request:
            connection.sendall(ANSWER)
            self.checks += 1
        else:
            self.requests.append(request)
            self.may_answer.wait()
            if not self._drops:
                connection.sendall(ANSWER)


NETWORK = "127.0.0.2"
"""Stands for the host's address in the cluster's network."""
OWN = "127.0.0.3"
"""A source that counts as one of the cloud's hosts."""


def with_scripts_of_checkout(configuration: str) -> str:
    return configuration.replace("/usr/lib/quorate/", f"{Path(node.__file__).parent}/units/")


class HasAddress(Protocol):
    """A server behind HAProxy."""

    address: str


class Balancer:
    """HAProxy with our configuration, on this machine's loopback addresses and as this user."""

    trusted: Path
    """The CA of the servers' certificates."""

    def __init__(
        self,
        folder: Path,
        cluster: Cluster,
        servers: Sequence[HasAddress],
        max_requests: int = 30,
        plain: tuple[Server, ...] = (),
        certificate: str = "identity",
        hold: int = 0,
        name: str = "identity",
        assets: str = "",
    ) -> None:
        authority = Authority(folder / "tls", {"front": Names((IPv4Address("127.0.0.1"),))}, datetime.now(UTC))
        authority.settle()
        hand_in_public(authority.folder, cluster.public_name or "unused")
        self._trust = ssl.create_default_context(cafile=str(authority.ca))
        self.port, self._statistics = free_port(), free_port()
        addresses = {f"s{number}": server.address for number, server in enumerate(servers)}
        balanced = Backend(name, self.port, addresses, certificate, "/healthcheck", max_requests=max_requests)
        text = front.configuration("ctl1", cluster, (dataclasses.replace(balanced, moves=bool(hold), assets=assets),))
        text = with_scripts_of_checkout(text).replace("lua.hold 45 ", f"lua.hold {hold} ")
        text = re.sub(r"(?m)^    (log /dev/log|chroot|user|group) .*\n", "", text)
        self.socket = folder / "socket"
        text = text.replace(front.SOCKET, str(self.socket))
        text = plain_servers.add(text, {server.address for server in plain})
        text = text.replace(front.CERTIFICATE, str(folder / "tls/front.pem"))
        text = text.replace(front.PUBLIC_CERTIFICATE, str(folder / "tls/public_api.pem"))
        text = text.replace(front.INTERNAL_CA, str(self.trusted))
        text = text.replace(f"10.20.0.11:{front.STATISTICS_PORT}", f"{NETWORK}:{self._statistics}")
        text = text.replace(f"127.0.0.1:{front.STATISTICS_PORT}", f"127.0.0.1:{self._statistics}")
        text = text.replace(f"{cluster.front.ip}/32", OWN)
        text = text.replace(str(cluster.front.ip), "127.0.0.1")
        (folder / "haproxy.cfg").write_text(text)
        self._process = subprocess.Popen(["haproxy", "-db", "-f", folder / "haproxy.cfg"], stderr=subprocess.DEVNULL)
        await_that(lambda: self.statistics("/healthz").endswith(b"ok\n"))

    def close(self) -> None:
        self._process.kill()
        self._process.wait()

    def statistics(self, path: str, address: str = "127.0.0.1") -> bytes:
        with contextlib.suppress(OSError), socket.create_connection((address, self._statistics), 5) as connection:
            connection.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
            return b"".join(iter(lambda: connection.recv(65536), b""))
        return b""

    def status(self, server: str) -> str:
        (line,) = (line for line in self.statistics("/;csv").decode().splitlines() if f"identity,{server}," in line)
        return line.split(",")[17]

    def connect(self, source: str = "127.0.0.1") -> ssl.SSLSocket:
        """A client's connection."""
        plain = socket.create_connection(("127.0.0.1", self.port), 30, (source, 0))
        return self._trust.wrap_socket(plain, server_hostname="127.0.0.1")

    def ask(self, method: str = "GET", headers: str = "", source: str = "127.0.0.1") -> bytes:
        """What a client gets that verifies the certificate."""
        with self.connect(source) as connection:
            connection.sendall(f"{method} /v3 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{headers}\r\n".encode())
            return b"".join(iter(lambda: connection.recv(65536), b""))
