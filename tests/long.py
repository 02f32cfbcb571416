"""`make test-long`: runs the long tests that have gone longest without a pass, for a number of minutes.

Each result is recorded at once, so the next run continues with the others. Each file gets a new lab, because some tests
change theirs for good. The reference cloud comes from a saved lab.
"""

import argparse
import math
import os
import subprocess
import sys
import time

from quorate.lab import cache
from tests import times
from tests.lab import ledger, recording

UNKNOWN = ledger.Pass("", "", 180, 300)
"""The estimate for a test without a pass."""


def choose(tests, passes, failures, commit, seconds, at_least_one=True):
    """By file, the tests that fit into the time. Failures of this commit wait for all others."""

    def staleness(test):
        return failures.get(test, UNKNOWN).commit == commit, passes.get(test, UNKNOWN).time

    chosen = {}
    due = (each for each in tests if commit.endswith("+") or passes.get(each, UNKNOWN).commit != commit)
    for test in sorted(due, key=staleness):
        file = test.partition("::")[0]
        setup = max(passes.get(each, UNKNOWN).setup for each in tests if each.startswith(file))
        cost = passes.get(test, UNKNOWN).seconds + (0 if file in chosen else setup)
        if cost <= seconds or (at_least_one and not chosen):
            chosen.setdefault(file, []).append(test)
            seconds -= cost
    return {file: sorted(own, key=tests.index) for file, own in chosen.items()}


def main():
    parser = argparse.ArgumentParser(prog="make test-long", description=__doc__)
    parser.add_argument("--minutes", type=float, default=math.inf, help="no test begins after this time")
    parser.add_argument("--only", default="", help="a part of the names of the tests")
    options, began, results = parser.parse_args(), time.time(), []
    if not (tests := [each for each in ledger.collected("long") if options.only in each]):
        parser.error(f"no long test has {options.only!r} in its name")
    deadline, commit = began + 60 * options.minutes, ledger.commit()
    os.environ[recording.DEADLINE] = str(deadline)
    os.environ.setdefault("QUORATE_TEST_SAVED", str(cache.root() / "saved-labs"))
    with times.reported(ledger.ROOT / "build/times-long.tsv", began):
        while time.time() < deadline:
            state = ledger.read(), ledger.read(recording.FAILURES), commit
            if not (chosen := choose(tests, *state, deadline - time.time(), at_least_one=not results)):
                break
            name, own = next(iter(chosen.items()))
            tests = [each for each in tests if each not in own]
            with times.measured("phase", name):
                results.append((name, pytest(f"tests/lab/{each}" for each in own)))
    failed = [name for name, status in results if status]
    return f"Failed: {', '.join(failed)}" if failed else 0


def pytest(words):
    """After Ctrl-C it waits until pytest has removed its lab."""
    process = subprocess.Popen([sys.executable, "-m", "pytest", "-v", "-m", "long", *words], cwd=ledger.ROOT)
    try:
        return process.wait()
    except KeyboardInterrupt:
        process.wait()
        sys.exit("Interrupted. Run it again to continue.")


if __name__ == "__main__":
    sys.exit(main())
