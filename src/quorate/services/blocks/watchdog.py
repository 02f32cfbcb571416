"""A watchdog on each host with `watched` units, such as OVN, memcached and libvirt (`quorate.node.units.watchdog`).

Pacemaker doesn't manage these units, so no monitor would notice a suspended process.
"""

from collections.abc import Mapping, Sequence

from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import Part, Unit, join, with_unit

UNIT, PROGRAM = "quorate-watchdog.service", "/usr/lib/quorate/watchdog"
INTERVAL = 10
"""Seconds between two checks. A process is killed after 10 to 20."""


def blueprint(units: Mapping[str, Sequence[Unit]]) -> Part:
    """The watchdogs for these units, which are by host."""
    watched = {host: [unit.name for unit in own if unit.watched] for host, own in units.items()}
    program = launcher(PROGRAM, "units/watchdog", restarts=(UNIT,))
    return join(with_unit(UNIT, _unit(names), {host: (program,)}) for host, names in watched.items() if names)


def _unit(units: Sequence[str]) -> str:
    folders = "".join(f" \\\n    /sys/fs/cgroup/system.slice/{unit}" for unit in units)
    return f"""\
[Unit]
Description=Kills suspended processes of units that Pacemaker doesn't manage
StartLimitIntervalSec=0

[Service]
ExecStart={PROGRAM} {INTERVAL}{folders}
Restart=always
RestartSec=5
CapabilityBoundingSet=CAP_KILL
NoNewPrivileges=yes
ProtectSystem=strict

[Install]
WantedBy=multi-user.target
"""
