"""External stores of images and volumes: what their hosts need, and which options belong to Quorate."""

from quorate.cluster.model import Store
from quorate.services.blocks import ceph
from quorate.services.parts import Unit

CLIENTS = {"nfs": ("nfs-common",), "ceph": ceph.PACKAGES, "rbd": ceph.PACKAGES, "s3": ("python3-boto3",)}
"""By kind of store: its client's packages."""
PORT_MAPPER = (Unit("rpcbind.socket", enabled=False), Unit("rpcbind.service", enabled=False))
"""Units that the NFS client's package brings for NFS 3."""
NFS_PORT = 2049
EXPORT, MOUNT_OPTIONS = "export", "mount_options"
"""Options of `nfs` that belong to Quorate."""


def export(store: Store) -> str:
    """The export of `nfs`, SERVER:/PATH."""
    return store.options.get(EXPORT, "")


def mount_options(store: Store) -> str:
    """How to mount it. By default, requests wait for an unreachable server."""
    return store.options.get(MOUNT_OPTIONS, "nfsvers=4.2,hard,noatime")


def nfs_server(store: Store) -> str:
    """HOST:PORT; empty if hosts don't connect to it by TCP."""
    options = dict(option.partition("=")[::2] for option in mount_options(store).split(","))
    if "rdma" in options or not options.get("proto", "tcp").startswith("tcp"):
        return ""
    return f"{export(store).partition(':/')[0]}:{options.get('port', NFS_PORT)}"


def driver_options(store: Store) -> dict[str, str]:
    """The options of the service's driver."""
    return {name: value for name, value in store.options.items() if name not in (EXPORT, MOUNT_OPTIONS)}
