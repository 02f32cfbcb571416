"""Builds the virtual environments of a release of OpenStack, and moves the link to the one in use.

    LINK             the one in use
    LINK.previous    the one before the last update
    LINK-HASH/       an environment: hard links to its packages, and `MANIFEST`
    LINK.packages/   each package, unpacked and compiled. So an update costs only the changed ones

A folder gets its name when it is complete and on the disk. The request is one line of JSON, with `action` and `link`.
For `build`, the archives follow it.
"""

import contextlib
import fcntl
import glob
import json
import os
import shutil
import subprocess
import sys
from typing import Any

MANIFEST = "quorate.json"
PREVIOUS, STORE, NEW = ".previous", ".packages", ".new"


def look(link: str) -> dict[str, Any]:
    """Changes nothing."""
    existing = link
    while not os.path.exists(existing):
        existing = os.path.dirname(existing)
    return {
        "current": _manifest(link),
        "previous": _manifest(link + PREVIOUS),
        "stored": glob.glob("*", root_dir=link + STORE),
        "free": shutil.disk_usage(existing).free,
        "machine": os.uname().machine,
    }


def _manifest(folder: str) -> Any:
    with contextlib.suppress(FileNotFoundError, ValueError), open(f"{folder}/{MANIFEST}", "rb") as file:
        return json.load(file)


def build(link: str, request: dict[str, Any]) -> None:
    """Leaves the environment in use as it is."""
    manifest, new = request["manifest"], f"{link}{NEW}/environment"
    _store(link, request["sizes"], request["not_compiled"])
    os.makedirs(f"{new}/bin")
    _write(f"{new}/{MANIFEST}", json.dumps(manifest))
    if os.path.exists(manifest["name"]):  # the same packages, perhaps from another lock
        os.replace(f"{new}/{MANIFEST}", f"{manifest['name']}/{MANIFEST}")
        return
    for key in manifest["packages"]:
        for path, _, names in os.walk(package := f"{link}{STORE}/{key}", onerror=lambda error: sys.exit(str(error))):
            os.makedirs(folder := new + path.removeprefix(package), exist_ok=True)
            for name in names:
                with contextlib.suppress(FileExistsError):  # the packages of a namespace share files
                    os.link(f"{path}/{name}", f"{folder}/{name}")
    for path, target in request["links"].items():
        with contextlib.suppress(FileNotFoundError, FileExistsError):  # without its package, or with an own binding
            os.symlink(target, f"{new}/{path}")
    _write(f"{new}/pyvenv.cfg", "home = /usr/bin\ninclude-system-site-packages = false\n")
    _flush()
    os.rename(new, manifest["name"])


def _store(link: str, sizes: dict[str, int], not_compiled: str) -> None:
    folders = {key: f"{link}{NEW}/{key}" for key in sizes}
    for key, folder in folders.items():
        os.mkdir(folder)
        archive = sys.stdin.buffer.read(sizes[key])
        unpack = ("tar", "--extract", "--gzip", "--touch", "--no-same-owner", "--directory", folder)
        if subprocess.run(unpack, input=archive, check=False).returncode or len(archive) < sizes[key]:
            sys.exit(f"{key}.tar.gz can't be unpacked. If it is damaged, delete it in ~/.cache/quorate/packages.")
    if not folders:
        return
    # Services can't save byte code here. Some packages have templates that don't compile, so errors don't matter.
    each = ("xargs", "--null", "--max-args=20", f"--max-procs={min(8, os.cpu_count() or 1)}")
    compiler = (sys.executable, "-IS", "-Wignore", "-m", "compileall", "-qq", "-x", not_compiled)
    subprocess.run((*each, *compiler), input="\0".join(folders.values()).encode(), check=False)
    _flush()
    for key, folder in folders.items():
        if not os.path.exists(stored := f"{link}{STORE}/{key}"):  # an interrupted command may have finished since
            os.rename(folder, stored)


def switch(link: str, request: dict[str, Any]) -> None:
    """Moves the link. With `reversible`, the present environment becomes the previous one. Older ones are removed."""
    old, new = _manifest(link), _manifest(request["name"])
    if not new:
        sys.exit(f"{os.path.abspath(request['name'])} is missing.")
    if old == new:
        return
    if old and request["reversible"]:
        _point(link, link + PREVIOUS, old["name"])
    _point(link, link, new["name"])
    if not request["reversible"] and os.path.islink(link + PREVIOUS):
        os.unlink(link + PREVIOUS)
    kept = {name for each in (old, new) if each for name in (each["name"], *each["packages"])}
    for path in (*glob.glob(f"{link}-*"), *glob.glob(f"{link}{STORE}/*")):
        if (name := os.path.basename(path)) not in kept:
            os.rename(path, f"{link}{NEW}/{name}")
    _flush()


def _point(link: str, path: str, name: str) -> None:
    os.symlink(name, f"{link}{NEW}/link")
    os.replace(f"{link}{NEW}/link", path)


def _write(path: str, text: str) -> None:
    with open(path, "w", encoding="utf-8") as file:
        print(text, file=file, flush=True)
        os.fsync(file)


def _flush() -> None:
    subprocess.run(("sync", "--file-system", "."), check=True)


def main(request: dict[str, Any]) -> dict[str, Any]:
    """Changes run one at a time, and yield to the services."""
    link = request["link"]
    if request["action"] == "look":
        return look(link)
    os.umask(0o022)
    os.nice(5)
    os.makedirs(link + STORE, exist_ok=True)
    os.chdir(os.path.dirname(link))
    fcntl.flock(os.open(".lock", os.O_CREAT | os.O_WRONLY, 0o600), fcntl.LOCK_EX)
    shutil.rmtree(link + NEW, ignore_errors=True)
    os.mkdir(link + NEW)
    try:
        {"build": build, "switch": switch}[request["action"]](link, request)
    finally:
        shutil.rmtree(link + NEW, ignore_errors=True)
    return {}


if __name__ == "__main__":
    print(json.dumps(main(json.loads(sys.stdin.buffer.readline()))))
