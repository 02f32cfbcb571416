"""`quorate backup extract`: the cluster file and state folder from a backup, on a machine that has neither."""

from pathlib import Path
from typing import Annotated

import typer

from quorate import terminal
from quorate.backup import extracting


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
    written = extracting.extract(source, key, cluster, name, to)
    for each in written:
        terminal.out(f"Written: {each}")
    (file,) = (each for each in written if not each.is_dir())
    terminal.out(
        "For new hosts, run `quorate apply`, then `quorate restore`:\n"
        f"  quorate apply --file {file}\n  quorate restore --at latest --file {file} --from {source}"
    )
