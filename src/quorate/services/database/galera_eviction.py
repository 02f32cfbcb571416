"""The program that shortens Galera's time-out when a member has certainly failed (`quorate.node.galera.eviction`)."""

from quorate.cluster.model import Cluster, Database
from quorate.services.blocks.node_programs import launcher
from quorate.services.database import mariadb
from quorate.services.parts import Part, with_unit

UNIT = "quorate-galera-eviction.service"
FOLDER = "/usr/lib/quorate/eviction"
ENDED, LOST = 0.6, 1.5
"""The short time-outs, in multiples of `token`. A healthy member may miss one keepalive of 0.3 s.

The second one can be longer without a cost: Corosync loses a node only after 2.2 times `token`.
"""


def eviction(database: Database, cluster: Cluster, note: str) -> Part:
    """The program on each member's host. `note` is the file with the process of a server."""
    hosts = (*database.on, *filter(None, [database.arbitrator]))
    token = max(1.0, cluster.token.total_seconds())
    arguments = f"{mariadb.SOCKET} {note} {ENDED * token:g} {LOST * token:g}"
    program = launcher(f"{FOLDER}/galera-eviction", "galera/eviction", restarts=(UNIT,))
    return with_unit(UNIT, _unit(arguments), dict.fromkeys(hosts, (program,)))


def _unit(arguments: str) -> str:
    """It runs as root, for the sockets of Corosync, HAProxy and MariaDB."""
    return f"""\
[Unit]
Description=Shortens Galera's time-out when a member has failed
StartLimitIntervalSec=0

[Service]
ExecStart={FOLDER}/galera-eviction {arguments}
Restart=always
RestartSec=1
NoNewPrivileges=yes
ProtectSystem=full
ProtectHome=yes
RestrictAddressFamilies=AF_UNIX

[Install]
WantedBy=multi-user.target
"""
