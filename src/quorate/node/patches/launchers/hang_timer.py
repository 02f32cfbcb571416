#!/usr/bin/python3
"""Ends a worker process of OpenStack that hangs. Its parent process or systemd then starts another one.

    hang_timer.py MODULE NAME ARGUMENT...    runs `main` of this module as the program NAME

Conductors, schedulers and engines have no port at which a monitor could ask them. Each of their processes runs all its
work in one event loop (eventlet). An endless loop or a blocked system call stops all of it, but the process stays.

So the event loop restarts a timer of the kernel again and again. If the timer expires, the kernel kills the process.
Waiting for the database or a broker doesn't stop the event loop, so an outage of these ends no process.

In a program with threads instead of eventlet, a thread restarts the timer. It expires if the process is suspended, or
if compiled code keeps Python's lock. A single thread that hangs isn't noticed, but doesn't stop the others.
"""

import _thread
import ctypes
import signal
import sys
import time
from importlib import import_module
from types import SimpleNamespace
from typing import Any, NoReturn

from quorate.node.patches.targets import install, wraps

LIMIT = 120
"""Seconds. Twice the time after which Nova and Cinder count a silent service as down."""
LIBC = ctypes.CDLL(None, use_errno=True)


class Event(ctypes.Structure):
    """sigevent(3type). All other fields are 0 for a signal."""

    _fields_ = (("value", ctypes.c_void_p), ("signal", ctypes.c_int), ("rest", ctypes.c_byte * 64))


@wraps("oslo_service.service", "Services.run_service(service, done)")
def run_with_timer(run: Any, service: Any, done: Any) -> None:
    """Gives a service a timer once it has started. Install this after the program has chosen eventlet or threads."""

    def wait() -> None:
        start()
        done.wait()

    run(service, SimpleNamespace(wait=wait))


@wraps("oslo_service.backend._threading.service", "ServiceWrapper.run(self)", only="2026.1")
def in_worker(run: Any, self: Any) -> None:
    """With threads, a worker process doesn't call `run_service`."""
    start()
    run(self)


@wraps("oslo_service.backend._threading.service", "ProcessLauncher.launch_service(self, ...)", only="2026.1")
def in_main_process(launch: Any, self: Any, *arguments: Any, **options: Any) -> None:
    """Neither does a service without worker processes."""
    if self.no_fork:
        start()
    launch(self, *arguments, **options)


@wraps("oslo_service.backend._threading.service", "_select_service_manager_context", only="2026.1")
def always_fork(*_arguments: Any, **_options: Any) -> Any:
    """oslo.service prefers a new Python for each worker. That would have neither the timer nor any other patch."""
    return import_module("multiprocessing").get_context("fork")


def start() -> None:
    """Creates a timer, and restarts it for ever. Child processes don't inherit it (timer_create(2))."""
    timer, setting = ctypes.c_void_p(), (ctypes.c_long * 4)(0, 0, LIMIT, 0)
    if LIBC.timer_create(time.CLOCK_MONOTONIC, ctypes.byref(Event(signal=signal.SIGKILL)), ctypes.byref(timer)):
        raise OSError(ctypes.get_errno(), "timer_create")

    def postpone() -> NoReturn:
        while True:
            LIBC.timer_settime(timer, 0, setting, None)
            time.sleep(LIMIT / 12)

    _thread.start_new_thread(postpone, ())  # eventlet replaces this function and `sleep` with those of its event loop


if __name__ == "__main__":
    _, module, *sys.argv = sys.argv
    program = import_module(module)
    run_with_timer.install()
    if in_worker.module in sys.modules:  # a project with eventlet may lack the libraries for threads
        install(in_worker, in_main_process, always_fork)
    sys.exit(program.main())
