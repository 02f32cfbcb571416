"""The images in a backup, where Glance stores them on the nodes.

An image doesn't change, so a target has each one once: `CLUSTER.images/ID.TIME.COPY.age`, with the time of its file.
Each backup has a signed list of the images at its time, `images.json`. A schedule adds one of its own, with the
images until the next backup (`quorate.node.backups.scheduled_images`).

Every copy has a name of its own. So a file that no list has is never used again, and can be deleted (`prune`).
"""

import asyncio
import contextlib
import hashlib
import secrets
from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from quorate import node
from quorate.backup import settings
from quorate.backup.failures import explained
from quorate.backup.signed import Unusable, seal, unseal
from quorate.backup.targets import Target
from quorate.credentials import age
from quorate.credentials.handover import Handover
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.ssh import Host
from quorate.hosts.streams import stream
from quorate.node.backups.images import LIST, LONGEST_BACKUP, SCHEDULED_LIST, SUFFIX, file_name, newest
from quorate.progress import Say

STALL_TIMEOUT = 600.0
"""Seconds without progress on the node."""


@dataclass(frozen=True)
class Stored:
    """An image in a target."""

    size: int
    """Bytes of the image itself."""
    time: int
    """When its file was last changed, in nanoseconds. An image that was being uploaded has another time afterwards."""
    sha256: str
    """The checksum of the encrypted file."""
    copy: str = ""
    """A random part of the file's name. Earlier releases had none."""


Images = Mapping[str, Stored]
"""By image ID."""


@dataclass(frozen=True)
class Store:
    """The folder with the images, on the node that has it mounted."""

    host: Host
    folder: str
    mount: str

    async def images(self) -> dict[str, tuple[int, int]] | None:
        """Size and time of each image. None if the folder isn't mounted on this host."""
        found: dict[str, tuple[int, int]] | None = await self._ask("list")
        return found

    async def _ask(self, action: str) -> Any:
        with explained(self.host):
            return await self.host.python(node.program("backups/images"), self.request(action))

    def request(self, action: str, **details: object) -> dict[str, object]:
        """A request for the program on the node."""
        return {"do": action, "folder": self.folder, "mount": self.mount, **details}


async def find(hosts: Hosts, names: Sequence[str], mount: str) -> Store:
    """The store on the node that has it mounted. Raises HostError."""

    async def ask(name: str) -> Store | None:
        with contextlib.suppress(HostError):
            store = Store(await hosts.host(name), f"{mount}/images", mount)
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
    """Copies the images that the target doesn't have, and adds the list of all to a backup.

    Those that are deleted while this runs are left out.
    """
    known = await search(target, cluster, None, key)
    present = set(await target.names(f"{cluster}{SUFFIX}"))
    saved: dict[str, Stored] = {}
    for name, (size, time) in sorted((await store.images() or {}).items()):
        earlier = known.get(name)
        if earlier and earlier.time == time and _file(name, earlier) in present:
            saved[name] = earlier
        elif copied := await _copy(store, target, cluster, name, time, key):
            saved[name] = copied
            say(f"image {name}: {size / 1024**2:.0f} MiB")
    async with target.writing(f"{cluster}/{backup}/{LIST}") as file:
        content = {"backup": backup, "images": {name: asdict(each) for name, each in saved.items()}}
        await file.write(seal(content, key, for_schedule=True))
    return saved


async def listed(target: Target, cluster: str, backup: str, key: bytes) -> Images | None:
    """The images of a backup. None if it has no list of images. Raises Unusable."""
    lists = []
    for file in (LIST, SCHEDULED_LIST):
        path = f"{cluster}/{backup}/{file}"
        with contextlib.suppress(FileNotFoundError):
            content = unseal(await target.read(path), key, str(target.folder / path), by_schedule=True)
            if content["backup"] != backup:
                raise Unusable("this list of images belongs to another backup", where=str(target.folder / path))
            lists.append(content["images"])
    return {name: Stored(**each) for name, each in newest(lists).items()} if lists else None


