"""Whether a backup was restored and checked in the last two weeks. `quorate status` and `quorate check` report it.

`quorate backup verify` records its result in the state folder. With a schedule, the nodes verify a backup each week
(`quorate.node.backups.verification`), and `quorate status` copies their latest success there.
"""

import contextlib
from pathlib import Path

from quorate.backup import records
from quorate.backup.signed import Unusable

KEY, RECORD = "secrets/backup-key", "backup-verified.json"
LONGEST = 14
"""Days."""


def recorded(folder: Path) -> contextlib.AbstractContextManager[None]:
    """Records whether a backup is good. Other failures, for example of the network, say nothing about it."""
    return records.recorded(folder / RECORD, Unusable)


def observed(folder: Path, moment: float) -> None:
    """Records a node's successful verification. A failure stays: nodes don't test the key in the state folder."""
    checked, failure = records.read(folder / RECORD) or (0, "")
    if moment > checked and not failure:
        records.write(folder / RECORD, moment, "")


def problem(folder: Path, now: float) -> str:
    """Why no backup is known to be good. Empty if one is, or if this state folder has no key of backups."""
    try:
        made = (folder / KEY).stat().st_mtime
    except OSError:
        return ""
    checked, failure = records.read(folder / RECORD) or (made, "")  # the first backup was made then
    if failure:
        return f"the last verified backup can't be restored: {failure}"
    days = int((now - checked) / 86400)
    return f"no backup has been verified for {days} days" if days > LONGEST else ""
