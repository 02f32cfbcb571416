"""A controller gives up the work that it can't do, as long as the others can.

    no store of images    HAProxy's checks of its Glance fail (`quorate.services.image`)
    no store of volumes   a node attribute moves Cinder's volume service
    no root file system   the node goes into standby, and stops its servers of OVN

One broker with a full disk blocks all publishers, and one such Galera server can stall all writes. The attributes
are transient, and each has a mark in /run. Both survive a restart of the monitor, but not a reboot.
"""

import os
import subprocess
import sys
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from quorate.node.health import marks
from quorate.node.health.conditions import UNKNOWN, Condition
from quorate.node.shared.members import can_be_spared

IMAGES, VOLUMES, ROOT = map(marks.lost, ("image-api", "block-storage-volume", "root"))
ATTRIBUTE = "store-volumes"


def follow(settings: Mapping[str, Any], conditions: Iterable[Condition]) -> list[str]:
    """Makes the changes that are due, and returns the errors.

    It repeats the attributes, because Pacemaker forgets them at its restart.
    """
    own, errors = {(each.kind, each.name): each for each in conditions if each.host == settings["name"]}, []
    for key, mark in ((("store", "images"), IMAGES), (("store", "volumes"), VOLUMES), (("root", ""), ROOT)):
        if key not in own or own[key].state == UNKNOWN:
            continue
        try:
            is_due = own[key].is_local and (mark != ROOT or can_be_spared(settings["name"]))
            if is_due and not os.path.exists(mark):
                print(f"giving up work: {own[key].text}", file=sys.stderr)
                open(mark, "w").close()
            if os.path.exists(mark):
                _set(mark, settings["own_units"], is_lost=is_due)
                if not is_due:
                    os.unlink(mark)
        except (subprocess.SubprocessError, OSError) as error:  # without Pacemaker
            errors.append(f"{error} {getattr(error, 'stderr', None) or ''}".strip())
    return errors


def _set(mark: str, units: Collection[str], *, is_lost: bool) -> None:
    if mark == ROOT and units:
        _run("systemctl", "--no-block", "stop" if is_lost else "start", *units)
    if mark != IMAGES:
        name, value = ("standby", "on") if mark == ROOT else (ATTRIBUTE, "0")
        _run("attrd_updater", f"--name={name}", f"--update={value}" if is_lost else "--delete")


def _run(*words: str) -> None:
    subprocess.run(words, capture_output=True, text=True, timeout=20, check=True)
