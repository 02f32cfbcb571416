"""Which scheduled backups `keep` deletes. It only calculates.

Age alone is no reason. After the loss of all hosts, new ones back up an empty database, and any backup may be damaged.
So a backup is deleted only if a verified one has data of the same installation (`installations`), and that one stays.
"""

from __future__ import annotations

from dataclasses import dataclass

from quorate.node.backups import installations

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Sequence


@dataclass(frozen=True)
class Saved:
    """A complete backup."""

    name: str
    time: float
    is_scheduled: bool
    """Whether it has the signature of the schedule. Nodes delete no others."""
    installations: Sequence[int] = ()
    """Its own, then those that were restored into it. Empty if an earlier release has made it."""
    is_verified: bool = False


def last_verified(backups: Sequence[Saved], running: int) -> Saved | None:
    """The latest verified backup of the running installation."""
    return next((each for each in reversed(backups) if each.is_verified and running in each.installations[:1]), None)


def unneeded(backups: Sequence[Saved], running: int, before: float) -> list[str]:
    """The backups to delete, of those that are older than `before`. Both lists begin with the oldest.

    The latest two stay, because changes may still be added to both.
    """
    if not (good := last_verified(backups, running)):
        return []
    known = {each for backup in backups for each in backup.installations}
    return [
        each.name
        for each in backups[:-2]
        if each.is_scheduled
        and each.time < before
        and each is not good
        and installations.of_backup(each.installations, each.time, known) in good.installations
    ]
