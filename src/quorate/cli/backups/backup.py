"""`quorate backup`: protect the cloud's data against deletion and destruction."""

from collections.abc import Mapping
from typing import Any

import typer
from rich.table import Table

from quorate import terminal
from quorate.backup import catalogue, routine
from quorate.backup.catalogue import Backup, Unusable
from quorate.backup.site import open_site
from quorate.cli.backups.backup_extract import extract
from quorate.cli.backups.backup_site import From, Name, To, Yes, mention_lost, readable, rows_in
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Format, Output
from quorate.errors import HostError, InputError
from quorate.site import DEFAULT_FILE, Site
from quorate.terminal.styled import Screen

app = typer.Typer(invoke_without_command=True)


@app.callback()
def backup(
    context: typer.Context,
    to: To = None,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Back up the databases, the images and the cluster file; or use one of the commands below.

    The data leaves its node compressed and encrypted. Clients aren't interrupted.
    """
    if context.invoked_subcommand:
        given = [name for name in ("to", "file") if _is_given(context, name)]
        if given:
            right = "file" if "file" in given else "to" if context.invoked_subcommand == "logs" else "from"
            todo = f"Write `quorate backup {context.invoked_subcommand} --{right} ...`."
            raise InputError(f"`--{given[0]}` belongs after `{context.invoked_subcommand}`", todo=todo)
        return
    make(open_site(file), to)


def make(site: Site, to: str | None) -> None:
    """Makes a backup, and prints where it is."""

    def new_key(path: str) -> None:
        terminal.out(
            f"New key: {path}\n"
            "Without it, the backups can't be decrypted. Keep a copy in another place, but not with the backups."
        )

    folder, made = routine.make(site, to, progress(), new_key)
    terminal.out(f"{folder}: {readable(made.size)}, all changes until {made.moment}")


@app.command()
def logs(to: To = None, file: ClusterFile = DEFAULT_FILE) -> None:
    """Copy all changes since the last copy into the folder of the latest backup.

    Run it every minute. Then `quorate restore --at` works even after the loss of all nodes.
    """
    folder, time = routine.copy_changes(open_site(file), to)
    terminal.out(f"{folder}: all changes until {catalogue.moment(time)}")


@app.command("list")
def list_(file: ClusterFile = DEFAULT_FILE, source: From = None, output: Output = Format.TEXT) -> None:
    """List the backups, oldest first. Exit status 1 if there is no usable one."""
    site = open_site(file)
    folder, backups = routine.listing(site, source)
    found = list(backups.items())
    if output is Format.JSON:
        terminal.out_json([_as_json(*each) for each in found])
    elif not found:
        terminal.out(f"There is no backup of {site.cluster.name} in {folder}. `quorate backup` makes one.")
    else:
        table = Table("Backup", "Data until", "Size", "Restored", "Rows", box=None)
        if has_openstack := bool(site.cluster.services.identity):
            table.add_column("OpenStack")
        for name, each in found:
            if isinstance(each, Backup):
                rows = "-" if each.rows is None else str(rows_in(each.rows))
                releases = [", ".join(each.openstack)] if has_openstack else []
                table.add_row(name, each.moment, readable(each.size), readable(each.used), rows, *releases)
        Screen().print(table)
        for name, each in found:
            if isinstance(each, Unusable):
                terminal.out(f"{name} can't be used: {each.what}")
        mention_lost([each for _, each in found if isinstance(each, Backup)])
    raise typer.Exit(0 if any(isinstance(each, Backup) for _, each in found) else 1)


@app.command()
def verify(name: Name = None, file: ClusterFile = DEFAULT_FILE, source: From = None) -> None:
    """Restore a backup into a temporary MariaDB, check all tables and count their rows.

    The running database isn't used.
    Exit status 0: the backup is good. 1: it isn't, or it couldn't be verified.
    """
    chosen, rows = routine.verify(open_site(file), source, name, progress())
    counted = "The row counts are those of the time of the backup." if chosen.rows is not None else ""
    tables = sum(map(len, rows.values()))
    terminal.out(
        f"{chosen.name} is good: databases: {len(rows)}, tables: {tables}, rows: {rows_in(rows)}. {counted}".rstrip()
    )


@app.command()
def clean(yes: Yes = False, file: ClusterFile = DEFAULT_FILE) -> None:
    """Delete what `restore` has left: replaced databases, and each temporary MariaDB. Shows them, and asks."""

    def confirm(kept: Mapping[str, int]) -> None:
        for name, size in kept.items():
            terminal.out(f"  {name}: {readable(size)}")
        if kept and not yes:
            typer.confirm("Delete these replaced databases? They can't be restored", abort=True)

    deleted, results = routine.clean(open_site(file), confirm)
    for name, result in results:
        if isinstance(result, HostError):
            terminal.note(f"A temporary MariaDB may remain on {name}. {result}")
        else:
            terminal.out(f"Deleted the temporary MariaDB on {name}, {result}.")
    terminal.out(f"Replaced databases deleted: {deleted}")


app.command()(extract)


def _as_json(name: str, found: Backup | Unusable) -> dict[str, Any]:
    if isinstance(found, Unusable):
        return {"name": name, "usable": False, "problem": found.what}
    keys = ("time", "version", "size", "used", "rows", "openstack")
    return {"name": name, "usable": True, **{key: getattr(found, key) for key in keys}}


def _is_given(context: typer.Context, name: str) -> bool:
    source = context.get_parameter_source(name)
    return source is not None and source.name == "COMMANDLINE"
