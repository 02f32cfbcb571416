"""A backup yields to the database's clients, until they wait for it."""

import os
import subprocess
import time
from collections.abc import Iterator

import pytest

from quorate.node.backups import backup


@pytest.fixture
def program() -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(["sleep", "60"]) as process:
        yield process
        process.kill()


def test_it_has_its_normal_priority_while_commits_are_blocked(program: subprocess.Popen[bytes]) -> None:
    reading, writing = os.pipe()
    sender = backup.Sender(1)
    with os.fdopen(reading, "rb") as messages, os.fdopen(writing, "wb", buffering=0) as log:
        backup.run_when_idle([program.pid], True)
        watch = backup.Watch(messages, sender, None, [program.pid])  # type: ignore[arg-type]

        def after(message: bytes) -> int:
            """The scheduler's policy for the program after a message of mariadb-backup."""
            before = len(watch.text)
            log.write(message)
            deadline = time.monotonic() + 10
            while len(watch.text) == before or sender.is_elastic != (message == backup.LOCKING):
                assert time.monotonic() < deadline
                time.sleep(0.001)
            return os.sched_getscheduler(program.pid)

        assert after(b"copying ...") == os.SCHED_IDLE
        assert after(backup.LOCKING) == os.SCHED_OTHER
        assert after(backup.UNLOCKED) == os.SCHED_IDLE
        log.close()
        watch.join(10)
        assert not watch.is_alive()
    sender.close()
