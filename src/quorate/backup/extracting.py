"""Gets the cluster file and the state folder from a backup, on a machine that has only the key."""

import asyncio
from pathlib import Path

from quorate.backup import settings
from quorate.backup.folders import Folder
from quorate.backup.signed import Unusable
from quorate.backup.targets import Target
from quorate.credentials import age
from quorate.errors import InputError


def extract(source: Path, key: Path, cluster: str | None, name: str | None, to: Path) -> list[Path]:
    """Writes the files of the backup `name`, by default the latest, and returns the topmost ones.

    Raises InputError, Unusable.
    """
    target, secret = Folder(source.absolute()), _read(key)

    async def work() -> list[Path]:
        found = cluster or await _only_cluster(target)
        until = Path(name or "").name
        if until and until not in [*await target.names(found), *await target.names(found + settings.SUFFIX)]:
            raise Unusable("no such backup", where=str(target.folder / found / until), todo="Name one of that folder.")
        return await settings.restore(target, await settings.latest(target, found, until), to, secret)

    return asyncio.run(work())


def _read(path: Path) -> bytes:
    """The secret key. Raises InputError."""
    try:
        key = path.read_bytes().strip()
    except OSError as error:
        raise InputError(f"the key can't be read: {error.strerror}", where=str(path)) from None
    try:
        if age.PATTERN.fullmatch(key) and age.public(key):
            return key
    except ValueError:
        pass  # the checksum is wrong
    raise InputError(
        "this isn't a key of backups",
        where=str(path),
        todo="Name the copy of `secrets/backup-key`. Its text begins with `AGE-SECRET-KEY-1`.",
    )


async def _only_cluster(target: Target) -> str:
    names = [name for name in await target.names("") if "." not in name]  # not CLUSTER.images or CLUSTER.settings
    if len(names) == 1:
        return names[0]
    if not names:
        raise Unusable("there are no backups here", where=str(target.folder), todo="Name another folder with `--from`.")
    raise InputError(
        f"this folder has backups of several clusters: {', '.join(names)}",
        where=str(target.folder),
        todo="Choose one with `--cluster`.",
    )
