"""A small client for MariaDB's Unix socket. Starting `mariadb` takes too long for frequent or urgent statements."""

import re
import select
import socket

TIMEOUT = 1
OPTIONS = "wsrep_provider_options"
CAPABILITIES = 0x0200 | 0x8000 | 0x80000
"""Protocol 4.1, its authentication, and authentication by plugin."""
ERROR, END, LONG_TEXT, QUERY_COMMAND = 0xFF, 0xFE, 0xFC, 0x03


class Connection:
    """A connection to the server's socket, in the protocol of MariaDB's clients.

    The account has this process's user's name. The server recognises it by the socket (plugin `unix_socket`).
    """

    def __init__(self, path: str, user: str) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(TIMEOUT)
        self.socket.connect(path)
        self.stream = self.socket.makefile("rb")
        self._packet()  # the greeting
        login = CAPABILITIES.to_bytes(4, "little") + (1 << 24).to_bytes(4, "little") + b"\x2d" + bytes(23)
        self._send(1, login + user.encode() + b"\0\0mysql_native_password\0")
        if self._packet()[0] == END:  # it wants another plugin, which needs nothing from the client
            self._send(3, b"")
            self._packet()

    def close(self) -> None:
        """Ends it."""
        self.stream.close()
        self.socket.close()

    def is_closed_within(self, seconds: float) -> bool:
        """Waits for so long, or until the server closes the connection."""
        return bool(select.select([self.socket], [], [], seconds)[0])

    def execute(self, statement: str) -> None:
        """Executes a statement without a result."""
        self._send(0, bytes([QUERY_COMMAND]) + statement.encode())
        self._packet()

    def galera_seconds(self, option: str) -> float:
        """One of Galera's periods of less than a minute; 0 without Galera."""
        options = self.pairs(f"SHOW GLOBAL VARIABLES LIKE '{OPTIONS}'").get(OPTIONS, "")
        found = re.search(rf"{re.escape(option)} = PT([\d.]+)S", options)
        return float(found[1]) if found else 0.0

    def pairs(self, query: str) -> dict[str, str]:
        """The result of a query with two columns: a short text, and one of up to 64 KiB."""
        self._send(0, bytes([QUERY_COMMAND]) + query.encode())
        found, ends = {}, 0
        self._packet()  # the number of columns
        while ends < 2:  # after the columns, and after the rows
            packet = self._packet()
            if packet[0] == END:
                ends += 1
            elif ends == 1:
                name, value = packet[1 : 1 + packet[0]], packet[1 + packet[0] :]
                found[name.decode()] = value[3 if value[0] == LONG_TEXT else 1 :].decode()
        return found

    def _send(self, number: int, content: bytes) -> None:
        self.socket.sendall(len(content).to_bytes(3, "little") + bytes([number]) + content)

    def _packet(self) -> bytes:
        header = self.stream.read(4)
        content = self.stream.read(int.from_bytes(header[:3], "little"))
        if not content:
            raise ConnectionError("the server has closed the connection")
        if content[0] == ERROR:
            raise ConnectionError(content[3:].decode(errors="replace"))
        return content
