"""Runs programs on this host. A failure becomes a `LabError` with the program's output."""

import contextlib
import os
import shutil
import signal
import subprocess
import threading
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from importlib import resources
from pathlib import Path

from quorate.errors import LabError

_CANCELLED = threading.Event()
"""Ctrl-C interrupts only the main thread. This passes it on to the others."""


def run(*argv: str | Path, input: str | None = None) -> str:  # noqa: A002  as subprocess calls it
    """Runs a short command and returns its standard output. Raises LabError with the command's error message.

    Ctrl-C goes to all processes of the terminal, and may end the command before this process gets it.
    """
    try:
        done = subprocess.run([str(word) for word in argv], input=input, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        raise _missing(str(argv[0])) from None
    if done.returncode in (-signal.SIGINT, 128 + signal.SIGINT):
        raise KeyboardInterrupt
    if done.returncode:
        raise LabError(
            f"`{' '.join(map(str, argv))}` failed: {(done.stderr or done.stdout).strip()}",
            where="this machine",
        )
    return done.stdout


def run_long(argv: Sequence[str | Path], log: Path, todo: str) -> None:
    """Runs a long command with its output in `log`. If this process is interrupted, the command is ended, too.

    Raises LabError with the last lines of the log, and with `todo` as advice.
    """
    with log.open("w") as file:
        try:
            process = subprocess.Popen(
                [str(word) for word in argv],
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        except FileNotFoundError:
            raise _missing(str(argv[0])) from None
        try:
            status = _wait(process)
        except BaseException:
            # SIGTERM gives mmdebstrap some seconds to unmount its file systems.
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)
            try:
                process.wait(timeout=10)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
            raise
    if status:
        tail = "\n".join(deque(log.read_text(errors="replace").splitlines(), maxlen=15))
        raise LabError(f"`{argv[0]}` failed with status {status}:\n{tail}", where="this machine", todo=todo)


def extract(suite: str, packages: Sequence[str], apt_option: str, folder: Path) -> Path:
    """Unpacks Debian packages below a folder, and returns the root of their files. Raises LabError."""
    tree = folder / "tree"
    argv = ["mmdebstrap", "--variant=extract", f"--include={','.join(packages)}", f"--aptopt={apt_option}", suite]
    todo = "check that this host reaches Debian's archive, and that /tmp is writable"
    run_long([*argv, tree], folder / "fetch.log", todo)
    return tree


def _wait(process: subprocess.Popen[bytes]) -> int:
    while not _CANCELLED.is_set():
        with contextlib.suppress(subprocess.TimeoutExpired):
            return process.wait(timeout=0.5)
    raise KeyboardInterrupt


def in_parallel(jobs: Sequence[Callable[[], object]]) -> None:
    """Runs jobs in threads. Ctrl-C, or the failure of one, ends the long commands of all."""
    try:
        with ThreadPoolExecutor() as pool:
            try:
                for done in as_completed([pool.submit(job) for job in jobs]):
                    done.result()
            except BaseException:
                _CANCELLED.set()
                raise
    finally:
        _CANCELLED.clear()


def require(program: str) -> None:
    """Raises LabError if a program isn't installed."""
    if shutil.which(program) is None:
        raise _missing(program)


def _missing(program: str) -> LabError:
    return LabError(
        f"`{program}` is not installed",
        where="this machine",
        todo=f"install the lab's Debian packages: apt-get install --no-install-recommends {' '.join(packages())}",
    )


def packages() -> list[str]:
    """The Debian packages with the programs that the lab runs."""
    lines = resources.files("quorate.lab").joinpath("debian-packages.txt").read_text(encoding="utf-8").splitlines()
    return [name for line in lines if (name := line.partition("#")[0].strip())]
