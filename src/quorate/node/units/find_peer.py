#!/usr/bin/python3 -IS
"""Selects the broker whose cluster a RabbitMQ broker joins at its first start, and waits until that one runs.

    find-peer DATA BROKER OTHER=ADDRESS:PORT...

By default, brokers that start together choose the one that creates the cluster: of those that answer at that moment,
the one that started first by its clock. On busy machines two brokers may choose differently. Then there are two
clusters, each without the other's queues (rabbitmq-server issue 12681; version 4.0.5 has the problem).

So only one broker creates the cluster. It has the file `.begins` in its data, and gets no other broker to join. Each
other broker gets one that already accepts clients. One that is still starting would cost many seconds of waiting for
its answer. RabbitMQ then chooses the older of the two. It would choose wrongly if the clocks differed by more than the
time that a broker needs to start; `quorate status` shows two clusters.

A broker that has started before knows its cluster, and needs none of this.
"""

import os
import socket
import sys
import time

INTERVAL = 0.5
TIMEOUT = 1.0


def accepts_clients(endpoint: str) -> bool:
    """Whether a broker accepts connections at ADDRESS:PORT. It opens this port at the end of its start."""
    address, _, port = endpoint.partition(":")
    try:
        socket.create_connection((address, int(port)), TIMEOUT).close()
    except OSError:
        return False
    return True


def peers(data: str, broker: str, others: "list[str]") -> "list[str]":
    """The brokers that RabbitMQ chooses from: only this one if it creates the cluster, else also one that runs."""
    if os.path.exists(f"{data}/.begins"):
        return [broker]
    while True:
        for other in others:
            name, _, endpoint = other.partition("=")
            if accepts_clients(endpoint):
                return [broker, name]
        time.sleep(INTERVAL)


def main(data: str, broker: str, *others: str) -> None:
    """Writes the brokers to a configuration file, as an Erlang term, which the broker reads after the others.

    A power failure leaves the whole file or none: with an empty one the broker wouldn't start.
    """
    if os.path.exists(f"{data}/{broker}"):
        return
    names = ", ".join(f"'{name}'" for name in peers(data, broker, list(others)))
    with open(f"{data}/.peers.new", "w", encoding="utf-8") as file:
        file.write(f"[{{rabbit, [{{cluster_nodes, {{[{names}], disc}}}}]}}].\n")
        file.flush()
        os.fsync(file.fileno())
    os.replace(file.name, f"{data}/.peers.config")


if __name__ == "__main__":
    main(*sys.argv[1:])
