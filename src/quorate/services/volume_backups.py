"""Backups of Cinder's volumes on an external store: cinder-backup, and its options.

It runs beside the volume service and moves with it. All nodes use the same `host`, so after a failover the new instance
marks interrupted backups as failed, and releases their volumes. A second instance would do that to running ones.

It attaches a volume as a compute node does, with the store `drbd` over iSCSI.
"""

from quorate.cluster.model import Store
from quorate.services import external_stores, initiator
from quorate.services.own_settings import Default
from quorate.services.parts import Part
from quorate.services.programs import Program

PROGRAM = Program(
    "backup",
    "cinder-backup.service",
    "cinder-backup",
    command=("/usr/bin/cinder-backup",),
    privileged=True,
    beside="volume",
)
DRIVERS = {
    "nfs": "nfs.NFSBackupDriver",
    "rbd": "ceph.CephBackupDriver",
    "s3": "s3.S3BackupDriver",
    "swift": "swift.SwiftBackupDriver",
}
"""By kind of store."""


def clients(store: Store, on: tuple[str, ...]) -> Part:
    """The clients of the store and of the volumes."""
    return Part(
        packages=dict.fromkeys(on, (initiator.PACKAGE, *external_stores.CLIENTS.get(store.kind, ()))),
        units=dict.fromkeys(on, (*initiator.UNITS, *(external_stores.PORT_MAPPER if store.kind == "nfs" else ()))),
    )


def settings(store: Store) -> dict[str, str]:
    """Its options in `[DEFAULT]`."""
    own = external_stores.driver_options(store)
    if store.kind == "nfs":
        own["backup_share"] = external_stores.export(store)
        own["backup_mount_options"] = external_stores.mount_options(store)
    return {
        # Each operation has a few parts of a volume in memory. Cinder's defaults, 15 operations and 2 GB for a part on
        # NFS, could take the memory of the database.
        "backup_max_operations": Default("4"),
        "backup_file_size": Default(str(50 << 20)),
        **own,
        "backup_driver": f"cinder.backup.drivers.{DRIVERS[store.kind]}",
    }
