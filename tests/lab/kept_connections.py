"""Clients that keep their connections and repeat nothing: `python -m tests.lab.kept_connections ADDRESS PORT CA`.

They send requests until standard input ends. The output is a line when they run, and then the result as JSON.
"""

import http.client
import json
import ssl
import sys
import threading
import time

PAUSES = (0.1, 0.1, 1.0, 4.0)
"""For each client: seconds between a response and its next request."""


def main(address: str, port: str, authority: str) -> None:
    trust, over = ssl.create_default_context(cafile=authority), threading.Event()
    waits: list[float] = []
    errors: list[str] = []

    def ask(pause: float) -> None:
        connection = http.client.HTTPSConnection(address, int(port), timeout=60, context=trust)
        while not over.wait(pause):
            began = time.monotonic()
            try:
                connection.request("GET", "/v3")
                response = connection.getresponse()
                response.read()
                waits.append(time.monotonic() - began) if response.status == 200 else errors.append(response.reason)
            except (OSError, http.client.HTTPException) as error:
                errors.append(repr(error))
                connection.close()

    clients = [threading.Thread(target=ask, args=(pause,)) for pause in PAUSES]
    for client in clients:
        client.start()
    print("running", flush=True)
    sys.stdin.read()
    over.set()
    for client in clients:
        client.join()
    print(json.dumps({"answered": len(waits), "longest": max(waits, default=None), "errors": errors}))


if __name__ == "__main__":
    main(*sys.argv[1:])
