"""The program that recovers the servers of a dead compute node, with `evacuate` (`quorate.node.evacuation`).

Compute nodes aren't remote nodes of Pacemaker. It begins no transition while an action of the last one runs, so the
dead BMC of a compute node would delay the failover of a controller. docs/evacuation.md has the other reasons.
"""

import json

from quorate.cluster.evacuation import racks
from quorate.cluster.model import Cluster, Use
from quorate.design import fencing
from quorate.design.model import FenceDesign
from quorate.services import block_storage, compute, identity, key_manager, network, openstack, placement
from quorate.services.blocks import watched_stores
from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import File, Part, Secret, join, with_unit

UNIT, PROGRAM = "quorate-evacuation.service", "/usr/lib/quorate/evacuation"
SETTINGS, PASSWORD, CA = (f"/etc/quorate/evacuation/{name}" for name in ("settings.json", "password", "ca.pem"))
REPORT = "/run/quorate-evacuation/report.json"
UNIT_FILE = f"""\
[Unit]
Description=Fences dead compute nodes, and starts their servers on others
StartLimitIntervalSec=0

[Service]
ExecStart={PROGRAM} {SETTINGS} {PASSWORD} {REPORT}
RuntimeDirectory=quorate-evacuation
UMask=0077
Restart=always
RestartSec=2
NoNewPrivileges=yes

[Install]
WantedBy=multi-user.target
"""


def compute_devices(cluster: Cluster) -> dict[str, list[FenceDesign]]:
    """The fence devices by dedicated compute node. Without `evacuate`, none is used."""
    nodes = cluster.dedicated_nodes if cluster.evacuation else {}
    return {name: [*fencing.devices_of(name, node.bmc)] for name, node in nodes.items() if node.bmc}


def recovery(cluster: Cluster) -> Part:
    """The program on all controllers, because each can have the API address."""
    if not cluster.evacuation:
        return Part()
    nodes, devices = cluster.compute_nodes, compute_devices(cluster)
    settings = {
        "address": str(cluster.front.ip),
        "identity": f"https://{cluster.front.ip}:{identity.PORT}",
        "compute": f"https://{cluster.front.ip}:{compute.PORT}",
        "placement": f"https://{cluster.front.ip}:{placement.PORT}",
        "racks": racks(cluster),
        "authority": CA,
        "after": cluster.evacuation.after.seconds,
        "at_most": cluster.evacuation.at_most,
        "addresses": {name: [str(link.address.ip) for link in node.links.values()] for name, node in nodes.items()},
        "devices": {name: [*map(_device, devices.get(name, ()))] for name in nodes},
    }
    if cluster.evacuation.impaired:
        settings |= {
            "impaired": True,
            "network": f"https://{cluster.front.ip}:{network.PORT}",
            "migration": cluster.carrier(Use.MIGRATION).name,
            "store_networks": {use: each.network for use, each in watched_stores.stores(cluster).items()},
        }
    if key_manager.pins_servers(cluster):
        settings["block-storage"] = f"https://{cluster.front.ip}:{block_storage.PORT}"
    files = (
        launcher(PROGRAM, "evacuation/daemon", restarts=(UNIT,)),
        File(SETTINGS, (json.dumps(settings, indent=1),), restarts=(UNIT,)),
        File(PASSWORD, (Secret(openstack.account_secret(compute.NAME)),), mode=0o600, restarts=(UNIT,)),
        File(CA, (Secret("tls-ca"),), restarts=(UNIT,)),
    )
    agents = fencing.agents([each for own in devices.values() for each in own], cluster)
    return join([agents, with_unit(UNIT, UNIT_FILE, dict.fromkeys(cluster.nodes, files))])


def _device(device: FenceDesign) -> dict[str, object]:
    parameters = device.resource.parameters
    return {
        "program": device.resource.agent.replace("stonith:", "/usr/sbin/"),
        "options": {name: value for name, value in parameters.items() if not name.startswith("pcmk_")},
        "limit": int(parameters["pcmk_off_timeout"]),
    }
