"""Keeps a copy of a Galera server's data before a state transfer overwrites it. Only `quorate clean` deletes it."""

import os
import shutil
import subprocess

TYPE_CHECKING = False  # as in `typing`, without its import
if TYPE_CHECKING:
    from collections.abc import Callable

FOLDER = "/var/lib/quorate-galera-aside"
PARTIAL = ".partial"
"""The name of a copy until it is complete and flushed."""
SPARE = 1.2
"""The free space that a copy needs, by the size of the data. The transfer needs a little, too."""
INTERVAL = 5.0


def copies() -> "dict[str, int]":
    """The complete copies on this host, each with its size in bytes."""
    names = os.listdir(FOLDER) if os.path.isdir(FOLDER) else []
    return {name: size(f"{FOLDER}/{name}") for name in sorted(names) if name != PARTIAL}


def has(name: str) -> bool:
    """Whether this copy is complete."""
    return os.path.isdir(f"{FOLDER}/{name}")


def keep(data: str, name: str, is_busy: "Callable[[], None]") -> str:
    """Copies the data. Returns why that failed, or nothing. Calls `is_busy` every few seconds."""
    partial = f"{FOLDER}/{PARTIAL}"
    shutil.rmtree(partial, ignore_errors=True)
    needed = int(size(data) * SPARE)
    if shutil.disk_usage(FOLDER).free < needed:
        return f"{FOLDER} needs {needed >> 20} MiB of free space"
    for command in (("cp", "--archive", "--reflink=auto", data, partial), ("sync", "--file-system", partial)):
        with subprocess.Popen(command) as process:
            while process.returncode is None:
                is_busy()
                try:
                    process.wait(INTERVAL)
                except subprocess.TimeoutExpired:
                    continue
        if process.returncode:
            return f"`{command[0]}` has failed; `journalctl -u mariadb` shows why"
    os.rename(partial, f"{FOLDER}/{name}")
    subprocess.run(("sync", FOLDER), check=True)
    return ""


def size(folder: str) -> int:
    """The bytes of all files below a folder."""
    return sum(os.lstat(f"{path}/{name}").st_size for path, _, names in os.walk(folder) for name in names)
