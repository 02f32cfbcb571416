"""Prints which of the lab's daemons answer to which key, as JSON; a program for a node of the lab."""

import json
import socket
import ssl
import sys

VENCRYPT = ((12, b"RFB 003.008\n"), (2, b"\x13"), (2, b"\0\2"), (6, b"\0\0\1\4"), (1, b""))


def opens(key: str | None, name: str, address: str, port: int) -> bool:
    """A closed port is an error, not a refusal."""
    context = ssl._create_unverified_context(certfile=key)
    with socket.create_connection((address, port), 30) as plain:
        for length, answer in VENCRYPT if name == "console" else ():
            plain.recv(length, socket.MSG_WAITALL)
            plain.sendall(answer)
        try:
            with context.wrap_socket(plain) as tls:
                if name.startswith("ovn"):
                    tls.sendall(b'{"id": 1, "method": "echo", "params": []}')
                return bool(tls.recv(1))
        except (ssl.SSLError, ConnectionError):
            return False


if __name__ == "__main__":
    keys, daemons = json.loads(sys.argv[1])
    print(json.dumps([[name for name, place in daemons.items() if opens(key, name, *place)] for key in keys]))
