"""Collects and compresses Horizon's static files, which its wheel lacks. It replaces no upstream code.

They depend on the environment, the settings and the site's own files, such as a theme. So Horizon builds them before it
starts, if one of these has changed.
"""

import contextlib
import hashlib
import os
import shutil
import sys
from collections.abc import Iterable
from importlib import import_module
from pathlib import Path

STATIC = "/var/lib/horizon/static"
BUILT = Path(f"{STATIC}.version")
"""Written last, so an interrupted build is repeated."""
OWN_FILES = Path("/etc/quorate/files/dashboard")
OWN_STATIC = "/var/lib/openstack-dashboard/static"
"""Where `apply` puts the site's static files in all releases."""


def version(settings: Iterable[Path]) -> str:
    """A hash of all that they depend on."""
    found = hashlib.sha256(os.path.realpath(sys.prefix).encode())
    for path in (*settings, *_own()):
        found.update(bytes(path) + path.read_bytes())
    return found.hexdigest()


def are_current(wanted: str) -> bool:
    """Whether the last build is complete, and has this version."""
    return BUILT.exists() and BUILT.read_text() == _sealed(wanted)


def build(wanted: str) -> None:
    """Replaces them. Django must be set up."""
    call = import_module("django.core.management").call_command
    BUILT.unlink(missing_ok=True)
    with contextlib.suppress(FileNotFoundError):
        shutil.rmtree(STATIC)
    call("collectstatic", interactive=False, verbosity=0)
    for path in _own():
        if path.is_relative_to(OWN_STATIC):
            (copy := STATIC / path.relative_to(OWN_STATIC)).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, copy)
    call("compress", force=True, verbosity=0)
    BUILT.write_text(_sealed(wanted))


def _sealed(wanted: str) -> str:
    """With their size: a power cut after the build can leave empty files."""
    size = sum(os.path.getsize(f"{folder}/{name}") for folder, _, names in os.walk(STATIC) for name in names)
    return f"{wanted} {size}"


def _own() -> list[Path]:
    """`apply` lists them before it writes them."""
    listed = OWN_FILES.read_text().splitlines() if OWN_FILES.exists() else ()
    return [Path(each) for each in listed if os.path.exists(each)]
