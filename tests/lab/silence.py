"""The longest time in which a server doesn't answer. Each function prints it, and compares it with a limit."""

import contextlib
import itertools
import re
import subprocess
import tempfile
import threading
import time

from quorate.lab import Lab

from .test_kernel_cloud import _get


@contextlib.contextmanager
def answering(site, address, limit):
    """HTTP, five times a second, but only once a second while a request is open.

    Each request has its own thread, so a lost packet doesn't extend the silence. At the full rate, requests would pile
    up in an emulated server and cause a silence of their own.
    """
    ended = threading.Event()

    def ask():
        pending, asked = [], 0.0
        while not ended.wait(0.2):
            pending = [each for each in pending if each.is_alive()]
            if not pending or time.monotonic() - asked >= 1:
                pending.append(threading.Thread(target=lambda: _get(site, address) and times.append(time.time())))
                pending[-1].start()
                asked = time.monotonic()

    with _answers(f"{address}, HTTP", limit) as times:
        threading.Thread(target=ask).start()
        try:
            yield
        finally:
            ended.set()


@contextlib.contextmanager
def pinged(site, address, limit):
    """ICMP, ten times a second. An emulated server needs little processor time for that."""
    command = Lab(site.state / "lab").namespace.argv("ping", "-nD", "-i0.1", address)
    with (
        _answers(f"{address}, ping", limit) as times,
        tempfile.TemporaryFile() as output,
        subprocess.Popen(command, stdout=output) as ping,
    ):
        try:
            yield
        finally:
            ping.terminate()
            ping.wait()
            output.seek(0)
            times += map(float, re.findall(rb"\[([0-9.]+)\] 64 bytes", output.read()))


@contextlib.contextmanager
def _answers(name, limit):
    times = [time.time()]
    try:
        yield times
    finally:
        gaps = sorted(((b - a, a) for a, b in itertools.pairwise(sorted([*times, time.time()]))), reverse=True)
        for seconds, since in gaps[:5]:
            print(f"Silence of {name}: {seconds:.1f} s from {time.ctime(since)}")
    assert gaps[0][0] < limit
