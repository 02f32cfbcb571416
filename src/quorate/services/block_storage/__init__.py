"""Block storage: Cinder's API and scheduler on every node, and a single volume service.

Without a distributed lock manager, two volume services would change the same volume at once. So only one runs, on any
node. All nodes use the cluster's name as `host`, so a volume still belongs to the service after that has moved.

With the store `drbd` the volumes are on a replicated volume group (`quorate.services.block_storage.iscsi_targets`), and
the volume service follows it. With another store they are elsewhere, and the store's options are those of Cinder's
driver. NFS has two of ours, `export` and `mount_options`; Cinder itself mounts the export.

Without a store the site defines Cinder's back ends in files in `/etc/cinder/cinder.conf.d`, which must be the same on
all nodes. Without any back end the volume service would exit, and the cluster would never be ready. So there is always
one: a volume group with the name `GROUP`. It is used only if an operator creates it, and its volumes aren't replicated.

iscsi_targets   volumes of Cinder on a replicated volume group, exported over iSCSI
initiator       the iSCSI initiator of compute nodes
pools           further pools of Ceph as volume types
volume_backups  Cinder's backup service
"""

from dataclasses import replace

from quorate.cluster.model import BlockStorage, Cluster, Services, Store, is_replicated
from quorate.services import key_manager, openstack
from quorate.services.block_storage import iscsi_targets, pools, volume_backups
from quorate.services.blocks import ceph, external_stores
from quorate.services.blocks.links import DEAD, LINK_SCORE
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import Default
from quorate.services.declaration import Declaration, manage
from quorate.services.openstack import Program, Service, Settings, pipelines
from quorate.services.openstack.programs import HANG_TIMER
from quorate.services.parts import AttributeRule, Part, join

NAME = "block-storage"
PORT = 8776
CATALOGUE = ((NAME, "cinder"), ("volumev3", "cinderv3"))
"""Types and names. Clients with an older Gophercloud, such as OpenTofu's and Packer's, know only the second type."""
API_UNIT = "cinder-api.service"
ENTRY = "/usr/lib/quorate/volume_api.py"
CONFIG = "/etc/cinder/cinder.conf"
STATE = "/var/lib/cinder"
GROUP = "cinder-volumes"
VOLUME_SERVICE = f"{NAME}-volume"
"""The resource of cinder-volume."""
WITH_STORE = AttributeRule(
    f"{VOLUME_SERVICE}-where-store-answers", f"{VOLUME_SERVICE}-clone", "store-volumes", "ne", DEAD, str(LINK_SCORE)
)
"""Moves it off a node that has lost an external store (`quorate.node.health.retreat`), as for a dead link."""

DRIVERS = {"nfs": "cinder.volume.drivers.nfs.NfsDriver", "ceph": ceph.DRIVER, "rbd": ceph.DRIVER}
"""By kind of store. Others are the path of a driver."""


def blueprint(block_storage: BlockStorage, cluster: Cluster) -> Part:
    """Cinder's programs on the nodes of `on`, and the volume group if they have one."""
    service = _service(block_storage, cluster)
    storage = Part()
    if is_replicated(block_storage):
        storage = iscsi_targets.blueprint(block_storage, VOLUME_SERVICE, cluster)
        service = replace(
            service,
            active_resource=iscsi_targets.TARGETS,
            volume=iscsi_targets.VOLUME,
            needs_volume=False,  # the APIs work on both hosts
            volume_resources=iscsi_targets.RESOURCES,
        )
    elif block_storage.store and block_storage.store.kind == "nfs":
        storage = Part(units=dict.fromkeys(block_storage.on, external_stores.PORT_MAPPER))
    backups = (
        volume_backups.clients(block_storage.backup, block_storage.on, cluster) if block_storage.backup else Part()
    )
    rules = Part(constraints=(WITH_STORE,) if block_storage.store and not is_replicated(block_storage) else ())
    of_pools = Part(
        files=dict.fromkeys(block_storage.on, pools.FILES if pools.backends(cluster) else ()),
        problems=tuple(ceph.missing_secrets(cluster)),
    )
    return join([storage, backups, of_pools, openstack.blueprint(service, block_storage.on, cluster), rules])


