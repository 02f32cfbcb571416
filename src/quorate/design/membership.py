"""The program that acts on changes of the membership, in clusters with HAProxy (`quorate.node.membership`)."""

import json

from quorate.cluster.model import Cluster
from quorate.services.blocks.floating_address import unfenced
from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import File, Part, with_unit

UNIT, PROGRAM, SETTINGS = "quorate-membership.service", "/usr/lib/quorate/membership", "/etc/quorate/membership.json"
VACANCY = "/usr/lib/quorate/await-vacancy"
MARGIN = 0.4
"""The share of `token` between the loss of a node and the earliest start of its addresses."""
RECONNECTING = ("haproxy", "beam.smp", "memcached", "ovsdb-server")
"""The programs whose connections may be ended. DRBD and Galera's replication decide for themselves."""
UNIT_FILE = f"""\
[Unit]
Description=Gives up addresses without quorum, and ends connections to lost nodes
StartLimitIntervalSec=0

[Service]
ExecStart={PROGRAM} {SETTINGS}
RuntimeDirectory=quorate-membership
Restart=always
RestartSec=1
Nice=-10
OOMScoreAdjust=-900
NoNewPrivileges=yes

[Install]
WantedBy=multi-user.target
"""


def watchers(cluster: Cluster, whole: Part) -> Part:
    """The program on all controllers, for all other parts."""
    if not (addresses := unfenced(whole.resources)):
        return Part()
    listeners = (each for name in cluster.nodes for each in whole.listeners[name])
    settings = {
        "addresses": addresses,
        "margin": MARGIN * cluster.token.total_seconds(),
        "nodes": {name: str(cluster.internal_address(name)) for name in cluster.nodes},
        "backends": [each.name for each in whole.backends if not each.console_of],
        "ports": sorted({each.port for each in listeners if each.process in RECONNECTING}),
    }
    files = (
        launcher(VACANCY, "membership/vacancy"),
        launcher(PROGRAM, "membership/daemon", restarts=(UNIT,)),
        File(SETTINGS, (json.dumps(settings, indent=1),), restarts=(UNIT,)),
    )
    return with_unit(UNIT, UNIT_FILE, dict.fromkeys(cluster.nodes, files))
