"""Bounds the log files of Pacemaker, Open vSwitch and libvirt, and the audit trail. Others write to the journal.

Those packages have rules for logrotate, but only libvirt requires it. Its own timer runs daily. That is too seldom
for a limit of size, and it doesn't run between the installation and the next boot.
"""

from quorate.cluster.model import Cluster
from quorate.node.shared import trail
from quorate.services.parts import File, Part, join, with_unit

UNIT = "quorate-logs.timer"
UNIT_FILE = """\
[Timer]
Unit=logrotate.service
OnActiveSec=1h
OnUnitInactiveSec=1h

[Install]
WantedBy=timers.target
"""

AUDIT_SIZES = {trail.LOGINS: "1G", trail.CHANGES: "256M"}
AUDIT_UNIT = "quorate-audit.service"
AUDIT_UNIT_FILE = f"""\
[Unit]
Description=The journals of Quorate's audit trail
# These sockets stop unless a unit wants them.
Wants={" ".join(f"systemd-journald@{each}.socket" for each in AUDIT_SIZES)}

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/bin/true

[Install]
WantedBy=multi-user.target
"""
JOURNAL = """\
[Journal]
Storage=persistent
SystemMaxUse={}
SyncIntervalSec=5s
RateLimitBurst=0
"""


def rotation(cluster: Cluster) -> Part:
    """An hourly run of logrotate on all hosts, and the journals of the audit trail on the controllers."""
    sizes = (File(f"/etc/systemd/journald@{name}.conf", (JOURNAL.format(size),)) for name, size in AUDIT_SIZES.items())
    audit = with_unit(AUDIT_UNIT, AUDIT_UNIT_FILE, dict.fromkeys(cluster.nodes, tuple(sizes)))
    timers = with_unit(UNIT, UNIT_FILE, dict.fromkeys(cluster.all_hosts, ()))
    return join([timers, audit, Part(packages=dict.fromkeys(cluster.nodes, ("logrotate",)))])
