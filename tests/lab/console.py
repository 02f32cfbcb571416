"""Opens the console of the first server as noVNC does; a program for the lab's network. It prints JSON."""

import json
import socket
import ssl
from urllib.parse import parse_qs, urlsplit

import openstack

UPGRADE = (
    "GET /{path} HTTP/1.1\r\nHost: {host}\r\nOrigin: https://{host}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
    "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
)
MESSAGES = (b"RFB 003.008\n", b"\1", b"\1")
"""Version, no password, and a shared screen (RFC 6143). The last answer has the name of the screen."""

if __name__ == "__main__":
    cloud = openstack.connect()
    url = urlsplit(cloud.compute.create_console(cloud.compute.find_server("first"), "novnc")["url"])
    (path,) = parse_qs(url.query)["path"]
    context = ssl.create_default_context(cafile=cloud.config.config["cacert"])
    connection = socket.create_connection((url.hostname, url.port), timeout=120)
    with context.wrap_socket(connection, server_hostname=url.hostname) as secure, secure.makefile("rb") as answers:
        secure.sendall(UPGRADE.format(path=path, host=url.netloc).encode())
        while answers.readline().strip():
            pass
        frames = filter(None, iter(lambda: answers.read(answers.read(2)[1]), None))  # some are empty
        answer = next(frames)
        for message in MESSAGES:  # short binary frames, with a mask of zeros (RFC 6455)
            secure.sendall(bytes([0x82, 0x80 | len(message), 0, 0, 0, 0]) + message)
            answer = next(frames)
    print(json.dumps({"screen": answer[24:].decode(), "token": path.rpartition("=")[2]}))
