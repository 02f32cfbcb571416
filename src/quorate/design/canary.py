"""The canary, with its account (`quorate.node.health.canary`)."""

import json

from quorate.cluster.model import Cluster
from quorate.services import block_storage, compute, identity, image, network, openstack
from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import Account, File, Part, Secret, join, with_unit

UNIT, PROGRAM = "quorate-canary.service", "/usr/lib/quorate/canary"
SETTINGS, LOGIN, CA = (f"/etc/quorate/canary/{name}" for name in ("settings.json", "account", "ca.pem"))
RESULT = "/run/quorate-canary/steps.json"
ACCOUNT = Account("quorate_canary", openstack.account_secret("canary"), ("member",), project="quorate-canary")
UNIT_FILE = f"""\
[Unit]
Description=Starts and deletes a server on a schedule, as an ordinary member
StartLimitIntervalSec=0

[Service]
ExecStart={PROGRAM} {SETTINGS} {LOGIN} {RESULT}
RuntimeDirectory=quorate-canary
RuntimeDirectoryPreserve=restart
Restart=always
RestartSec=60
CapabilityBoundingSet=
NoNewPrivileges=yes

[Install]
WantedBy=multi-user.target
"""


def overdue(cluster: Cluster) -> float | None:
    """The seconds after which a result is too old."""
    return (cluster.canary.every + 4 * cluster.canary.timeout).total_seconds() if cluster.canary else None


def schedule(cluster: Cluster) -> Part:
    """The program on all controllers, because each can have the API address."""
    if not (own := cluster.canary):
        return Part()
    services = (identity, image, compute, network, block_storage)
    settings = own.model_dump() | {
        "every": int(own.every.total_seconds()),
        "timeout": int(own.timeout.total_seconds()),
        "address": str(cluster.front.ip),
        "urls": {each.NAME: f"https://{cluster.front.ip}:{each.PORT}" for each in services},
        "authority": CA,
    }
    # By this section, `steps.removal.leftovers` finds the account.
    login = f"[keystone_authtoken]\nusername = {ACCOUNT.name}\npassword = ", Secret(ACCOUNT.secret), "\n"
    files = (
        launcher(PROGRAM, "health/canary", restarts=(UNIT,)),
        File(SETTINGS, (json.dumps(settings, indent=1),), restarts=(UNIT,)),
        File(LOGIN, login, 0o600, (UNIT,)),
        File(CA, (Secret("tls-ca"),), restarts=(UNIT,)),
    )
    return join([with_unit(UNIT, UNIT_FILE, dict.fromkeys(cluster.nodes, files)), Part(accounts=(ACCOUNT,))])
