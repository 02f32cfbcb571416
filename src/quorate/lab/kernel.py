"""A User Mode Linux kernel that starts on this host.

Debian's package `user-mode-linux` differs much between suites. Version 6.12 (trixie) panics on hosts with a large XSAVE
area. Version 7.2 (sid) works there, and is faster because of `seccomp=on`, so it is tried first.

Each kernel is tested by starting it: it runs one program from its own package's files. Version numbers don't show
whether a kernel works on a host.
"""

import re
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from quorate.errors import LabError
from quorate.lab.cache import NoRoom, cached
from quorate.lab.command import extract, run

SUITES = ("sid", "trixie")
"""Debian suites, in the order in which their kernels are tried."""

_USERSPACE_RAN = re.compile(r"exitcode=0x0000[0-9a-f]{2}00")
"""The kernel panics when init ends. This exit code means that init ended by itself and not by a signal, so it ran."""


@dataclass(frozen=True)
class Kernel:
    """A kernel that has started on this host."""

    suite: str
    release: str
    binary: Path
    modules: Path
    options: tuple[str, ...]


def find(say: Callable[[str], None], suites: tuple[str, ...] = SUITES) -> Kernel:
    """The first kernel that starts on this host. `say` gets the reason for each one before it that doesn't.

    Raises LabError if none starts.
    """
    reasons = []
    for suite in suites:
        try:
            folder = cached("kernels", suite, 512, lambda building, suite=suite: _fetch(suite, building))  # type: ignore[misc]
        except NoRoom:
            raise
        except LabError as error:
            reasons.append(f"can't install the kernel of {suite}: {error.what}")
            say(reasons[-1])
            continue
        binary = folder / "linux.uml"
        release = run(binary, "--version").strip()
        options = ("seccomp=on",) if int(release.split(".")[0]) >= 7 else ()
        problem = _try(folder, options)
        if problem is None:
            modules = folder / "tree/usr/lib/uml/modules" / release
            return Kernel(suite, release, binary, modules, options)
        reasons.append(f"the kernel of {suite} ({release}) doesn't start on this host: {problem}")
        say(reasons[-1])
    raise LabError(
        "no User Mode Linux kernel starts on this host: " + "; ".join(reasons),
        where="this machine",
        means="the lab can't run here",
        todo="try another host, or a virtual machine with another CPU model",
    )


def _fetch(suite: str, building: Path) -> None:
    # Mirrors of sid are often older than the archive's "Valid-Until". The signature is still checked.
    tree = extract(suite, ["user-mode-linux"], 'Acquire::Check-Valid-Until "false"', building)
    # The binary needs the C library of its suite, from the same download. Its path is that after the build (`cached`).
    binary = building / "linux.uml"
    binary.write_bytes((tree / "usr/bin/linux.uml").read_bytes())
    binary.chmod(0o755)
    final = building.parent / suite / "tree/usr/lib/x86_64-linux-gnu"
    run("patchelf", "--set-interpreter", final / "ld-linux-x86-64.so.2", "--set-rpath", final, binary)


def _try(folder: Path, options: tuple[str, ...]) -> str | None:
    """Starts the kernel with its own package's files as root file system. Returns why it fails, or None."""
    tree = folder / "tree"
    argv = [folder / "linux.uml", "mem=64M", "con=null", "con0=null,fd:1", "ssl=null", *options]
    argv += [
        "rootfstype=hostfs",
        f"rootflags={tree}",
        "root=98:0",
        "ro",
        "init=/usr/lib64/ld-linux-x86-64.so.2",
    ]
    try:
        done = subprocess.run(
            [str(word) for word in argv],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
            timeout=30,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return "no result after 30 s"
    console = done.stdout.decode(errors="replace")
    if _USERSPACE_RAN.search(console):
        return None
    errors = [line for line in console.splitlines() if "anic" in line or "failed" in line]
    return errors[0].strip() if errors else f"it ends with status {done.returncode}"
