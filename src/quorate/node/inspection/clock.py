"""Whether this node's clock is synchronised: a part of `host`, and a program with a JSON answer. Changes nothing."""

from __future__ import annotations

import contextlib
import json
import os
import sys
import time

DAEMONS = (
    b"chronyd",
    b"ntpd",
    b"openntpd",
    b"ntp-daemon",
    b"systemd-timesyn",
    b"phc2sys",
    b"ptp4l",
    b"ptpd",
    b"sfptpd",
)
"""Names of processes. The kernel keeps 15 characters."""
CONTAINER = ("/run/systemd/container", "/run/host/container-manager")
UNKNOWN_ERROR = 16_000_000
"""Microseconds: the kernel's maximum error of a clock that nothing corrects. timedatectl(1) tests the same."""


def state() -> dict[str, object] | None:
    """None in a container and in User Mode Linux, which have the clock of their host."""
    if any(map(os.path.exists, CONTAINER)) or b"User Mode Linux" in head("/proc/cpuinfo"):
        return None
    running = {head(f"/proc/{pid}/comm").strip() for pid in os.listdir("/proc") if pid.isdigit()}
    return {"has_daemon": not running.isdisjoint(DAEMONS), "is_synchronised": is_synchronised()}


def head(path: str) -> bytes:
    """The beginning of a file; empty if it can't be read."""
    with contextlib.suppress(OSError), open(path, "rb") as stream:
        return stream.read(1024)
    return b""


def is_synchronised() -> bool:
    """Asks the kernel, adjtimex(2), so it works with any daemon."""
    import ctypes  # slow, and not needed in the lab

    timex = (ctypes.c_long * 64)()  # modes (none: only read), offset, freq, maxerror, ...
    return bool(ctypes.CDLL(None).adjtimex(timex) >= 0 and timex[3] < UNKNOWN_ERROR)


if __name__ == "__main__":
    json.dump({"clock": state(), "time": time.time()}, sys.stdout)
