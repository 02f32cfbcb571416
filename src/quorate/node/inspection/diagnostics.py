"""Collects the diagnostics of one node after a failed drill: JSON request on stdin, JSON answer on stdout.

It changes nothing. The inputs of Pacemaker's scheduler are complete CIBs, one for each decision. `crm_simulate
--xml-file` repeats the decision.

Request:
    ago: how many seconds before now the diagnostics begin
    scheduler: the folder of the scheduler's inputs
    packages: names of packages

Answer:
    inputs: by file name, the file (bzip2) in base64; only the newest ones if there are too many
    left_out: the number of files that are left out
    journal: the journal of that time, compressed by gzip, in base64
    packages: versions by name
    kernel: the kernel's release
"""

import base64
import gzip
import json
import os
import subprocess
import sys
import time

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

MOST = 4 << 20
"""The largest total size of the inputs in bytes. One has some tens of KiB."""
TIMEOUT = 90


def inputs(folder: str, since: float) -> "tuple[dict[str, str], int]":
    """The files written since then, and the number of those left out."""
    try:
        found = sorted((entry.stat().st_mtime, entry.name, entry.stat().st_size) for entry in os.scandir(folder))
    except OSError:
        return {}, 0
    new = [(name, size) for written, name, size in reversed(found) if written >= since and name.endswith(".bz2")]
    taken, total = {}, 0
    for name, size in new:
        total += size
        if total > MOST:
            break
        with open(os.path.join(folder, name), "rb") as file:
            taken[name] = base64.b64encode(file.read()).decode()
    return taken, len(new) - len(taken)


def output(argv: "list[str]") -> bytes:
    """The output of a command; empty if it isn't installed or takes too long."""
    try:
        return subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, timeout=TIMEOUT).stdout
    except (OSError, subprocess.TimeoutExpired):
        return b""


def main(request: "dict[str, Any]") -> "dict[str, Any]":
    """Answers a request."""
    since = time.time() - request["ago"]
    taken, left_out = inputs(request["scheduler"], since)
    journal = output(["journalctl", "--no-pager", "--quiet", "--output=short-precise", f"--since=@{int(since)}"])
    packages = output(["dpkg-query", "--show", "--showformat=${Package} ${Version}\\n", *request["packages"]])
    return {
        "inputs": taken,
        "left_out": left_out,
        "journal": base64.b64encode(gzip.compress(journal, 6)).decode(),
        "packages": dict(line.split(" ", 1) for line in packages.decode().splitlines() if not line.endswith(" ")),
        "kernel": os.uname().release,
    }


if __name__ == "__main__":
    print(json.dumps(main(json.load(sys.stdin))))