def _service(block_storage: BlockStorage, cluster: Cluster) -> Service:
    release = cluster.release_of(NAME)
    migrate, revisions = ("cinder-manage", "db", "sync"), f"{release.library}/cinder/db/migrations/versions"
    store, in_ceph = block_storage.store, "volumes" in cluster.ceph_uses
    of_ceph = (
        (*ceph.files("volumes", "cinder", ("cinder-volume.service",), cluster), ceph.attaching_keyring(cluster))
        if in_ceph
        else ()
    )
    return Service(
        name=NAME,
        project="cinder",
        config=CONFIG,
        settings=settings(block_storage, cluster),
        packages=external_stores.CLIENTS.get(store.kind, ()) if store else (),
        files=(*of_ceph, launcher(ENTRY, "patches/launchers/volume_api", (API_UNIT,))),
        programs=(
            Program("api", API_UNIT, "cinder-api", ENTRY, port=PORT),
            Program(
                "scheduler",
                "cinder-scheduler.service",
                "cinder-scheduler",
                command=(HANG_TIMER, "cinder.cmd.scheduler", "cinder-scheduler"),
            ),
            Program(
                "volume",
                "cinder-volume.service",
                "cinder-volume",
                command=(f"{release.bin}/cinder-volume",),
                single=True,
                privileged=True,
            ),
            *((volume_backups.PROGRAM,) if block_storage.backup else ()),
        ),
        messaging=True,
        schemas=(openstack.schema(NAME, "cinder", block_storage.on, migrate, "cinder", revisions),),
        endpoints=tuple(openstack.endpoint(*each, "Block storage", PORT, cluster, "/v3") for each in CATALOGUE),
        accounts=(openstack.account(NAME, "cinder", is_admin=True),),
    )


def settings(block_storage: BlockStorage, cluster: Cluster) -> Settings:
    """The sections of cinder.conf."""
    backends = {**_backend(block_storage, cluster), **pools.sections(cluster)}
    return {
        "DEFAULT": {
            **openstack.LOGGING,
            "state_path": STATE,
            "host": cluster.name,
            "auth_strategy": "keystone",
            **pipelines.option(NAME, "cinder", cluster),
            "glance_ca_certificates_file": openstack.CA,
            **openstack.with_public_endpoints(cluster, glance_catalog_info="image:glance:internalURL"),
            "glance_num_retries": openstack.RETRY_FOR,
            "enabled_backends": Default(",".join(backends)),
            **({"scheduler_default_filters": Default(",".join(pools.FILTERS))} if pools.backends(cluster) else {}),
            # Seconds between two measurements of the free space. With LVM, each starts Python four times.
            "backend_stats_polling_interval": Default("300"),
            # After a failover it would otherwise finish all interrupted deletions before it takes a request.
            "volume_service_inithost_offload": Default("true"),
            **(volume_backups.settings(block_storage.backup, cluster) if block_storage.backup else {}),
        },
        **ceph.of_own_backends(cluster),
        **backends,
        # Locks between the processes of one host. The only volume service needs no others. Two APIs could only miss
        # that a host attaches the same volume twice at once. With locks in the database, no API could start without it.
        "coordination": {"backend_url": Default(f"file://{STATE}")},
        "database": openstack.sql(NAME, "cinder", cluster),
        "keystone_authtoken": openstack.authtoken(NAME, "cinder", cluster),
        "service_user": openstack.service_user(NAME, "cinder", cluster) | {"send_service_user_token": "true"},
        "nova": openstack.service_user(NAME, "cinder", cluster)
        | openstack.with_public_endpoints(cluster, interface="internal"),
        **key_manager.client(cluster),
        **openstack.usual_sections("cinder"),
    }


def _backend(block_storage: BlockStorage, cluster: Cluster) -> Settings:
    """The section of the back end."""
    if block_storage.store is None:
        return {
            "lvm": {
                "volume_driver": "cinder.volume.drivers.lvm.LVMVolumeDriver",
                "volume_backend_name": "lvm",
                "volume_group": GROUP,
                "target_helper": "lioadm",
            }
        }
    if is_replicated(block_storage):
        # Cinder would make a thin pool. After a crash LVM must check and repair it before any volume can be used.
        own = {"lvm_type": Default("default"), **iscsi_targets.settings(block_storage)}
    else:
        own = _driver(block_storage.store, cluster)
    return {pools.MAIN: {"volume_backend_name": Default(pools.MAIN), **own}}


def _driver(store: Store, cluster: Cluster) -> dict[str, str]:
    """The driver of an external store, with its options."""
    own = ceph.of_volumes(cluster) if "volumes" in cluster.ceph_uses else external_stores.driver_options(store)
    if store.kind == "nfs":
        host, _, path = external_stores.export(store).partition(":/")
        mount = external_stores.mount_options(store)
        # The driver would pass `nas_mount_options` twice, and once without `-o`.
        own |= {"nas_host": host, "nas_share_path": f"/{path}", "nfs_mount_options": mount}
    return {**own, "volume_driver": DRIVERS.get(store.kind, store.kind)}


def _lab_gibibytes(services: Services) -> int:
    """cinder-backup takes 400 MB on the node that also has the database and the volumes."""
    return 5 if services.compute and services.block_storage and services.block_storage.backup else 4


DECLARATION = Declaration(
    blueprint,
    cache_user="cinder",
    probe="block_storage:BlockStorage",
    probe_needs_server=True,
    lab_gibibytes=_lab_gibibytes,
    purge=(manage("cinder", "db", "purge", "{days}"),),
)
