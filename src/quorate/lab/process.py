"""A process that outlives the command that started it. A file identifies it, by its pid and start time."""

import contextlib
import os
import signal
import subprocess
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path

from quorate.errors import LabError
from quorate.node.shared.waiting import until

END_SECONDS = 60
"""The longest time that killed processes take to end. A kernel with gigabytes of memory needs over ten seconds."""


class Process:
    """A process group, identified by its file. The start time tells it from a later process with the same pid."""

    def __init__(self, file: Path) -> None:
        self.file = file

    def start(self, argv: Sequence[str | Path], output: Path, environment: dict[str, str] | None = None) -> None:
        """Starts a program in a new session and appends its output to a file.

        Ctrl-C is delayed until the file is written, as otherwise the process would run on, unknown.
        """
        with output.open("ab") as sink, _delayed_interrupt():
            process = subprocess.Popen(
                [str(word) for word in argv],
                stdin=subprocess.DEVNULL,
                stdout=sink,
                stderr=subprocess.STDOUT,
                cwd="/",
                env=environment,
                start_new_session=True,
            )
            self.file.write_text(f"{process.pid} {_started(process.pid)}")

    def pid(self) -> int | None:
        """The pid of the process; None if it has ended."""
        try:
            pid, started = self.file.read_text().split()
        except (FileNotFoundError, ValueError):
            return None
        return int(pid) if _started(int(pid)) == started else None

    def was_started(self) -> bool:
        """Whether it was ever started."""
        return self.file.exists()

    def signal(self, number: signal.Signals) -> None:
        """Sends a signal to the whole group, if the process runs."""
        if (pid := self.pid()) is not None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(pid, number)

    def kill(self) -> None:
        """Kills the whole group and waits until its leader has ended. Raises LabError after `END_SECONDS`."""
        pid = self.pid()
        if pid is None:
            return
        self.signal(signal.SIGKILL)
        if not until(lambda: self.pid() is None, END_SECONDS, 0.005):  # wait(2) works only for a child
            raise LabError(f"process {pid} still runs {END_SECONDS} s after SIGKILL", where=str(self.file))


@contextlib.contextmanager
def _delayed_interrupt() -> Iterator[None]:
    """Delays Ctrl-C until the end of this block. In Python it interrupts only the main thread."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    received: list[int] = []
    before = signal.signal(signal.SIGINT, lambda number, _frame: received.append(number))
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, before)
        if received:
            signal.raise_signal(signal.SIGINT)


def _started(pid: int) -> str | None:
    """When a process started, in clock ticks since boot (proc_pid_stat(5), field 22); None if it has ended."""
    try:
        stat = Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return None
    fields = stat.rpartition(")")[2].split()
    return None if fields[0] in "ZX" else fields[19]
