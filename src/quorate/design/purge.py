"""The daily removal of deleted rows, with `purge_after`.

The commands are idempotent. So each controller runs those of its own services, at a time of its own, and none has to
take over from another.
"""

import json

from quorate.cluster.model import Cluster
from quorate.cluster.releases import Release
from quorate.services import SERVICES
from quorate.services.blocks.node_programs import launcher
from quorate.services.declaration import Command
from quorate.services.parts import File, Part, Unit

SERVICE, UNIT = "quorate-purge.service", "quorate-purge.timer"
PROGRAM, SETTINGS = "/usr/lib/quorate/purge", "/etc/quorate/purge.json"
APART = 40
"""Minutes between two controllers. A run ends before the next one begins, and the next continues its work."""
SERVICE_FILE = f"""\
[Unit]
Description=Removes old deleted rows from OpenStack's databases

[Service]
Type=oneshot
ExecStart={PROGRAM} {SETTINGS}
TimeoutStartSec={APART - 2}min
Nice=15
"""


def schedule(cluster: Cluster) -> Part:
    """The timers, from 02:00 UTC."""
    if not cluster.purge_after:
        return Part()
    files: dict[str, tuple[File, ...]] = {}
    for index, host in enumerate(cluster.nodes):
        own = (name for name, each in cluster.services.declared().items() if host in each.on)
        commands = [
            [_words(each, cluster.release_of(name)), each.successes] for name in own for each in SERVICES[name].purge
        ]
        hour, minute = divmod(120 + index * APART, 60)
        timer = f"[Timer]\nOnCalendar={hour:02}:{minute:02} UTC\n\n[Install]\nWantedBy=timers.target\n"
        files[host] = (
            launcher(PROGRAM, "units/purge"),
            File(SETTINGS, (json.dumps({"days": cluster.purge_after.days, "commands": commands}, indent=1),)),
            File(f"/etc/systemd/system/{SERVICE}", (SERVICE_FILE,)),
            File(f"/etc/systemd/system/{UNIT}", (timer,), restarts=(UNIT,)),
        )
    return Part(files=files, units=dict.fromkeys(files, (Unit(UNIT, enabled=True),)))


def _words(command: Command, release: Release) -> list[str]:
    return [*command.under, *(("env", *release.variables) if release.variables else ()), *command.words]
