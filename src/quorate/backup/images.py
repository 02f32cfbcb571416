"""The images in a backup (`quorate.node.backups.stored_images`), from the operator's machine; and their restoration."""

import asyncio
import contextlib
from collections.abc import Collection, Sequence

from quorate.backup.failures import OverSsh
from quorate.backup.signed import Unusable, archive
from quorate.backup.targets import Target
from quorate.credentials import age
from quorate.credentials.handover import Handover
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.node.backups import stored_images
from quorate.node.backups.archive import checked
from quorate.node.backups.stored_images import LISTS, STALL_TIMEOUT, SUFFIX, Images, Store, Stored
from quorate.progress import Say


async def find(hosts: Hosts, names: Sequence[str], mount: str) -> Store:
    """The store on the node that has it mounted. Raises HostError."""

    async def ask(name: str) -> Store | None:
        with contextlib.suppress(HostError):
            store = Store(OverSsh(await hosts.host(name)), f"{mount}/images", mount)
            return store if await store.images() is not None else None
        return None

    for store in await asyncio.gather(*map(ask, names)):
        if store:
            return store
    raise HostError(
        "the images can't be reached: their file system isn't mounted on any reachable host",
        where=", ".join(names),
        todo="`quorate status` shows the reason. Then run the same command again.",
    )


async def save(store: Store, target: Target, cluster: str, backup: str, key: bytes, say: Say) -> Images:
    """Copies the images that the target doesn't have, and adds the list of all to a backup. Raises HostError."""
    if (current := await store.images()) is None:
        raise store.runner.failed("the images are no longer mounted here")
    return await stored_images.copy(archive(target, cluster, key), store, backup, current, say=say)


async def search(target: Target, cluster: str, wanted: Collection[str], key: bytes) -> Images:
    """The latest copies of the images with these IDs."""
    backups = archive(await target.view(cluster, *LISTS), cluster, key)
    found: dict[str, Stored] = {}
    for name in reversed(await backups.target.names(cluster)):
        images = await stored_images.listed(backups, name)
        found = {name: image for name, image in images.items() if name in wanted} | found
        if len(found) == len(wanted):
            break
    return found


async def restore(store: Store, target: Target, cluster: str, name: str, image: Stored, key: bytes) -> None:
    """Writes an image into the store. Raises Unusable, HostError."""
    path = f"{cluster}{SUFFIX}/{image.file(name)}"
    own = age.new()
    request = store.request("receive", name=name, size=image.size, time=image.time, key=own.decode())
    file = Handover(key, own)
    damaged = Unusable("this image is missing or damaged", where=str(target.folder / path), means="It wasn't restored.")
    async with store.runner.stream("images", request, STALL_TIMEOUT) as running:
        async for piece in checked(target, path, image.sha256, damaged):  # the host discards an incomplete image
            if not await running.write(file.convert(piece)):
                break
        await running.finish()