async def search(target: Target, cluster: str, wanted: Collection[str] | None, key: bytes) -> Images:
    """The latest copies of images. `wanted` has their IDs; None: all that the latest list has."""
    view = await target.view(cluster, LIST, SCHEDULED_LIST)
    found: dict[str, Stored] = {}
    for name in reversed(await view.names(cluster)):
        with contextlib.suppress(Unusable):
            images = await listed(view, cluster, name, key)
            if wanted is None and images is not None:
                return images
            found = {name: image for name, image in (images or {}).items() if name in (wanted or ())} | found
        if wanted is not None and len(found) == len(wanted):
            break
    return found


async def prune(target: Target, cluster: str, key: bytes) -> int:
    """Deletes all images that no backup lists, and returns their number. Raises Unusable if a list can't be read.

    Another machine may be making a backup: it has written the settings, but not yet its list. Then nothing is deleted.
    A backup that begins later uses only images that are listed now, and new copies. An interrupted one leaves the same
    traces, so it delays this for a while. If a copy by the schedule is deleted before it is listed, the schedule makes
    another one.
    """
    present = await target.names(f"{cluster}{SUFFIX}")  # before the lists, which may grow
    view = await target.view(cluster, LIST, SCHEDULED_LIST)
    needed: set[str] = set()
    for name in await view.names(cluster):
        found, files = await listed(view, cluster, name, key), await view.names(f"{cluster}/{name}")
        if LIST not in files and settings.DESCRIPTION in files and _is_recent(name):
            return 0
        needed |= {_file(each, image) for each, image in (found or {}).items()}
    unused = [name for name in present if name not in needed]
    for name in unused:
        await target.delete(f"{cluster}{SUFFIX}/{name}")
    return len(unused)


async def restore(store: Store, target: Target, cluster: str, name: str, image: Stored, key: bytes) -> None:
    """Writes an image into the store. Raises Unusable, HostError."""
    path = f"{cluster}{SUFFIX}/{_file(name, image)}"
    own = age.new()
    request = store.request("receive", name=name, size=image.size, time=image.time, key=own.decode())
    file = Handover(key, own)
    damaged = Unusable("this image is missing or damaged", where=str(target.folder / path), means="It wasn't restored.")
    hash_ = hashlib.sha256()
    async with stream(store.host, node.program("backups/images"), request, STALL_TIMEOUT) as running:
        last = b""
        try:
            # The last piece is sent only if the checksum is right. Without it, the node discards the image.
            async for piece in target.pieces(path):
                hash_.update(piece)
                if last and not await running.write(last):
                    break
                last = file.convert(piece)
            else:
                if hash_.hexdigest() != image.sha256:
                    raise damaged
                await running.write(last)
        except FileNotFoundError:
            raise damaged from None
        with explained(store.host):
            await running.finish()


async def _copy(store: Store, target: Target, cluster: str, name: str, time: int, key: bytes) -> Stored | None:
    """Copies an image. None if it has been deleted meanwhile."""
    request = store.request("send", name=name, key=age.public(key))
    copy = secrets.token_hex(4)
    path = f"{cluster}{SUFFIX}/{file_name(name, time, copy)}"
    hash_ = hashlib.sha256()
    try:
        async with (
            target.writing(path) as file,
            stream(store.host, node.program("backups/images"), request, STALL_TIMEOUT) as running,
        ):
            while piece := await running.read():
                await file.write(piece)
                hash_.update(piece)
            with explained(store.host):
                size = (await running.finish())["image"]
    except HostError:
        if name in (await store.images() or {name}):
            raise
        return None
    return Stored(size, time, hash_.hexdigest(), copy)


def _is_recent(backup: str) -> bool:
    try:
        made = datetime.strptime(backup, "%Y%m%dT%H%M%SZ").replace(tzinfo=UTC)
    except ValueError:
        return False
    return datetime.now(UTC) - made < timedelta(days=LONGEST_BACKUP)


def _file(name: str, image: Stored) -> str:
    return file_name(name, image.time, image.copy)
