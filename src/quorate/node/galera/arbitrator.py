#!/usr/bin/python3 -IS
"""Runs Galera's arbitrator, garbd, as the third member of a cluster of two servers. It has a vote, and no data.

    galera-arbitrator ADDRESS:PORT... -- COMMAND...

The addresses are those of `galera.state` on the servers' nodes. The command is that of garbd.

Invariant: garbd doesn't stay in a primary component without a server that has the data. The last server that stops
gracefully leaves it in one. Galera would then refuse the server that begins the cluster again, and a server that is
joining would wait for ever for a copy. So garbd starts only while a server is primary, and it ends

- at once when it is the only member of a primary component;
- after `SILENCE_TIMEOUT` in a primary component without a server that tells that it is primary.

It continues outside of a primary component. After a failure of the network, Galera needs the same process again to
restore the last members.
"""

import contextlib
import re
import subprocess
import sys
import threading
import time

from quorate.node.galera.servers import galera_state

TYPE_CHECKING = False  # as in `typing`, without its import
if TYPE_CHECKING:
    from collections.abc import Sequence


INTERVAL = 1.0
SILENCE_TIMEOUT = 15.0
"""Seconds. A busy server may fail to tell its state for a moment, and must keep this vote then."""
STOP_LIMIT = 5.0
COMPONENT = re.compile(r"New COMPONENT: primary = (yes|no), .*memb_num = (\d+)")


class Arbitrator(threading.Thread):
    """One process of garbd. The thread follows its log, and passes it on."""

    def __init__(self, command: "Sequence[str]") -> None:
        super().__init__(daemon=True)
        self.process = subprocess.Popen(command, stderr=subprocess.PIPE, text=True, errors="replace")
        self.is_primary = False

    def run(self) -> None:
        """Reads until the process ends."""
        assert self.process.stderr
        with self.process.stderr as log:
            for line in log:
                sys.stderr.write(line)
                if component := COMPONENT.search(line):
                    self.is_primary = component[1] == "yes"
                    if self.is_primary and component[2] == "1":
                        sys.stderr.write("the last server has left: ending garbd\n")
                        self.process.kill()

    def leave(self) -> None:
        """Ends the process, gracefully if possible: the other members then need no vote of it."""
        self.process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(STOP_LIMIT)
        self.process.kill()
        self.process.wait()


def has_primary(places: "Sequence[str]") -> bool:
    """Whether a server is in a primary component, and has its data."""
    return any(galera_state(place).get("primary") for place in places)


def take_part(places: "Sequence[str]", command: "Sequence[str]") -> None:
    """Runs garbd until it ends, or must end."""
    arbitrator, useful = Arbitrator(command), time.monotonic()
    arbitrator.start()
    while arbitrator.process.poll() is None:
        time.sleep(INTERVAL)
        if not arbitrator.is_primary or has_primary(places):
            useful = time.monotonic()
        elif time.monotonic() - useful > SILENCE_TIMEOUT:
            sys.stderr.write(f"no server has been primary for {SILENCE_TIMEOUT:g} s: ending garbd\n")
            arbitrator.leave()


def main(*arguments: str) -> None:
    """Runs garbd whenever there is a cluster to join."""
    places, command = arguments[: arguments.index("--")], arguments[arguments.index("--") + 1 :]
    while True:
        sys.stderr.write(f"waiting for a primary server at {' or '.join(places)}\n")
        while not has_primary(places):
            time.sleep(INTERVAL)
        take_part(places, command)


if __name__ == "__main__":
    main(*sys.argv[1:])
