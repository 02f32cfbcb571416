"""Image: Glance, and the storage of its images.

With the store `drbd` the images are on a volume of their own, and Glance is active on the node that has it mounted.
Glance runs on both hosts all the time. A takeover moves the file system and starts no Python program
(`quorate.node.patches.launchers.image_api`). HAProxy finds the active node by its health checks. If Glance can't run
on the active node, the volume moves to the other one.

Glance reports an image as stored after writing it, without a flush (glance_store's file system driver has no fsync). So
the volume is mounted with `sync`: each write is on both disks before it returns.

With the other stores the images are elsewhere, and Glance is active on every node. Except for `ceph`, the store's
options are Glance's own. Only NFS has two of ours, `export` (SERVER:/PATH) and `mount_options`.

Pacemaker mounts an NFS export on every node, with NFS 4. NFS 3 would need the port mapper, which listens on all
addresses. Glance creates its folders there as user 64062, its number on every host. The export's root on the server
must belong to this user. The client flushes a file to the server's disk when Glance closes it, before Glance reports
success (nfs(5), "Close-to-open cache consistency"). The mount is `hard`: requests wait for an unreachable server, and
no acknowledged write is dropped.

imports  imports of images into a store that is no file system
"""

from dataclasses import replace

from quorate.cluster.model import Cluster, Image, Use
from quorate.node.health import marks
from quorate.services import front, key_manager, openstack
from quorate.services.blocks import ceph, external_stores
from quorate.services.blocks.backup_schedule import image_schedule
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.only_on import only_on
from quorate.services.blocks.own_settings import Default
from quorate.services.blocks.replicated_filesystem import clone_id, filesystem_id, numbered, replicated_filesystem
from quorate.services.database import mariadb
from quorate.services.declaration import Declaration, manage
from quorate.services.image import imports
from quorate.services.openstack import Program, Service, Settings
from quorate.services.openstack.oslo import Own
from quorate.services.openstack.volume_placement import placement
from quorate.services.parts import Clone, File, Part, Primitive, Volume, join, operations

NAME = "image"
PORT = 9292
CONFIG = "/etc/glance/glance-api.conf"
MOUNT = "/var/lib/quorate/image"
"""The mount point of a file system store. The folder itself belongs to root, so Glance can't write there unmounted."""
ENTRY = "/usr/lib/quorate/image_api.py"
TRANSFERS = 64
"""Uploads and downloads at a time in each process. One may take minutes, and waits for nearly all of that."""
LARGEST_CHUNK = 64 << 20
"""Bytes of an upload that uWSGI holds in memory. Its default is too small for the chunks of Cinder and Nova, 1 MiB."""

PASTE = "/etc/quorate/image-paste.ini"
PIPELINE = """\
# Glance's own pipeline without what does nothing here, and with a 503 while Identity doesn't answer. By default
# (delay_auth_decision) that is a 401, for which clients doubt their passwords.

[DEFAULT]
stock = config:{etc}/glance/glance-api-paste.ini

[composite:glance-api-keystone]
use = egg:Paste#urlmap
/ = api
/healthcheck = %(stock)s#healthcheck

[pipeline:api]
pipeline = %(stock)s#http_proxy_to_wsgi %(stock)s#versionnegotiation authtoken %(stock)s#context %(stock)s#rootapp

[filter:authtoken]
use = %(stock)s#authtoken
delay_auth_decision = false
"""
"""Glance's request pipeline, for PasteDeploy."""

ON_MOUNT = (
    f"env = QUORATE_IMAGE_STORE={MOUNT}",
    "# Not web-download: any user could have Glance read addresses that only the nodes reach.",
    "env = OS_DEFAULT__ENABLED_IMPORT_METHODS=[glance-direct]",
)
"""Lines for uWSGI if the store is a file system.

The environment overrides glance-api.conf (oslo.config). A change of that file, which has passwords, would restart the
active Glance of an existing cluster at once. A change here leaves the time to the operator.
"""

