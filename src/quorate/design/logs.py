"""Bounds the log files of Pacemaker, Open vSwitch and libvirt. Other programs write to the journal.

Their packages have rules for logrotate, but only libvirt requires it. Its own timer runs daily. That is too seldom
for a limit of size, and it doesn't run between the installation and the next boot.
"""

from quorate.cluster.model import Cluster
from quorate.services.parts import Part, join, with_unit

UNIT = "quorate-logs.timer"
UNIT_FILE = """\
[Timer]
Unit=logrotate.service
OnActiveSec=1h
OnUnitInactiveSec=1h

[Install]
WantedBy=timers.target
"""


def rotation(cluster: Cluster) -> Part:
    """An hourly run of logrotate on all hosts."""
    timers = with_unit(UNIT, UNIT_FILE, dict.fromkeys(cluster.all_hosts, ()))
    return join([timers, Part(packages=dict.fromkeys(cluster.nodes, ("logrotate",)))])
