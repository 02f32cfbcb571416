"""What a backup has besides the database: the images, the cluster file, the state folder, and the cluster's state."""

from quorate.backup import images, site_settings
from quorate.backup.catalogue import Backup
from quorate.backup.signed import archive
from quorate.backup.targets import Target
from quorate.errors import QuorateError
from quorate.hosts import Hosts
from quorate.hosts.ssh import Host
from quorate.live import active_on
from quorate.node.backups.stored_images import Store, prune
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Progress
from quorate.services.database import mariadb
from quorate.services.image import MOUNT, NAME, TYPES
from quorate.site import Site

IMAGE_TABLE = ("glance", "images")
"""The table with the list of images."""
IMAGES = "SELECT id FROM glance.images WHERE deleted = 0 AND status = 'active'"


async def save(
    site: Site, hosts: Hosts, host: Host, target: Target, backup: Backup, key: bytes, shown: Progress
) -> None:
    """Adds the rest to a backup of the database."""
    await site_settings.save(site, host, target, backup.path, shown)
    if _has_images(site):
        with shown.phase("Back up new images") as say:
            store = await _store(site, hosts)
            await images.save(store, target, site.cluster.name, backup.name, key, say)
        chosen = site.cluster.services.database and site.cluster.services.database.backup
        if chosen and chosen.keep:
            await _prune(target, site.cluster.name, key, shown)


async def _prune(target: Target, cluster: str, key: bytes, shown: Progress) -> None:
    """Deletes images that no backup needs. A failure doesn't matter for the new backup."""
    with shown.phase("Delete images that no backup needs") as say:
        try:
            if deleted := await prune(archive(target, cluster, key)):
                say(f"deleted: {deleted}")
        except QuorateError as error:
            say(str(error))


async def restore_images(site: Site, target: Target, key: bytes, shown: Progress) -> tuple[int, list[str]]:
    """Restores the images that a restored database of Glance lists, and that were deleted in the meantime.

    Returns their number, and those that no backup has.
    """
    if not _has_images(site):
        return 0, []
    async with site.hosts() as hosts:
        store = await _store(site, hosts)
        missing = set(await _listed(site, hosts)) - set(await store.images() or {})
        found = await images.search(target, site.cluster.name, missing, key) if missing else {}
        for name, image in found.items():
            with shown.phase(f"Restore image {name}, {image.size / 1024**2:.0f} MiB"):
                await images.restore(store, target, site.cluster.name, name, image, key)
        return len(found), sorted(missing - set(found))


async def _listed(site: Site, hosts: Hosts) -> list[str]:
    """The IDs of the images that the running database lists."""
    active = await active_on(hosts, site.design, mariadb.NAME)
    return (await (await hosts.host(active)).run(*CLIENT, "--execute", IMAGES)).stdout.split()


def _has_images(site: Site) -> bool:
    """Whether the nodes have the images. Other stores have their own protection."""
    image = site.cluster.services.image
    return image is not None and TYPES[image.store.kind] == "file"


async def _store(site: Site, hosts: Hosts) -> Store:
    return await images.find(hosts, site.design.services[NAME].hosts, MOUNT)
