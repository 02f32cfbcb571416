"""The differences that a restore has left. `quorate status` lists each until it is solved."""

import dataclasses
import json
from collections.abc import Iterable
from pathlib import Path

from quorate.errors import InputError
from quorate.reconcile import differences
from quorate.reconcile.differences import DELETED_VOLUME, NEWER_VOLUME, Difference
from quorate.reconcile.reality import Reality
from quorate.reconcile.records import Records

FILE = "after-restore.json"
"""In the state folder."""


def read(folder: Path) -> list[Difference]:
    """The noted differences. Raises InputError."""
    try:
        return [Difference(**each) for each in json.loads((folder / FILE).read_bytes())]
    except FileNotFoundError:
        return []
    except (ValueError, TypeError):
        raise InputError("this file is damaged", where=str(folder / FILE), todo="Delete it.") from None


def add(folder: Path, found: Iterable[Difference]) -> None:
    """Notes more differences. Those of an interrupted restore stay, because a second one can't find them all."""
    if whole := {(each.kind, each.id): dataclasses.asdict(each) for each in (*read(folder), *found)}:
        (new := folder / f"{FILE}.new").write_text(json.dumps([*whole.values()], indent=2))
        new.replace(folder / FILE)


def unsolved(noted: Iterable[Difference], records: Records, reality: Reality) -> list[Difference]:
    """Those that still exist, or may exist on a silent compute node. Pure."""
    current = {(each.kind, each.id) for each in differences.of_servers(records, reality)}

    def exists(each: Difference) -> bool:
        if each.kind in (NEWER_VOLUME, DELETED_VOLUME):
            return (each.id in records.volumes) == (each.kind == DELETED_VOLUME)
        return (each.kind, each.id) in current or bool(reality.silent)

    return list(filter(exists, noted))
