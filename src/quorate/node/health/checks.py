"""A test that repeats in its own thread. A test that hangs delays neither the others nor the host's report."""

import threading
import time
from collections.abc import Callable, Mapping
from typing import Any

OK, LOST, ERROR, PENDING = "ok", "lost", "error", "pending"
"""`LOST`: no answer. `ERROR`: a refusal or any other failure; it proves nothing about the path."""
INTERVAL, LIMIT = 2.0, 5.0
"""Seconds between two tests, and for one."""
LONGEST_DETAIL = 200
Report = Mapping[str, Any]
"""The results of one host."""


class Check:
    """The test returns a value for JSON. It raises TimeoutError if its peer is unreachable."""

    def __init__(self, test: Callable[[], Any], interval: float = INTERVAL, limit: float = LIMIT) -> None:
        self._test, self._interval, self._limit = test, interval, limit
        self._lock = threading.RLock()
        self._began: float | None = None
        self._since = time.monotonic()
        self._result: dict[str, Any] = {"state": PENDING, "detail": "no test has ended yet", "value": None}

    def round(self) -> None:
        """Tests once, and pauses."""
        self._began, value, detail = time.monotonic(), None, ""
        try:
            state, value = OK, self._test()
        except Exception as error:  # each client library has its own
            state, detail = LOST if isinstance(error, TimeoutError) else ERROR, str(error) or type(error).__name__
        with self._lock:
            self._began = None
            self._enter(state, " ".join(detail.split())[:LONGEST_DETAIL], value)
        time.sleep(self._interval if state == OK else min(self._interval, INTERVAL))

    def result(self) -> dict[str, Any]:
        """The `state`, the `seconds` that it has lasted, the `detail` of a failure, and the `value` of a success."""
        with self._lock:
            if self._began is not None and time.monotonic() - self._began > self._limit:
                self._enter(LOST, f"no answer within {self._limit:g} s", None)
            return self._result | {"seconds": int(time.monotonic() - self._since)}

    def _enter(self, state: str, detail: str, value: Any) -> None:
        if state != self._result["state"]:
            self._since = time.monotonic()
        self._result = {"state": state, "detail": detail, "value": value}


def results(reports: Mapping[str, Report], name: str) -> dict[str, Any]:
    """By host: the results of one check."""
    return {host: report["checks"][name] for host, report in reports.items() if name in report["checks"]}


def values(reports: Mapping[str, Report], name: str) -> dict[str, Any]:
    """By host: the values of one check, where it has succeeded."""
    return {host: each["value"] for host, each in results(reports, name).items() if each["state"] == OK}
