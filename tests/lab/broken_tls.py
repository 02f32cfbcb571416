"""A write to one TLS connection fails. Prints how a read of an idle one ends then. A program for a controller."""

import contextlib
import ssl
import sys

import eventlet
from eventlet.green import ssl as green

server, client = green.SSLContext(ssl.PROTOCOL_TLS_SERVER), green.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
server.load_cert_chain(sys.argv[1])
client.check_hostname, client.verify_mode = False, ssl.CERT_NONE


def pair():
    with eventlet.listen(("127.0.0.1", 0)) as listener:
        far = eventlet.spawn(lambda: server.wrap_socket(listener.accept()[0], server_side=True))
        return client.wrap_socket(eventlet.connect(listener.getsockname())), far.wait()


(idle, peer), (broken, far) = pair(), pair()
peer.write(b"x")
idle.read(1)  # with the end of the handshake, which would clear the errors
far.close()
with contextlib.suppress(OSError):
    while True:
        broken.write(b"heartbeat")
idle.settimeout(0.1)
try:
    idle.read(1)
except OSError as error:
    print(type(error).__name__)
