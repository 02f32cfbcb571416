"""`quorate restore`: replace databases or single tables by those of a backup, or look at its data."""

import enum
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Annotated

import typer
from rich.table import Table

from quorate import terminal
from quorate.backup import catalogue, restoring, selection
from quorate.backup.catalogue import Backup
from quorate.backup.cloud import Prospect
from quorate.backup.scratch import Comparison
from quorate.backup.selection import Selection
from quorate.backup.site import open_site
from quorate.cli import moment
from quorate.cli.backups.backup_site import From, Name, Yes, mention_lost
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile
from quorate.errors import InputError
from quorate.site import DEFAULT_FILE
from quorate.terminal.styled import Screen

LATEST = "latest"
"""The value of `--at` for everything that was copied from lost hosts."""
MOST_SHOWN = 20


class Into(enum.StrEnum):
    """Where a backup can be restored, apart from the running database."""

    SCRATCH = "scratch"


def restore(
    name: Name = None,
    databases: Annotated[
        list[str] | None,
        typer.Option("--database", metavar="NAME", help="Restore only this database. Can be repeated. Default: all."),
    ] = None,
    tables: Annotated[
        list[str] | None,
        typer.Option("--table", metavar="DATABASE.TABLE", help="Restore only this table. Can be repeated."),
    ] = None,
    into: Annotated[
        Into | None, typer.Option("--into", help="Restore into a temporary MariaDB instead, for inspection.")
    ] = None,
    at: Annotated[
        str | None,
        typer.Option(
            "--at",
            metavar="TIME",
            help="Restore this second, not the time of a backup: 2027-02-01T03:00Z. After the loss of all hosts, "
            f"`{LATEST}` restores everything that was copied from them.",
        ),
    ] = None,
    yes: Yes = False,
    file: ClusterFile = DEFAULT_FILE,
    source: From = None,
) -> None:
    """Replace databases by those of a backup. The replaced ones are kept until `quorate backup clean`.

    Shows what will be replaced, and asks before it changes anything. The
    database keeps running. An interrupted restore can be repeated.
    """
    until = moment.parse(at, datetime.now(UTC)) if at and at != LATEST else None
    wanted = selection.parse(tables or ())
    if databases and tables:
        raise InputError("a restore replaces either databases or tables", todo="Leave out `--database` or `--table`.")
    if into and (databases or tables):
        todo = f"Leave out `--{'database' if databases else 'table'}`."
        raise InputError("a temporary MariaDB always has all databases", where="--into", todo=todo)
    planned = restoring.plan(
        open_site(file), source, name, until.timestamp() if until else None, progress(), is_last=at == LATEST
    )
    if planned.until:
        what = moment.describe(until) if until else f"everything until {catalogue.moment(planned.until)}"
        terminal.out(f"Restore {what}: backup {planned.chosen.name}, and the changes after it")
    elif name is None:
        copied, backups = planned.left_out()
        if copied:
            terminal.out(
                f"Later changes aren't restored. They were copied until {catalogue.moment(copied)}: see `--at`."
            )
        mention_lost(backups)
    if into:
        scratch = planned.inspect()
        terminal.out(
            f"On {scratch.host.name}, as root: mariadb --socket={scratch.socket}\n"
            "`quorate backup clean` deletes this temporary MariaDB. The next `--into scratch` replaces it."
        )
    else:
        planned.replace(databases or (), wanted, _Terminal(wanted, yes))


@dataclass(frozen=True)
class _Terminal:
    """See `quorate.backup.restoring.Operator`."""

    tables: Sequence[tuple[str, str]]
    yes: bool

    def confirm(self, chosen: Backup, found: Comparison, selected: Selection, prospect: Prospect) -> None:
        if self.tables:
            _show_tables(chosen, found, self.tables)
        else:
            _show(chosen, found, selected.databases)
        _show_prospect(prospect)
        if not self.yes:
            typer.confirm(f"Replace these {'tables' if self.tables else 'databases'}?", abort=True)

    def tell(self, line: str) -> None:
        terminal.out(line)

    def warn(self, line: str) -> None:
        terminal.note(line)


def _show(chosen: Backup, found: Comparison, names: Sequence[str]) -> None:
    table = Table("Database", "In use", chosen.moment, box=None)
    for name in names:
        live = found.live.get(name)
        table.add_row(name, "missing" if live is None else _contents(live), _contents(found.backup[name]))
    Screen().print(table)
    differing = [
        f"  {name}.{each}: {_rows(found.live.get(name, {}).get(each))} now, {_rows(found.backup[name].get(each))} then"
        for name in names
        for each in sorted({*found.live.get(name, {}), *found.backup[name]})
        if found.live.get(name, {}).get(each) != found.backup[name].get(each)
    ]
    if differing:
        terminal.out("Tables with another number of rows:")
        terminal.out("\n".join(differing[:MOST_SHOWN]))
        if len(differing) > MOST_SHOWN:
            terminal.out(f"  and {len(differing) - MOST_SHOWN} more")
    terminal.out("Everything written to these databases since then is replaced, too.")
    if others := [name for name in found.live if name not in names]:
        terminal.out(f"These stay as they are: {', '.join(others)}")


def _show_tables(chosen: Backup, found: Comparison, tables: Sequence[tuple[str, str]]) -> None:
    table = Table("Table", "Rows in use", chosen.moment, box=None)
    for name, each in tables:
        table.add_row(f"{name}.{each}", _rows(found.live[name].get(each)), _rows(found.backup[name][each]))
    Screen().print(table)
    terminal.out("Everything written to these tables since then is replaced, too. All others stay as they are.")


def _contents(tables: Mapping[str, int]) -> str:
    return f"tables: {len(tables)}, rows: {sum(tables.values())}"


def _rows(number: int | None) -> str:
    return "missing" if number is None else str(number)


def _show_prospect(prospect: Prospect) -> None:
    if texts := [terminal.one_line(each.text) for each in prospect.corrections if each.text]:
        terminal.out("Quorate corrects these records:", *texts, sep="\n  ")
    if texts := [terminal.one_line(each.text) for each in prospect.differences]:
        terminal.out("These differences will remain:", *texts, sep="\n  ")
    if prospect.silent:
        terminal.out(
            f"No answer from {', '.join(prospect.silent)}. Servers there can't be compared: Nova may stop them, or "
            "start a second copy on an earlier host."
        )
