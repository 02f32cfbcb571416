"""Measures the programs of a failover, and prints the median seconds of each as JSON. It runs in the lab's image.

All files are in /dev/shm, so the disk plays no part.
"""

import json
import statistics
import subprocess
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

RUNS = 11
FOLDER = "/dev/shm/bench"  # noqa: S108  of a new system
SERVER = ("--no-defaults", "--user=root", f"--datadir={FOLDER}/data", "--key-buffer-size=8M", "--skip-ssl")
"""With TLS and without a certificate, MariaDB would generate a key at each start."""
SOCKET = f"--socket={FOLDER}/socket"
CHANGES = "CREATE OR REPLACE TABLE mysql.bench ENGINE=InnoDB SELECT seq FROM mysql.seq_1_to_20000"


def seconds(*argv: str) -> float:
    """The time that a program takes."""
    began = time.monotonic()
    subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, check=True)
    return time.monotonic() - began


def recovery() -> float:
    """The time until MariaDB is ready. It then gets changes, and is killed."""
    began = time.monotonic()
    with subprocess.Popen(["mariadbd", *SERVER, SOCKET, "--skip-networking"], stderr=subprocess.PIPE) as server:
        assert server.stderr
        if not any(b"ready for connections" in line for line in server.stderr):
            raise SystemExit("MariaDB has ended before it was ready")
        ready = time.monotonic() - began
        seconds("mariadb", "--no-defaults", "--skip-ssl", SOCKET, f"--execute={CHANGES}")
        server.kill()
    return ready


STEPS: dict[str, Callable[[], float]] = {
    "a small program, as in a shell agent": partial(seconds, "findmnt", "/"),
    "Python with the modules of the fence-peer handler": partial(
        seconds, "python3", "-ESs", "-c", "import re, subprocess, syslog, xml.etree.ElementTree"
    ),
    "a tool of Pacemaker": partial(seconds, "cibadmin", "--empty"),
    "MariaDB's start after a crash": recovery,
}

if __name__ == "__main__":
    Path(FOLDER).mkdir()
    seconds("mariadb-install-db", *SERVER)
    recovery()
    print(json.dumps({name: statistics.median(step() for _ in range(RUNS)) for name, step in STEPS.items()}))
