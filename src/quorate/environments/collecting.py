"""Downloads packages once, and packs each as an archive with its files in an environment.

uv verifies the hashes, builds the few packages without a wheel, and writes the scripts. So a host needs only tar(1).
"""

import csv
import io
import os
import re
import shutil
import tarfile
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from packaging.utils import canonicalize_name

from quorate.cluster.releases import Release
from quorate.environments import uv
from quorate.environments.lock import Lock, Package
from quorate.environments.projects import BUILD, LEFT_OUT
from quorate.errors import QuorateError
from quorate.lab import cache
from quorate.progress import Say

INTERPRETER = re.compile(rb"\A#!(/bin/sh\n'''exec' .*\n' '''|.*python.*)")
"""The first form is that for a long path."""


def collect(lock: Lock, packages: Sequence[Package], say: Say) -> list[Path]:
    """The archives of these packages. Only those that the cache lacks need the index. Raises QuorateError."""
    folder = cache.root() / "packages" / lock.release.name
    archives = {each: folder / f"{each.key}.tar.gz" for each in packages}
    try:
        folder.mkdir(parents=True, exist_ok=True)
        with cache.locked(folder / ".lock"):
            if missing := {each: path for each, path in archives.items() if not path.exists()}:
                say(f"downloading packages of OpenStack {lock.release.name}: {len(missing)}")
                shutil.rmtree(work := folder / ".new", ignore_errors=True)  # of a killed command
                work.mkdir()
                try:
                    _download(lock, missing, work)
                finally:
                    shutil.rmtree(work, ignore_errors=True)
    except OSError as error:
        todo = "A whole release needs 1.5 GiB there. XDG_CACHE_HOME chooses another folder."
        raise QuorateError(f"the packages can't be stored: {error.strerror}", where=str(folder), todo=todo) from None
    return [*archives.values()]


def _download(lock: Lock, archives: dict[Package, Path], work: Path) -> None:
    (wanted := work / "wanted").write_text("\n".join(each.requirement.replace("==", "===") for each in archives))
    (tools := work / "tools").write_text("\n".join(each.requirement for each in lock.needed([BUILD])))
    options = ("--no-deps", "--require-hashes", "--no-compile", f"--build-constraints={tools.as_uri()}")
    uv.pip(work, "install", *options, f"--prefix={work}/all", "-r", wanted, what="the packages can't be downloaded")
    found = work.glob("all/lib*/*/site-packages/*.dist-info/RECORD")
    records = {str(canonicalize_name(each.parent.name.partition("-")[0])): each for each in found}

    def store(package: Package) -> None:
        with (work / package.key).open("wb") as file:
            file.write(_packed(records[package.name], lock.release))
            file.flush()
            os.fsync(file)
        (work / package.key).rename(archives[package])

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(store, archives))


def _packed(record: Path, release: Release) -> bytes:
    library, packed = os.path.relpath(release.library, release.environment), io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz", compresslevel=1, format=tarfile.GNU_FORMAT) as archive:
        for path, *_ in csv.reader(record.read_text(encoding="utf-8").splitlines()):
            entry = tarfile.TarInfo(os.path.normpath(f"{library}/{path}"))
            if entry.name.startswith("..") or entry.name.endswith(".pyc") or re.match(LEFT_OUT, entry.name):
                continue
            content = (file := record.parent.parent / path).read_bytes()
            if entry.name.startswith("bin/"):
                content = INTERPRETER.sub(f"#!{release.python}".encode(), content)
            entry.size, entry.mode = len(content), 0o755 if file.stat().st_mode & 0o100 else 0o644
            archive.addfile(entry, io.BytesIO(content))
    return packed.getvalue()