WITHOUT_STORE = (
    "# While only this node doesn't reach the store, HAProxy's checks fail. Pacemaker's lack this header.",
    "route-if = empty:${HTTP_X_FORWARDED_PROTO} last:",
    f"route-if = isfile:{marks.lost('image-api')} break:503 Service Unavailable",
)
"""Lines for uWSGI with an external store (`quorate.node.health.retreat`)."""

OWN = Own(
    path="/etc/glance/glance.conf.d/quorate.conf",
    fixed={
        r"DEFAULT\.enabled_backends|glance_store\.default_backend": "The key `store` of the service chooses it.",
        r"DEFAULT\.enabled_import_methods": "Users could make Glance read addresses that only the nodes reach.",
        r"\w+\.filesystem_store_datadirs?": "Glance must store images where all its nodes find them.",
    },
)
"""The rules for a site's own settings. They have a file of their own: a change of glance-api.conf, which has passwords,
restarts the active Glance at once."""

TYPES = {"drbd": "file", "nfs": "file", "ceph": "rbd", "rbd": "rbd", "s3": "s3", "swift": "swift"}
"""By kind of store: its name in glance_store."""


def blueprint(image: Image, cluster: Cluster) -> Part:
    """Glance on the nodes of `on`, and its volume if it has one."""
    service = _service(image, cluster)
    match image.store.kind:
        case "drbd":
            data = volume(image, cluster)
            # HAProxy connects to Glance on the nodes' own network.
            where = placement(NAME, cluster.networks_for(Use.SSH)[0], f"{NAME}-api", cluster)
            when = mariadb.promote_after_database(NAME, cluster)
            constraints = Part(constraints=(*where, *when))
            storage = join([replicated_filesystem(data, cluster), constraints, _drain(image, cluster)])
            service = replace(
                service,
                active_resource=filesystem_id(NAME),
                volume=NAME,
                volume_resources=(clone_id(NAME), filesystem_id(NAME)),
            )
        case "nfs":
            storage = _shared_filesystem(image, cluster)
            service = replace(service, volume_resources=(f"{filesystem_id(NAME)}-clone",))
        case _:
            storage = imports.own_urls(service.programs[0], image.on, cluster)
    saved = image_schedule(cluster, image.on, MOUNT) if TYPES[image.store.kind] == "file" else Part()
    return join([storage, openstack.blueprint(service, image.on, cluster), saved])


def volume(image: Image, cluster: Cluster) -> Volume:
    """The volume with the images. It is always the third one of a cluster, even without a second."""
    return replace(numbered(2, NAME, image, MOUNT, "glance", cluster), mount_options="noatime,sync")


def _drain(image: Image, cluster: Cluster) -> Part:
    """Lets requests end before planned work moves the volume."""
    return Part(files={host: front.drain(filesystem_id(NAME), host, PORT, cluster, moves=True) for host in image.on})


def _shared_filesystem(image: Image, cluster: Cluster) -> Part:
    mount = Primitive(
        filesystem_id(NAME),
        "ocf:heartbeat:Filesystem",
        parameters={
            "device": external_stores.export(image.store),
            "directory": MOUNT,
            "fstype": "nfs",
            "options": external_stores.mount_options(image.store),
            # `safe` finds the processes that use the mount in /proc. fuser(1) would wait for an unreachable server, the
            # stop would fail, and the node would be fenced.
            "force_unmount": "safe",
        },
        operations=operations(start=60, stop=60, monitor=40, every=20),
    )
    clone = Clone(f"{mount.id}-clone", mount, meta={"interleave": "true"})
    return Part(
        units=dict.fromkeys(image.on, external_stores.PORT_MAPPER),
        resources=(clone,),
        constraints=only_on(clone.id, image.on, cluster),
    )


