"""Volumes of Cinder on two hosts: a replicated volume group, exported over iSCSI by the node on which it is primary.

Four resources move together: the primary of DRBD, the volume group with its iSCSI targets, their address, and
cinder-volume. Servers write through the address only, so a failover takes as long as the first three.

- **The targets exist before the address moves.** An initiator that finds the address without its target gives up.
  cinder-volume takes up to a minute to start, so it can't restore them. The agent `ocf:quorate:iscsi-targets` does,
  from the file in which Cinder saves them after each change. That file is on a small logical volume of the group. It
  has the passwords of the targets (CHAP), and only root can read it.
- **The volumes don't wait for the database** if one node takes over both, unlike Glance's images: servers write to them
  without it.
- **cinder-volume stops first** when the volumes move to another node. That may take a minute, in which servers write as
  before.
- **A host activates the volume group only as the primary.** It isn't activated automatically, a secondary can't be
  opened, and LVM never looks into the logical volume under DRBD, which has the same content.
"""

from dataclasses import replace

from quorate.cluster.model import BlockStorage, Cluster
from quorate.services.block_storage import initiator
from quorate.services.blocks.agents import python_agent
from quorate.services.blocks.floating_address import floating_address
from quorate.services.blocks.links import network_of
from quorate.services.blocks.replicated_filesystem import (
    clone_id,
    filesystem_id,
    numbered,
    replicated_filesystem,
    with_primary,
)
from quorate.services.openstack.volume_placement import placement
from quorate.services.parts import (
    File,
    Listener,
    Order,
    Part,
    Primitive,
    Reach,
    Unit,
    Volume,
    join,
    operations,
    stop_after,
)

VOLUME = "volumes"
"""Not the service's name, as the others: Pacemaker's name for cinder-volume would be that of the replicated volume."""
GROUP = "quorate-volumes"
TARGETS = filesystem_id(VOLUME)
ADDRESS = f"{VOLUME}-address"
SAVED = "/etc/rtslib-fb-target"
"""The folder in which rtslib, and so Cinder, saves the targets (`default_save_file` in Debian)."""
PORT = 3260

MODULES = "target_core_mod\ntarget_core_iblock\niscsi_target_mod\n"


def blueprint(block_storage: BlockStorage, program: str, cluster: Cluster) -> Part:
    """The volume group, its targets and their address. `program` is the resource of cinder-volume."""
    assert block_storage.vip, "the defaults give it one"
    vip, hosts = block_storage.vip, block_storage.on
    return join(
        [
            replicated_filesystem(volume(block_storage, cluster), cluster, _targets()),
            floating_address(ADDRESS, vip, hosts, cluster),
            Part(
                packages=dict.fromkeys(hosts, ("python3-rtslib-fb",)),
                files=dict.fromkeys(
                    hosts,
                    (
                        initiator.LVM_SETTINGS,
                        File("/etc/modules-load.d/quorate-iscsi.conf", (MODULES,)),
                        python_agent("iscsi-targets"),
                    ),
                ),
                # It restores the same file at boot, and removes all targets at shutdown.
                units=dict.fromkeys(hosts, (Unit("rtslib-fb-targetctl.service", enabled=False),)),
                listeners=dict.fromkeys(hosts, (Listener(PORT, str(vip.ip), process="", reach=Reach.NETWORK),)),
                constraints=(
                    *placement(VOLUME, network_of(vip, cluster), program, cluster),
                    with_primary(ADDRESS, VOLUME),
                    Order(f"{ADDRESS}-after-targets", first=TARGETS, then=ADDRESS),
                    with_primary(f"{program}-clone", VOLUME),
                    Order(f"{program}-after-targets", first=TARGETS, then=f"{program}-clone"),
                    # Servers wait for the address, and cinder-volume takes much processor time to start.
                    Order(f"{program}-after-address", first=ADDRESS, then=f"{program}-clone", symmetrical=False),
                    # Only if both stop: the address alone can start again while cinder-volume runs.
                    stop_after(ADDRESS, f"{program}-clone", "stop", name=program),
                ),
            ),
        ]
    )


RESOURCES = (clone_id(VOLUME), TARGETS, ADDRESS)
"""The resources in start order, before cinder-volume."""


def settings(block_storage: BlockStorage) -> dict[str, str]:
    """Options of Cinder's back end that belong to the volume group and its targets."""
    assert block_storage.vip, "the defaults give it one"
    return {
        "volume_driver": "cinder.volume.drivers.lvm.LVMVolumeDriver",
        "volume_group": GROUP,
        "target_helper": "lioadm",
        "target_ip_address": str(block_storage.vip.ip),
        "target_port": str(PORT),
    }


def volume(block_storage: BlockStorage, cluster: Cluster) -> Volume:
    """The volume with the group. It is always the fourth one of a cluster, even without the others."""
    plain = numbered(3, VOLUME, block_storage, SAVED, "root", cluster)
    return replace(plain, mount_options="noatime,sync", group=GROUP)  # rtslib doesn't flush the file


def _targets() -> Primitive:
    return Primitive(
        TARGETS,
        "ocf:quorate:iscsi-targets",
        parameters={"group": GROUP, "volume": VOLUME, "directory": SAVED},
        operations=operations(start=90, stop=90, monitor=60, every=20),
    )
