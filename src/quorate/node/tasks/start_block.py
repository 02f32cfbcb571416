"""Keeps units from starting while their packages are installed. The request is a list of their names.

A unit doesn't start while FOLDER has a file with its name, and systemd treats such a start as successful
(systemd.unit(5)). Masking doesn't work: some packages enable their unit, which fails for a masked one. Everything is in
/run, so a reboot ends a block after an interruption. A policy-rc.d would stay.

The conditions stay until that reboot. With one file for all units, a later installation would block them again.
"""

import json
import subprocess
import sys
from pathlib import Path

FOLDER, UNITS = "/run/quorate-blocked", "/run/systemd/system"
RELEASE = ("rm", "-rf", "--", FOLDER, "/run/quorate/installing")
"""Ends all blocks. The second path is that of earlier releases."""


def block(units: list[str]) -> None:
    """Blocks them until `RELEASE` runs. They needn't exist yet."""
    Path(FOLDER).mkdir(exist_ok=True)
    for unit in units:
        Path(FOLDER, unit).touch()
        (settings := Path(UNITS, f"{unit}.d")).mkdir(parents=True, exist_ok=True)
        (settings / "quorate-hold.conf").write_text(f"[Unit]\nConditionPathExists=!{FOLDER}/{unit}\n")
    subprocess.check_call(["systemctl", "daemon-reload"])


if __name__ == "__main__":
    block(json.load(sys.stdin))
    sys.stdout.write("{}")
