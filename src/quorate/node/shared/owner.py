"""Connections to services of this node that need a password: encrypted, and to the right program only.

Any user can listen at a service's port while the service is down. The kernel lists both ends of a local connection with
their users. The other end's user is known once the program has accepted the connection. uWSGI accepts none before it
has data (TCP_DEFER_ACCEPT in tcp(7)). The kernel then lists a connection that is being established, with the user of
the socket that listens. The certificate shows the same, unless the service's key was stolen.
"""

from __future__ import annotations

import pwd
import sys
import time

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from socket import socket
    from ssl import SSLSocket

ROOT = 0
SYN_RECV = "03"
"""The state of a connection that is being established."""


class Service:
    """How to reach a service of this node by TLS."""

    def __init__(self, user: str, settings: str, option: str, authority: str, name: str = "") -> None:
        self.user = user
        """Its system user."""
        self.settings, self.option = settings, option
        """Its configuration file, and the option with the address and port at which it listens."""
        self.authority, self.name = authority, name
        """The CA of its certificate, and the name there; empty if that is the address."""

    def place(self) -> tuple[str, int]:
        """The address and port. Raises OSError if it isn't configured to listen by TLS."""
        with open(self.settings, encoding="utf-8") as lines:
            for line in lines:
                option, _, value = line.partition(" = ")
                if option == self.option:
                    address, _, port = value.strip().partition(",")[0].rpartition(":")
                    return address, int(port)
        raise FileNotFoundError(f"{self.settings} has no {self.option}")

    def connect(self, patience: float) -> SSLSocket:
        """A connection to the program of this service. Each step may take `patience` seconds.

        Raises:
            Stranger: another user's program has the port.
            OSError: the service doesn't answer, or has no valid certificate.
        """
        import socket  # here, because both take longer to load than the rest
        import ssl

        trusted = ssl.create_default_context(cafile=self.authority)
        trusted.verify_flags &= ~ssl.VERIFY_X509_STRICT  # an operator's own certificates may be older than these rules
        address, port = self.place()
        connection = socket.create_connection((address, port), patience)
        try:
            if connection.getsockname()[0] != address:
                raise ConnectionRefusedError(f"{address} is an address of another node")
            require(connection, self.user, patience)
            return trusted.wrap_socket(connection, server_hostname=self.name or address)
        except BaseException:
            connection.close()
            raise


IDENTITY = Service(
    "keystone", "/etc/quorate/uwsgi/identity-api.ini", "https-socket", "/etc/quorate/tls/internal-ca.pem", "identity"
)
MESSAGING = Service("rabbitmq", "/etc/rabbitmq/rabbitmq.conf", "listeners.ssl.1", "/etc/quorate/tls/ca.pem")


class Stranger(Exception):
    """Another user's program has the port. The text is this user's name, or number."""


def require(connection: socket, user: str, patience: float) -> None:
    """Requires that a program of this user, or of root, has accepted the connection.

    Raises:
        Stranger: another user's has.
        OSError: none has within `patience` seconds.
    """
    found = _accepted_by(connection, patience)
    try:
        expected = pwd.getpwnam(user).pw_uid
    except KeyError:
        expected = ROOT  # the service isn't installed
    if found not in (ROOT, expected):
        raise Stranger(_name(found))


def _accepted_by(connection: socket, patience: float) -> int:
    here, there = _place(connection.getpeername()), _place(connection.getsockname())
    deadline, pause = time.monotonic() + patience, 0.002
    while True:
        for path in ("/proc/net/tcp", "/proc/net/tcp6"):
            try:
                with open(path, encoding="ascii") as rows:
                    for row in rows:
                        # proc_net_tcp.rst: number, both addresses, state, queues, timer, retransmits, user, timeout,
                        # inode. The inode is 0 until the connection is accepted.
                        fields = row.split()
                        is_known = fields[3] == SYN_RECV or fields[9] != "0"
                        if fields[1].endswith(here) and fields[2].endswith(there) and is_known:
                            return int(fields[7])
            except FileNotFoundError:  # no IPv6
                continue
        if time.monotonic() > deadline:
            raise TimeoutError(f"the server hasn't accepted the connection within {patience:g} s")
        time.sleep(pause)
        pause = min(2 * pause, 0.1)


def _place(address: tuple[str, int]) -> str:
    """An address as in /proc/net/tcp: hexadecimal, in the byte order of the host."""
    number = int.from_bytes(map(int, address[0].split(".")), sys.byteorder)
    return f"{number:08X}:{address[1]:04X}"


def _name(number: int) -> str:
    try:
        return pwd.getpwuid(number).pw_name
    except KeyError:
        return str(number)
