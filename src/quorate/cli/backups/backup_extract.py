"""`quorate backup extract`: the cluster file and state folder from a backup, on a machine that has neither."""

import asyncio
from pathlib import Path
from typing import Annotated

import typer

from quorate import terminal
from quorate.backup import settings
from quorate.backup.folders import Folder
from quorate.backup.signed import Unusable
from quorate.backup.targets import Target
from quorate.credentials import age
from quorate.errors import InputError


def extract(
    source: Annotated[Path, typer.Option("--from", metavar="FOLDER", help="The folder with the backups.")],
    key: Annotated[Path, typer.Option("--key", metavar="FILE", help="The key of the backups, `backup-key`.")],
    name: Annotated[
        str | None, typer.Argument(help="A backup. Default: the latest with these files.", metavar="BACKUP")
    ] = None,
    cluster: Annotated[
        str | None, typer.Option("--cluster", metavar="NAME", help="Needed if the folder has backups of several.")
    ] = None,
    to: Annotated[Path, typer.Option("--to", metavar="FOLDER", help="Where the files are written.")] = Path(),
) -> None:
    """Write the cluster file and its state folder, with all secrets. For a new machine, after the old one is lost.

    Existing files are never replaced.
    """
    target, secret = Folder(source.absolute()), _read(key)

    async def work() -> list[Path]:
        found = cluster or await _only_cluster(target)
        until = Path(name or "").name
        if until and until not in [*await target.names(found), *await target.names(found + settings.SUFFIX)]:
            raise Unusable("no such backup", where=str(target.folder / found / until), todo="Name one of that folder.")
        return await settings.restore(target, await settings.latest(target, found, until), to, secret)

    written = asyncio.run(work())
    for each in written:
        terminal.out(f"Written: {each}")
    (file,) = (each for each in written if not each.is_dir())
    terminal.out(
        "For new hosts, run `quorate apply`, then `quorate restore`:\n"
        f"  quorate apply --file {file}\n  quorate restore --at latest --file {file} --from {source}"
    )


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
