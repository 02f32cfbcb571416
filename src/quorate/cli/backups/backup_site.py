"""What the commands of `backup` and `restore` share: options and texts."""

from collections.abc import Sequence
from typing import Annotated

import typer

from quorate import terminal
from quorate.backup import lost
from quorate.backup.catalogue import Backup, Rows

WHERE = "Default: `backup` in the cluster file, else `backups/` in the state folder."
From = Annotated[str | None, typer.Option("--from", metavar="TARGET", help=f"Where the backups are. {WHERE}")]
To = Annotated[str | None, typer.Option("--to", metavar="TARGET", help=f"A folder, `ssh://...` or `s3://...`. {WHERE}")]
Name = Annotated[
    str | None, typer.Argument(help="A backup, as in `backup list`. Default: the latest.", metavar="BACKUP")
]
Yes = Annotated[bool, typer.Option("--yes", help="Don't ask.")]


def rows_in(rows: Rows) -> int:
    """The number of rows in all tables."""
    return sum(sum(tables.values()) for tables in rows.values())


def readable(size: int) -> str:
    """A size in bytes, for people."""
    return f"{size / 1024**3:.1f} GiB" if size >= 1024**3 else f"{size / 1024**2:.1f} MiB"


def mention_lost(backups: Sequence[Backup]) -> None:
    """Names the backups of lost hosts whose data isn't in the latest backup."""
    if backups and (running := backups[-1].installations):
        for installation, last in lost.ends(backups, running).items():
            if installation not in running:
                terminal.out(
                    f"{lost.describe(last)} is the last backup of an earlier database. No later backup is known to "
                    f"have its data, so `keep` deletes none of its backups. `quorate restore --at latest` restores it."
                )
