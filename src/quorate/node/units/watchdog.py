#!/usr/bin/python3 -IS
"""Kills suspended processes of units that systemd alone manages, so that it starts them again.

    watchdog SECONDS FOLDER...

systemd only notices a process that ends. A suspended one keeps its locks and connections. Each folder is the control
group of a unit. A process must be suspended at two checks in a row, so a short pause has no effect. One that a debugger
has stopped has another state, and stays.
"""

import contextlib
import os
import signal
import sys
import time


def suspended(folder: str) -> set[int]:
    """The processes of a control group that a signal has suspended: state T in proc_pid_stat(5)."""
    found = set()
    with contextlib.suppress(OSError), open(f"{folder}/cgroup.procs") as file:  # the unit doesn't run
        for process in map(int, file):
            with contextlib.suppress(OSError), open(f"/proc/{process}/stat", "rb") as stat:
                if stat.read().rpartition(b")")[2].startswith(b" T"):
                    found.add(process)
    return found


def check(folder: str, before: set[int]) -> set[int]:
    """Kills the processes that were suspended `before`, and still are. Returns those that are suspended now."""
    found = suspended(folder)
    for process in found & before:
        print(f"process {process} of {os.path.basename(folder)} is suspended: killing it", file=sys.stderr)
        with contextlib.suppress(ProcessLookupError):
            os.kill(process, signal.SIGKILL)
    return found


def main(interval: str, *folders: str) -> None:
    """Checks for ever."""
    known: dict[str, set[int]] = {folder: set() for folder in folders}
    while True:
        known = {folder: check(folder, before) for folder, before in known.items()}
        time.sleep(float(interval))


if __name__ == "__main__":
    main(*sys.argv[1:])
