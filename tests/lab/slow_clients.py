"""Anonymous clients that send a byte every few seconds, in the lab's network. They end with their standard input.

slow_clients ADDRESS CA-FILE PORT,... COUNT
"""

import itertools
import select
import socket
import ssl
import sys

HEAD = b"POST /v3/auth/tokens HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
BODY = HEAD + b"Content-Length: 100000\r\n\r\n"
BEGINNINGS = (HEAD + b"X-Slow: ", BODY, BODY + b" " * 20_000)
"""They are slow in the headers, within HAProxy's buffer, and beyond it."""
ROUND, ROUNDS = 5, 400


def main(address, authority, ports, count):
    trust, clients = ssl.create_default_context(cafile=authority), {}
    kinds = [*itertools.product(map(int, ports.split(",")), BEGINNINGS)]
    for turn in range(int(count) * ROUNDS):
        number = turn % int(count)
        if number not in clients or not continues(clients[number]):
            port, beginning = kinds[number % len(kinds)]
            clients[number] = trust.wrap_socket(socket.create_connection((address, port), 30), server_hostname=address)
            clients[number].sendall(beginning)
        if turn == int(count):
            print("connected", flush=True)
        if select.select([sys.stdin], [], [], ROUND / int(count))[0]:
            return


def continues(client):
    try:
        return client.send(b" ")
    except OSError:
        client.close()
        return False


if __name__ == "__main__":
    main(*sys.argv[1:])
