"""Backups of Cinder's volumes on an external store: cinder-backup, and its options.

It runs beside the volume service and moves with it. All nodes use the same `host`, so after a failover the new instance
marks interrupted backups as failed, and releases their volumes. A second instance would do that to running ones.

It attaches a volume as a compute node does, with the store `drbd` over iSCSI.
"""

from quorate.cluster.model import Cluster, Store
from quorate.services.block_storage import initiator
from quorate.services.blocks import ceph, external_stores
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import Default
from quorate.services.openstack.programs import Program
from quorate.services.parts import Part

ENTRY = "/usr/lib/quorate/cinder-backup"
PROGRAM = Program(
    "backup",
    "cinder-backup.service",
    "cinder-backup",
    command=(ENTRY,),
    privileged=True,
    beside="volume",
)
DRIVERS = {
    "nfs": ("nfs.NFSBackupDriver", "backup_file_size"),
    "ceph": ("ceph.CephBackupDriver", "backup_ceph_chunk_size"),
    "rbd": ("ceph.CephBackupDriver", "backup_ceph_chunk_size"),
    "s3": ("s3.S3BackupDriver", "backup_s3_object_size"),
    "swift": ("swift.SwiftBackupDriver", "backup_swift_object_size"),
}
"""By kind of store: the driver, and its option for the size of a part."""
PART_BYTES = 16 << 20


def clients(store: Store, on: tuple[str, ...], cluster: Cluster) -> Part:
    """The program, and the clients of the store and of the volumes."""
    is_ceph = "backups" in cluster.ceph_uses
    packages, units = ((initiator.PACKAGE,), initiator.UNITS) if initiator.is_needed(cluster) else ((), ())
    of_ceph = ceph.files("backups", "cinder", (PROGRAM.unit,), cluster) if is_ceph else ()
    entry = launcher(ENTRY, "patches/launchers/volume_backups", (PROGRAM.unit,), cluster.release_of("block-storage"))
    return Part(
        packages=dict.fromkeys(on, (*packages, *external_stores.CLIENTS.get(store.kind, ()))),
        units=dict.fromkeys(on, (*units, *(external_stores.PORT_MAPPER if store.kind == "nfs" else ()))),
        files=dict.fromkeys(on, (entry, *of_ceph)),
    )


def settings(store: Store, cluster: Cluster) -> dict[str, str]:
    """Its options in `[DEFAULT]`."""
    driver, part_size = DRIVERS[store.kind]
    own = ceph.of_backups(cluster) if "backups" in cluster.ceph_uses else external_stores.driver_options(store)
    if store.kind == "nfs":
        own["backup_share"] = external_stores.export(store)
        own["backup_mount_options"] = external_stores.mount_options(store)
    return {
        # A restore has several copies of a part in memory. Cinder's defaults, 15 operations and parts of 50 MB to
        # 2 GB, could take the memory of the database.
        "backup_max_operations": Default("4"),
        part_size: Default(str(PART_BYTES)),
        **own,
        "backup_driver": f"cinder.backup.drivers.{driver}",
    }
