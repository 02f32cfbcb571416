#!/usr/bin/python3
"""Ends a worker process of OpenStack that hangs. Its parent process or systemd then starts another one.

    hang_timer.py MODULE NAME ARGUMENT...    runs `main` of this module as the program NAME

Conductors, schedulers and engines have no port at which a monitor could ask them. Each of their processes runs all its
work in one event loop (eventlet). An endless loop or a blocked system call stops all of it, but the process stays.

So the event loop restarts a timer of the kernel again and again. If the timer expires, the kernel kills the process.
Waiting for the database or a broker doesn't stop the event loop, so an outage of these ends no process.
"""

import ctypes
import signal
import sys
import time
from importlib import import_module
from types import SimpleNamespace
from typing import Any, NoReturn

from quorate.node.patches.targets import wraps

LIMIT = 120
"""Seconds. Twice the time after which Nova and Cinder count a silent service as down."""
LIBC = ctypes.CDLL(None, use_errno=True)


class Event(ctypes.Structure):
    """sigevent(3type). All other fields are 0 for a signal."""

    _fields_ = (("value", ctypes.c_void_p), ("signal", ctypes.c_int), ("rest", ctypes.c_byte * 64))


@wraps("oslo_service.service", "Services.run_service(service, done)")
def run_with_timer(run: Any, service: Any, done: Any) -> None:
    """Gives a service a timer once it has started. Install this after the program has prepared Python for eventlet."""

    def wait() -> None:
        import_module("eventlet").spawn_n(postpone, LIMIT)
        done.wait()

    run(service, SimpleNamespace(wait=wait))


def postpone(limit: int) -> NoReturn:
    """Creates a timer, and restarts it for ever. Child processes don't inherit it (timer_create(2))."""
    timer, setting = ctypes.c_void_p(), (ctypes.c_long * 4)(0, 0, limit, 0)
    if LIBC.timer_create(time.CLOCK_MONOTONIC, ctypes.byref(Event(signal=signal.SIGKILL)), ctypes.byref(timer)):
        raise OSError(ctypes.get_errno(), "timer_create")
    while True:
        LIBC.timer_settime(timer, 0, setting, None)
        import_module("eventlet").sleep(limit / 12)


if __name__ == "__main__":
    _, module, *sys.argv = sys.argv
    program = import_module(module)
    run_with_timer.install()
    sys.exit(program.main())
