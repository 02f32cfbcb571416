"""The minutes of a test run. Each of its processes appends to the file $QUORATE_TIMES."""

import contextlib
import os
import re
import time
from collections import Counter
from pathlib import Path

VARIABLE = "QUORATE_TIMES"
KINDS = ("phase", "image", "lab", "fixture", "step", "test")
SHORTEST = 15
"""Seconds. The table omits shorter fixtures, steps of commands, and tests."""


def record(kind, name, seconds):
    if file := os.environ.get(VARIABLE):
        with Path(file).open("a") as lines:
            lines.write(f"{kind}\t{name}\t{seconds:.1f}\n")


def record_steps(command, progress):
    """The phases that a command of Quorate has printed."""
    for step, seconds in re.findall(r"^(\w.*): ([\d.]+) s$", progress, re.MULTILINE):
        record("step", f"{command}: {step}", float(seconds))


@contextlib.contextmanager
def measured(kind, name):
    began = time.monotonic()
    try:
        yield
    finally:
        record(kind, name, time.monotonic() - began)


def table(text):
    sums = Counter()
    for kind, name, seconds in (line.split("\t") for line in text.splitlines()):
        sums[kind, name] += float(seconds)
    rows = [
        f"{seconds / 60:7.1f}  {kind:8}{name}"
        for (kind, name), seconds in sorted(sums.items(), key=lambda each: KINDS.index(each[0][0]))
        if seconds >= SHORTEST or kind in KINDS[:3]
    ]
    return "\n".join(["minutes  (phases and images overlap; a lab includes its fixtures and tests)", *rows])


@contextlib.contextmanager
def reported(file, began):
    """Collects the times of this block, and prints them even if it fails."""
    file.parent.mkdir(exist_ok=True)
    file.write_text("")
    os.environ[VARIABLE] = str(file)
    try:
        yield
    finally:
        print(f"\n{table(file.read_text())}\n{(time.time() - began) / 60:7.1f}  in all")
