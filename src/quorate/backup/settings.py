"""The cluster file and the state folder in a backup, for a machine that has neither.

They are one archive, `settings.age`. It is encrypted on the operator's machine, because it has secrets that no node
needs, such as the key of the backups.
"""

import asyncio
import contextlib
import gzip
import hashlib
import io
import os
import tarfile
from collections.abc import AsyncIterator, Mapping
from pathlib import Path

import pyrage

from quorate.backup.signed import Unusable, keys
from quorate.backup.targets import Target
from quorate.credentials import age
from quorate.errors import InputError
from quorate.lab import saved
from quorate.node.backups.signatures import ANOTHER
from quorate.node.backups.stored_images import SETTINGS

DATA, DESCRIPTION = "settings.age", SETTINGS
SUFFIX = ".settings"
"""`CLUSTER.settings/TIME/` has the archives for scheduled backups, one for each change."""
LEFT_OUT = ("backups", "downloads", "drills", "lab", "lab.new", "lab.old", saved.FOLDER)
"""Folders in the state folder: large, or of use on this machine alone."""


async def save(
    target: Target,
    path: str,
    file: Path,
    folder: Path,
    found: Mapping[str, str],
    key: bytes,
    own: Mapping[str, bytes] | None = None,
) -> None:
    """Adds the cluster file, its state folder, and texts that describe the running cluster to the backup `path`.

    `own` has more files by their paths beside the cluster file.
    """
    recipient = pyrage.x25519.Recipient.from_str(age.recipient(key))
    data = pyrage.encrypt(_pack(file, folder, found, own or {}), [recipient])
    about = keys(key).seal({"path": path, "sha256": hashlib.sha256(data).hexdigest()})
    await target.write(f"{path}/{DATA}", data)
    await target.write(f"{path}/{DESCRIPTION}", about)


def fingerprint(file: Path, folder: Path, own: Mapping[str, bytes]) -> str:
    """Changes with the cluster file, its own files, the secrets, the certificates and the locks of packages."""
    kept = [path for name in ("secrets", "tls", "tls-internal") for path in (folder / name).rglob("*")]
    kept += folder.glob("openstack-*.lock")
    contents = {str(path.relative_to(folder)): path.read_bytes() for path in kept if path.is_file()}
    return hashlib.sha256(repr((file.read_bytes(), sorted(contents.items()), sorted(own.items()))).encode()).hexdigest()


async def latest(target: Target, cluster: str, until: str = "") -> str:
    """The folder of the latest archive, or of the one that was current for the backup `until`. Raises Unusable."""
    found = await _archives(target, cluster)
    if earlier := [each for each in found if not until or each[0] <= until]:
        name, folder = max(earlier)
        return f"{folder}/{name}"
    raise Unusable(
        "no backup of this cluster has its cluster file",
        where=str(target.folder / cluster),
        todo="`quorate backup` adds it, and with a schedule `quorate apply`. Name another target with `--from`.",
    )


async def _archives(target: Target, cluster: str) -> list[tuple[str, str]]:
    """The name and the folder of each."""
    found = []
    for folder in (cluster, cluster + SUFFIX):
        view = await target.view(folder)
        found += [
            (name, folder) for name in await view.names(folder) if DESCRIPTION in await view.names(f"{folder}/{name}")
        ]
    return found


async def versions(target: Target, cluster: str, path: str, key: bytes, since: str) -> AsyncIterator[bytes]:
    """A file of the state folder as it was for the backup `since`, and in all later archives. Skips damaged ones."""
    found = sorted(await _archives(target, cluster))
    current = max((each for each in found if each[0] <= since), default=("", ""))
    for name, folder in (each for each in found if each >= current):
        with contextlib.suppress(Unusable):
            content = await _read(target, f"{folder}/{name}", key)
            with tarfile.open(fileobj=io.BytesIO(content)) as archive:
                for member in archive:
                    if member.name.partition("/")[2] == path and (file := archive.extractfile(member)):
                        yield file.read()


async def restore(target: Target, path: str, into: Path, key: bytes) -> list[Path]:
    """Writes the files of an archive into a folder, and returns the topmost ones.

    Raises:
        Unusable: the archive is missing, damaged or not ours.
        InputError: one of these files exists already.
    """
    return await asyncio.to_thread(_unpack, await _read(target, path, key), into)


async def _read(target: Target, path: str, key: bytes) -> bytes:
    where = str(target.folder / path)
    try:
        about = keys(key).unseal(await target.read(f"{path}/{DESCRIPTION}"), where, by_schedule=False)
        data = await target.read(f"{path}/{DATA}")
    except FileNotFoundError:
        raise Unusable("this backup doesn't have the cluster file", where=where, todo=ANOTHER) from None
    if (about["path"], about["sha256"]) != (path, hashlib.sha256(data).hexdigest()):
        raise Unusable("this backup's archive of settings was changed or damaged", where=where, todo=ANOTHER)
    content: bytes = pyrage.decrypt(data, [pyrage.x25519.Identity.from_str(each) for each in key.decode().split()])
    return content


def _unpack(content: bytes, into: Path) -> list[Path]:
    with tarfile.open(fileobj=io.BytesIO(content)) as archive:
        top = sorted({into / name.partition("/")[0] for name in archive.getnames()})
        if existing := [each for each in top if each.exists()]:
            raise InputError("this exists already", where=str(existing[0]), todo="Choose another folder with `--to`.")
        for member in archive:  # `extractall` has no `filter` in the Python of Debian 12
            path, file = into / member.name, member.isfile() and archive.extractfile(member)
            if not file or not path.resolve().is_relative_to(into.resolve()):
                raise Unusable(f"this backup's {member.name!r} is no file of the folder", where=str(into), todo=ANOTHER)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch(0o600)
            path.write_bytes(file.read())
            path.chmod(member.mode & 0o755 | 0o600)
            os.utime(path, (member.mtime, member.mtime))
    return top


def _pack(file: Path, folder: Path, found: Mapping[str, str], own: Mapping[str, bytes]) -> bytes:
    """A compressed archive: the cluster file, `own`, the state folder, and `found` in a folder of its own."""
    packed = io.BytesIO()
    # No times or owners of this machine. A link, for example to certificates elsewhere, becomes the file itself.
    with tarfile.open(fileobj=packed, mode="w", dereference=True) as archive:
        archive.add(file, file.name, filter=_neutral)
        kept = [each for each in folder.glob("*") if each.name not in LEFT_OUT]
        for path in sorted([*kept, *(inner for each in kept for inner in each.rglob("*"))]):
            if path.is_file() and path.suffix != ".lock":
                archive.add(path, f"{folder.name}/{path.relative_to(folder)}", filter=_neutral)
        texts = {f"{file.stem}.running/{name}": text.encode() for name, text in found.items()}
        for name, content in {**own, **texts}.items():
            about = tarfile.TarInfo(name)
            about.size, about.mode = len(content), 0o600
            archive.addfile(about, io.BytesIO(content))
    return gzip.compress(packed.getvalue())


def _neutral(about: tarfile.TarInfo) -> tarfile.TarInfo:
    about.uid = about.gid = 0
    about.uname = about.gname = ""
    return about
