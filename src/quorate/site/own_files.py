"""Reads the folders with a site's own files for services (`files` in the cluster file)."""

import re
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

from quorate.cluster.findings import Problem, quoted
from quorate.cluster.model import Api, Cluster

LARGEST = 8 << 20
"""Bytes of all files in one folder."""
MOST = 1000


def with_contents(cluster: Cluster, beside: Path) -> tuple[Cluster, list[Problem]]:
    """The cluster with the content of its folders. `beside` is the folder of the cluster file."""
    problems: list[Problem] = []
    changed: dict[str, Api] = {}
    for name, service in cluster.services.declared().items():
        if isinstance(service, Api) and service.files:
            try:
                contents = dict(_contents(beside / service.files))
            except ValueError as error:
                todo = "Correct the path, which is relative to the cluster file; or remove the key."
                problems.append(Problem("bad-folder", ("services", name, "files"), str(error), todo=todo))
                continue
            changed[name.replace("-", "_")] = service.model_copy(update={"contents": contents})
    return cluster.model_copy(update={"services": cluster.services.model_copy(update=changed)}), problems


def _contents(folder: Path) -> Iterator[tuple[str, bytes]]:
    """The files by their paths. Hidden files and the copies that editors make are left out.

    Raises ValueError with the reason, as a sentence.
    """
    if not folder.is_dir():
        raise ValueError(f"{quoted(str(folder), 100)} {'is no folder' if folder.exists() else 'does not exist'}")
    resolved = folder.resolve()
    if any(each.suffix == ".quorate" for each in (resolved, *resolved.parents, *folder.rglob("*.quorate"))):
        raise ValueError(f"{quoted(str(folder), 100)} contains the secrets of a cluster, which can't be own files")
    size = 0
    for count, path in enumerate(sorted(folder.rglob("*"))):
        name = path.relative_to(folder).as_posix()
        if re.search(r"(^|/)\.|~$|\.sw[op]$", name) or (path.is_dir() and not path.is_symlink()):
            continue
        if not path.is_file() or not re.fullmatch(r"[\w./ @+-]+", name):
            raise ValueError(f"{quoted(name, 100)} in {quoted(str(folder), 100)} can't be installed as a file")
        try:
            size += path.stat().st_size
            if size > LARGEST or count > MOST:
                raise ValueError(f"{quoted(str(folder), 100)} has more than {MOST} files or {LARGEST >> 20} MiB")
            yield name, path.read_bytes()
        except OSError as error:
            raise ValueError(f"{quoted(str(path), 100)} can't be read: {error.strerror}") from None


def by_relative_path(cluster: Cluster) -> dict[str, bytes]:
    """All own files by their paths beside the cluster file, without those of folders elsewhere."""
    folders = {
        PurePosixPath(service.files): service.contents
        for service in cluster.services.declared().values()
        if isinstance(service, Api) and service.files
    }
    return {
        str(folder / name): content
        for folder, contents in folders.items()
        if not folder.is_absolute() and ".." not in folder.parts
        for name, content in contents.items()
    }