def _service(image: Image, cluster: Cluster) -> Service:
    on_mount = TYPES[image.store.kind] == "file"
    saved = on_mount and cluster.services.database and cluster.services.database.backup
    client = external_stores.CLIENTS.get(image.store.kind, ())
    release = cluster.release_of(NAME)
    etc = "/etc" if "glance-api-paste.ini" in image.contents else release.etc
    has_definitions = any(name.startswith("metadefs/") for name in image.contents)
    definitions = (f"{release.etc}/glance/metadefs",) if release.environment and not has_definitions else ()
    revisions = f"{release.library}/glance/db/sqlalchemy/alembic_migrations/versions"
    api = Program(
        "api",
        "glance-api.service",
        "glance-api",
        wsgi=ENTRY,
        port=PORT,
        # 503: Glance works, but its store isn't mounted here. HAProxy sends no requests; a restart wouldn't help.
        alive=(200, 503) if on_mount else (200,),
        patience=6 * 3600,
        threads=TRANSFERS,
        # Clients upload in chunks, without announcing the size.
        uwsgi=(
            "wsgi-manage-chunked-input = true",
            f"chunked-input-limit = {LARGEST_CHUNK}",
            *(ON_MOUNT if on_mount else ()),
            *(() if image.store.kind == "drbd" else WITHOUT_STORE),
        ),
    )
    return Service(
        name=NAME,
        project="glance",
        config=CONFIG,
        own=OWN,
        settings=settings(image, cluster),
        programs=(api,),
        packages=(*client, *(mariadb.IMAGE_BACKUP_PACKAGES if saved else ())),
        files=(
            File(PASTE, (PIPELINE.format(etc=etc),), restarts=(api.unit,)),
            launcher(ENTRY, "patches/launchers/image_api", restarts=(api.unit,)),
            *(ceph.files("images", "glance", (api.unit,), cluster) if "images" in cluster.ceph_uses else ()),
        ),
        schemas=(
            replace(
                openstack.schema(NAME, "glance", image.on, ("glance-manage", "db_sync"), "glance", revisions),
                # The dashboard offers these definitions as metadata of images, flavors and volumes.
                fill=("glance-manage", "db_load_metadefs", *definitions),
            ),
        ),
        endpoints=(openstack.endpoint("image", "glance", "Image", PORT, cluster),),
        accounts=(openstack.account(NAME, "glance"),),
    )


def settings(image: Image, cluster: Cluster) -> Settings:
    """The sections of glance-api.conf."""
    on_mount = TYPES[image.store.kind] == "file"
    where = {"filesystem_store_datadir": f"{MOUNT}/images", "filesystem_store_chunk_size": "1048576"}
    in_ceph = "images" in cluster.ceph_uses
    own = ceph.of_glance(cluster) if in_ceph else external_stores.driver_options(image.store)
    staged = f"{MOUNT}/staging" if on_mount else imports.FOLDER
    return {
        "DEFAULT": {
            **openstack.LOGGING,
            "enabled_backends": f"main:{TYPES[image.store.kind]}",
            "enabled_import_methods": "[glance-direct,web-download]" if on_mount else "[glance-direct]",
            # Nova and Cinder clone from there. Users can read it, too, but have no key, and can't change it.
            **({"show_image_direct_url": Default("true")} if in_ceph else {}),
            # Hashing reads the whole of a cloned snapshot, and Ceph doesn't delete an open image.
            **({"do_secure_hash": Default("false")} if in_ceph else {}),
        },
        "glance_store": {"default_backend": "main"},
        "main": {**(where if on_mount else {}), **own},
        "os_glance_staging_store": {"filesystem_store_datadir": staged},
        "os_glance_tasks_store": {
            "filesystem_store_datadir": f"{MOUNT}/tasks" if on_mount else "/var/lib/glance/tasks"
        },
        **(imports.TO_RAW if TYPES[image.store.kind] == "rbd" else {}),
        # Plugins for imports would start uWSGI.
        "wsgi": {"python_interpreter": Default(cluster.release_of(NAME).python)},
        "database": openstack.sql(NAME, "glance", cluster),
        "keystone_authtoken": openstack.authtoken(NAME, "glance", cluster),
        "paste_deploy": {"flavor": "keystone", "config_file": PASTE},
        **key_manager.client(cluster),
        **openstack.usual_sections("glance"),
    }


DECLARATION = Declaration(
    blueprint,
    cache_user="glance",
    probe="image:Image",
    purge=(manage("glance", "db", "purge", "--age_in_days={days}", "--max_rows=100000"),),
)
