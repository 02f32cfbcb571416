"""Lists or runs Tempest's tests. It runs in Tempest's environment, and imports nothing of Quorate.

    worker.py list    prints the ID of each test
    worker.py run     reads a JSON list of IDs per line, prints a JSON object per result, then `null`

The tests of a line share a class, and so its project and servers. After SIGTERM the present test ends, and its class
deletes what it has created. Tempest's own runner would leave that behind.
"""

import functools
import importlib
import json
import os
import signal
import sys
import time
import traceback
import unittest
from collections.abc import Iterator
from typing import Any, TextIO


class Reporter(unittest.TestResult):
    """Prints each result at once."""

    def __init__(self, output: TextIO) -> None:
        super().__init__()
        self._output, self._began = output, time.monotonic()

    def _report(self, test: unittest.TestCase, outcome: str, detail: str = "") -> None:
        now = time.monotonic()
        result = {"id": test.id(), "outcome": outcome, "detail": detail, "seconds": now - self._began}
        print(json.dumps(result), file=self._output, flush=True)
        self._began = now

    def addSuccess(self, test: unittest.TestCase) -> None:
        """The test passed."""
        self._report(test, "passed")

    def addSkip(self, test: unittest.TestCase, reason: str) -> None:
        """The test, or its class, needs a feature that the cloud doesn't have."""
        self._report(test, "skipped", reason)

    def addFailure(self, test: unittest.TestCase, err: Any) -> None:
        """The test failed, or the set-up or clean-up of its class."""
        self._report(test, "failed", "".join(traceback.format_exception(*err)))

    addError = addFailure


def _tests(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for each in suite:
        yield from _tests(each) if isinstance(each, unittest.TestSuite) else (each,)


def _list(output: TextIO) -> None:
    discovery = importlib.import_module("tempest.test_discover.test_discover")
    for test in _tests(discovery.load_tests(unittest.TestLoader(), None, None)):
        print(test.id(), file=output)


@functools.cache
def _use_own_prefix() -> None:
    """Tempest ignores `resource_name_prefix` for its projects and users. The clean-up finds everything by that."""
    names = importlib.import_module("tempest.lib.common.utils.data_utils")
    original, own = names.rand_name, importlib.import_module("tempest.config").CONF.resource_name_prefix
    vars(names)["rand_name"] = lambda name="", prefix="tempest": original(name, own if prefix == "tempest" else prefix)


def _run(output: TextIO) -> None:
    reporter = Reporter(output)
    signal.signal(signal.SIGTERM, lambda *_: reporter.stop())
    for line in sys.stdin:
        wanted = json.loads(line)
        if wanted[0].startswith("tempest."):
            _use_own_prefix()
        module = importlib.import_module(wanted[0].partition("[")[0].rsplit(".", 2)[0])
        tests = _tests(unittest.TestLoader().loadTestsFromModule(module))
        unittest.TestSuite(test for test in tests if test.id() in wanted).run(reporter)
        reporter._previousTestClass = None  # type: ignore[attr-defined]  # or unittest would clean it up again
        print("null", file=output, flush=True)


def main() -> None:
    """Keeps standard output for results: what tests print goes to standard error."""
    with os.fdopen(os.dup(1), "w") as output:
        os.dup2(2, 1)
        {"list": _list, "run": _run}[sys.argv[1]](output)


if __name__ == "__main__":
    main()
