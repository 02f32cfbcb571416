"""The package `quorate.node` on the hosts, and the files that start its programs.

Each version has a folder of its own. One file, `SWITCH`, names the current one, and `apply` replaces it when that
folder is complete. A process reads it once, so it never mixes two versions. Earlier folders stay: a running service may
still import from one.

Launchers are written after the switch. So the switch must find each module by the name that a released launcher
has for it.
"""

from functools import cache

from quorate.cluster.releases import DEFAULT, Release
from quorate.node import shipping
from quorate.services.parts import File

FOLDER = "/usr/lib/quorate/python"
"""For `sys.path`, and for the environment variable PYTHONPATH of the services."""
SWITCH = f"{FOLDER}/quorate.py"
VERSIONS = "/usr/lib/quorate/versions"


@cache
def package() -> tuple[File, ...]:
    """The files of this version, and last `SWITCH`."""
    folder = f"{VERSIONS}/{shipping.version(shipping.modules())}"
    grouped = sorted(name for name in shipping.modules() if name.startswith("patches/") and name.count("/") == 2)
    moved = {f"patches/{name.rpartition('/')[2]}": name for name in grouped}
    switch = f"""\
__path__ = ["{folder}/quorate"]
MOVED = {moved}


def code(name):
    # As `python3 -m`, with saved byte code, but without the slow import of `runpy`.
    name = MOVED.get(name, name)
    return type(__loader__)(name, f"{{__path__[0]}}/node/{{name}}.py").get_code(name)
"""
    files = (File(f"{folder}/{path}", (text,)) for path, text in shipping.package(shipping.modules()).items())
    return (*files, File(SWITCH, (switch,)))


def as_user(name: str, release: Release = DEFAULT) -> tuple[str, ...]:
    """The words before a command that runs as a service's user, in a release with the patches of libraries."""
    return ("runuser", "--user", name, "--", "env", f"PYTHONPATH={FOLDER}", *release.variables)


def launcher(path: str, name: str, restarts: tuple[str, ...] = (), release: Release = DEFAULT) -> File:
    """A file that runs a module of the package as its own code. It is executable if the module begins with `#!`.

    It changes with that module and its imports. So a new version restarts only the units whose programs differ.
    """
    first = shipping.source(name).partition("\n")[0].replace(DEFAULT.python, release.python)
    interpreter = f"{first}\n" if first.startswith("#!") else ""
    text = f"""\
{interpreter}# Version of its modules: {shipping.version(shipping.needed(name))}
import sys

sys.path.insert(0, "{FOLDER}")
import quorate

exec(quorate.code("{name}"))
"""
    return File(path, (text,), 0o755 if interpreter else 0o644, restarts)
