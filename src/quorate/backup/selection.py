"""What a restore replaces: whole databases, or single tables. Pure.

MariaDB changes foreign keys together with the name of a table that they refer to. So a key in a table that stays would
follow the replaced table. Such a table must be replaced, too.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from quorate.backup.catalogue import Backup
from quorate.backup.scratch import Comparison
from quorate.cluster.findings import suggestion
from quorate.errors import InputError, Refused
from quorate.services.declaration import Table

COPY = "Restore into a temporary MariaDB with `--into scratch`, and copy the rows that you need."


@dataclass(frozen=True)
class Selection:
    """The databases to replace."""

    databases: tuple[str, ...]
    tables: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By database: the only tables to replace. Of other databases all are."""

    def __str__(self) -> str:
        return ", ".join(
            f"{name}.{table}" if table else name for name in self.databases for table in self.tables.get(name, ("",))
        )

    def __contains__(self, table: Table) -> bool:
        name, own = table
        return name in self.databases and (name not in self.tables or own in self.tables[name])


def parse(written: Iterable[str]) -> list[Table]:
    """Reads the values of `--table`. Raises InputError."""
    found = []
    for each in written:
        database, _, table = each.partition(".")
        if not database or not table:
            raise InputError(
                f"`{each}` doesn't have the form DATABASE.TABLE",
                where="--table",
                todo="Write both names: `keystone.user`.",
            )
        found.append((database, table))
    return list(dict.fromkeys(found))


def of_databases(found: Comparison, names: Sequence[str], chosen: Backup) -> Selection:
    """These databases, or all of the backup. Raises InputError, Refused."""
    if not found.backup:
        raise InputError("this backup has no databases", where=chosen.name)
    for name in names:
        if name not in found.backup:
            todo = suggestion(name, found.backup)
            raise InputError(f"`{name}` isn't in backup {chosen.name}", where="--database", todo=todo)
    selected = Selection(tuple(dict.fromkeys(names or found.backup)))
    if fixed := [f"{name} ({found.fixed[name]})" for name in selected.databases if name in found.fixed]:
        raise Refused(
            f"these databases have objects that can't be exchanged: {', '.join(fixed)}",
            means="Nothing was changed.",
            todo="Choose others with `--database`, or use `--into scratch` and copy the data yourself.",
        )
    present = {
        (name, table)
        for name in selected.databases
        for side in (found.live, found.backup)
        for table in side.get(name, ())
    }
    if others := _bound(found, present):
        raise _incomplete(found, present, others, dict.fromkeys(f"--database {name}" for name, _ in others))
    return selected


def of_tables(found: Comparison, wanted: Sequence[Table], chosen: Backup) -> Selection:
    """These tables. Raises InputError, Refused."""
    for name, table in wanted:
        written = f"{name}.{table}"
        if table not in found.backup.get(name, ()):
            known = [f"{name}.{each}" for each in found.backup.get(name, ())] or list(found.backup)
            what = f"`{written}` isn't in backup {chosen.name}"
            raise InputError(what, where="--table", todo=suggestion(written, known))
        if name not in found.live:
            what, todo = f"the database {name} no longer exists", f"Restore all of it: `--database {name}`."
            raise InputError(what, where=f"--table {written}", todo=todo)
        if (name, table) in found.triggers:
            raise Refused(f"{written} has triggers, so it can't be exchanged", means="Nothing was changed.", todo=COPY)
    if others := _bound(found, wanted):
        raise _incomplete(found, wanted, others, [f"--table {name}.{table}" for name, table in others])
    databases = dict.fromkeys(name for name, _ in wanted)
    return Selection(
        tuple(databases), {name: tuple(table for other, table in wanted if other == name) for name in databases}
    )


def _bound(found: Comparison, wanted: Collection[Table]) -> list[Table]:
    """The tables that must be replaced together with these, because of foreign keys."""
    together = set(wanted)
    while more := {other for other, _, _ in _ties(found, together)} - together:
        together |= more
    return sorted(together - set(wanted))


def _ties(found: Comparison, tables: Collection[Table]) -> Iterable[tuple[Table, Table, Table]]:
    """Foreign keys between these tables and others: the other table, and the two ends of the key."""

    def is_there(table: Table) -> bool:
        return table[1] in found.live.get(table[0], ())

    for child, parent in sorted(found.keys.live):
        if parent in tables and is_there(parent) and is_there(child):
            yield child, child, parent
    for child, parent in sorted(found.keys.backup):
        if child in tables and not is_there(parent):
            yield parent, child, parent


def _incomplete(
    found: Comparison, wanted: Collection[Table], others: Sequence[Table], options: Iterable[str]
) -> InputError:
    """The message for tables that can't be replaced without others."""
    child, parent = next((child, parent) for other, child, parent in _ties(found, wanted) if other not in wanted)
    missing = [f"{name}.{table}" for name, table in others if table not in found.backup.get(name, ())]
    lost = "" if parent[1] in found.live.get(parent[0], ()) else ", which no longer exists"
    return InputError(
        f"{'.'.join(child)} refers to {'.'.join(parent)}{lost}",
        means="MariaDB can exchange tables only together with those that refer to them. Nothing was changed.",
        todo=f"The backup doesn't have {' and '.join(missing)}. {COPY}"
        if missing
        else f"Restore the others, too: {' '.join(options)}",
    )
