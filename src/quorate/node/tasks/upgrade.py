"""Installs updates, and keeps the scripts of their packages from changing the cluster's units and files.

Those of OpenStack enable and start their services, and reset the owner and mode of configuration files.
The first argument is JSON: Quorate's `files`, the units that stay `stopped`, and those that stay `disabled`. The others
are the command of apt, whose exit status is passed on.
"""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from operator import attrgetter

from quorate.node.tasks import start_block

FINGERPRINT = attrgetter("st_mtime_ns", "st_size", "st_mode", "st_uid", "st_gid")
CONFIGURE = ("dpkg", "--force-confdef", "--force-confold", "--configure", "--pending")


@contextlib.contextmanager
def stopped(units: list[str]) -> Iterator[None]:
    """Their starts succeed without an effect."""
    start_block.block(units)
    try:
        if units:
            subprocess.call(["systemctl", "stop", "--", *units])  # after a reboot in an earlier attempt
        yield
    finally:
        subprocess.check_call(start_block.RELEASE)


@contextlib.contextmanager
def unchanged(paths: Iterable[str]) -> Iterator[None]:
    """Gives these files their content, owner, mode and time back."""
    saved = {}
    for path in filter(os.path.isfile, paths):
        with open(path, "rb") as file:
            saved[path] = os.stat(path), file.read()
    try:
        yield
    finally:
        for path, (about, content) in saved.items():
            if not os.path.exists(path) or FINGERPRINT(os.stat(path)) != FINGERPRINT(about):
                _restore(path, about, content)


def _restore(path: str, about: os.stat_result, content: bytes) -> None:
    with tempfile.NamedTemporaryFile(dir=os.path.dirname(path), delete=False) as file:
        os.fchown(file.fileno(), about.st_uid, about.st_gid)
        os.fchmod(file.fileno(), about.st_mode)
        file.write(content)
        file.flush()
        os.utime(file.fileno(), ns=(about.st_atime_ns, about.st_mtime_ns))
        os.fsync(file.fileno())
    os.replace(file.name, path)


def main(request: dict[str, list[str]], command: list[str]) -> int:
    """Completes an earlier installation first. If that fails, a newer version may still repair its package."""
    with stopped(request["stopped"]), unchanged(request["files"]):
        subprocess.call(CONFIGURE)
        status = subprocess.call(command)
        for unit in request["disabled"]:
            subprocess.call(["systemctl", "disable", "--quiet", "--no-reload", "--", unit])
    subprocess.check_call(["systemctl", "daemon-reload"])
    return status


if __name__ == "__main__":
    sys.exit(main(json.loads(sys.argv[1]), sys.argv[2:]))
