"""The backups of databases that were lost with their hosts. Pure.

New hosts have a new installation (`node/backups/installations.py`). Its backups have nothing of the lost one until a
restore.
"""

from collections.abc import Iterable, Mapping, Sequence

from quorate.backup.catalogue import Backup, Incomplete, Unusable, new_name
from quorate.node.backups import installations


def installation(backup: Backup, others: Iterable[Backup], running: Sequence[int]) -> int:
    """The installation of a backup."""
    known = {*running, *(each for other in others for each in other.installations)}
    return installations.of_backup(backup.installations, backup.time, known)


def ends(backups: Sequence[Backup], running: Sequence[int]) -> dict[int, Backup]:
    """The last backup of each earlier installation, unless its data is in a backup of another earlier one."""
    known = {*running, *(each for backup in backups for each in backup.installations)}
    last = {installations.of_backup(each.installations, each.time, known): each for each in backups}
    last.pop(running[0], None)
    restored = {each for backup in last.values() for each in backup.installations[1:]}
    return {each: backup for each, backup in last.items() if each not in restored}


def choose(found: Mapping[str, Backup | Unusable], running: Sequence[int], where: str) -> Backup:
    """The backup with the latest data from before the running installation. Raises Unusable in doubt."""
    backups = [each for each in found.values() if isinstance(each, Backup)]
    candidates = sorted(ends(backups, running).values(), key=lambda each: each.name)
    after = candidates[-1].name if candidates else ""
    own = new_name(running[0])
    for name, each in found.items():
        if isinstance(each, Unusable) and not isinstance(each, Incomplete) and after < name < own:
            raise each  # it may be the last one of the lost hosts
    if not candidates:
        raise Unusable(
            "there is no backup of an earlier database",
            where=where,
            means="All backups are of the running database.",
            todo="Name the moment to restore: `--at TIME`.",
        )
    if len(candidates) > 1:
        raise Unusable(
            "there are backups of several lost databases: " + "; ".join(map(describe, candidates)),
            where=where,
            means="None is known to have the data of another. New hosts may have been lost before their restore.",
            todo="Name one: `quorate restore BACKUP --at latest`. `--into scratch` shows its data.",
        )
    return candidates[0]


def describe(backup: Backup) -> str:
    """A backup with its amount of data."""
    rows = "" if backup.rows is None else f", rows: {sum(sum(each.values()) for each in backup.rows.values())}"
    return f"{backup.name} ({backup.used >> 20} MiB{rows})"
