"""Distributes tests among workers, a class at a time.

A free worker takes the next class, so one slow class delays no other. Workers have a session of their own. So Ctrl-C
doesn't reach them, and they end their tests in order.
"""

import asyncio
import contextlib
import itertools
import json
import os
import re
import subprocess
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from quorate.errors import QuorateError
from quorate.verify.results import Outcome, Result, class_of

WORKER = Path(__file__).with_name("worker.py")
CONFIGURATION, ERRORS = "tempest.conf", "workers.log"
LONGEST_LINE = 1 << 26
GRACE = 60.0
"""Seconds for a worker to end its test after an interruption."""
OF_CLASS = re.compile(r"(setUpClass|tearDownClass) \((.*)\)")


@dataclass(frozen=True)
class Workers:
    """Tempest, the folder with its configuration and logs, and the cloud's CA."""

    python: Path
    folder: Path
    authority: Path

    def _command(self, action: str) -> tuple[str | Path, ...]:
        return (self.python, "-P", "-W", "ignore", WORKER, action)  # -P: `tempest` isn't the file beside the worker

    def _environment(self) -> dict[str, str]:
        """Without the `OS_` variables of clients, which would override the configuration."""
        own = {name: value for name, value in os.environ.items() if not name.startswith("OS_")}
        own["SSL_CERT_FILE"] = str(self.authority)  # the test of consoles ignores the configured CA
        return own | {"TEMPEST_CONFIG_DIR": str(self.folder), "TEMPEST_CONFIG": CONFIGURATION}

    def tests(self) -> list[str]:
        """The IDs of all tests. Raises QuorateError."""
        done = subprocess.run(
            self._command("list"), cwd=self.folder, env=self._environment(), capture_output=True, text=True, check=False
        )
        if done.returncode:
            raise QuorateError(f"Tempest can't list its tests:\n{done.stderr.strip()}", where=str(self.python))
        return done.stdout.splitlines()

    async def run(self, tests: Sequence[str], count: int, report: Callable[[Result], None]) -> None:
        """Runs the tests in `count` workers, and reports each result. Raises QuorateError if a worker dies."""
        classes = [list(group) for _, group in itertools.groupby(sorted(tests, key=class_of), class_of)]
        waiting = iter(classes)
        tasks = [asyncio.create_task(self._work(waiting, report)) for _ in classes[:count]]
        try:
            await asyncio.gather(*map(asyncio.shield, tasks))
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _work(self, waiting: Iterator[list[str]], report: Callable[[Result], None]) -> None:
        with (self.folder / ERRORS).open("ab") as errors:
            worker = await asyncio.create_subprocess_exec(
                *self._command("run"),
                cwd=self.folder,
                env=self._environment(),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                limit=LONGEST_LINE,
                start_new_session=True,
            )
        assert worker.stdin and worker.stdout
        try:
            for tests in waiting:
                worker.stdin.write(f"{json.dumps(tests)}\n".encode())
                while (line := await worker.stdout.readline()) != b"null\n":
                    if not line:
                        raise QuorateError(
                            f"Tempest ended unexpectedly in {class_of(tests[0])}",
                            todo=f"{self.folder / ERRORS} has its messages.",
                        )
                    found = json.loads(line)
                    for result in _of_tests(Result(**found | {"outcome": Outcome(found["outcome"])}), tests):
                        report(result)
        finally:
            await _end(worker)


def _of_tests(result: Result, tests: Sequence[str]) -> list[Result]:
    """A class that wasn't set up gives its result to all its tests."""
    if not (found := OF_CLASS.fullmatch(result.id)):
        return [result]
    names = tests if found[1] == "setUpClass" else [f"{found[2]}.{found[1]}"]
    return [Result(name, result.outcome, result.detail, result.seconds / len(names)) for name in names]


async def _end(worker: asyncio.subprocess.Process) -> None:
    assert worker.stdin
    worker.stdin.close()
    try:
        with contextlib.suppress(ProcessLookupError, TimeoutError):
            worker.terminate()
            await asyncio.wait_for(worker.communicate(), GRACE)
    finally:
        with contextlib.suppress(ProcessLookupError):
            worker.kill()
        await worker.wait()
