"""Copies Glance's images to the target, for `quorate backup` and for a schedule. Each uses the copies of the other.

An image doesn't change, so a target has each one once: `CLUSTER.images/ID.TIME.COPY.age`, with the time of its file.
`quorate backup` gives its backup a signed list of the images at that time. A schedule adds a list of its own, with all
images until the next backup, because any moment between both can be restored. Neither replaces the list of the other.

Every copy has a name of its own. So a file that no list has is never used again, and can be deleted (`prune`).
"""

from __future__ import annotations

import contextlib
import json
import secrets
import time
from collections.abc import Collection, Iterable, Mapping
from dataclasses import asdict, dataclass
from typing import Any

from quorate.node.backups.archive import Archive, Say, began
from quorate.node.backups.programs import Request, Runner
from quorate.node.backups.signatures import Unusable
from quorate.node.backups.targets import PARTIAL
from quorate.node.shared.errors import Failed

LIST, SCHEDULED_LIST = "images.json", "images-scheduled.json"
LISTS = (LIST + PARTIAL, LIST, SCHEDULED_LIST + PARTIAL, SCHEDULED_LIST)
"""Rclone deletes the old list before it renames the new one. If it stopped between, the new one is complete."""
SETTINGS = "settings.json"
"""`quorate backup` writes this file before its list."""
SUFFIX = ".images"
"""The folder with the images of a cluster is called `CLUSTER.images`. No cluster's name has a dot."""
LONGEST_BACKUP = 7
"""Days for which a backup may still be running."""
STALL_TIMEOUT = 600.0
"""Seconds without progress on the host."""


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

    def file(self, image: str) -> str:
        """The name of the copy of the image with this ID."""
        return f"{image}.{self.time}.{self.copy}.age" if self.copy else f"{image}.{self.time}.age"


Images = Mapping[str, Stored]
"""By image ID."""


@dataclass(frozen=True)
class Store:
    """The folder with the images, on the host that has it mounted."""

    runner: Runner
    folder: str
    mount: str

    async def images(self) -> dict[str, int] | None:
        """The time of each image, in nanoseconds. None if the folder isn't mounted on this host."""
        found = await self.runner.ask("images", self.request("list"))
        return None if found is None else {name: changed for name, (_, changed) in found.items()}

    def request(self, action: str, **details: object) -> Request:
        """A request for the program `images`."""
        return {"do": action, "folder": self.folder, "mount": self.mount, **details}


async def copy(
    archive: Archive,
    store: Store,
    backup: str,
    current: Mapping[str, int],
    before: Collection[str] = (),
    say: Say | None = None,
) -> Images:
    """Copies those `current` images that the target lacks, and adds all of them to a backup's list.

    Images that are deleted before their copy are left out. `before` has the images at the last run of a schedule. Those
    that were deleted since may have existed when the backup was made.
    """
    saved, known = await listed(archive, backup), {*current, *before}
    earlier: Images = {}
    if known - saved.keys():
        for name in reversed([each for each in await archive.target.folders(archive.cluster) if each < backup]):
            if earlier := await listed(archive, name):
                break
    wanted = {name: each for name, each in earlier.items() if name in known} | dict(saved)
    present = set(await archive.target.names(archive.cluster + SUFFIX))

    async def write() -> None:
        content = {"backup": backup, "images": {name: asdict(each) for name, each in wanted.items()}}
        await archive.write(backup, LIST if archive.keys.secret else SCHEDULED_LIST, content)

    # First, so that earlier copies stay if their backup is deleted. `prune` waits even for an operator's empty list.
    if wanted != saved or archive.keys.secret:
        await write()
    for name, changed in sorted(current.items()):
        has_copy = name in wanted and wanted[name].time == changed and wanted[name].file(name) in present
        if not has_copy and (stored := await _store(archive, store, name, changed)):
            wanted[name] = stored
            await write()  # an interrupted run has done something, too
            if say:
                say(f"image {name}: {stored.size / 1024**2:.0f} MiB")
    return wanted


async def listed(archive: Archive, backup: str) -> Images:
    """The images of a backup, from the lists with a right signature."""
    lists, texts = [], await archive.target.texts(archive.path(backup), *LISTS)
    for file in filter(texts.__contains__, LISTS):
        with contextlib.suppress(Unusable):
            lists.append(_images(archive.opened(backup, file, texts[file])))
    # One list may have an image that was still being uploaded. The later copy counts.
    return dict(sorted((item for each in lists for item in each), key=lambda item: item[1].time))


async def prune(archive: Archive) -> int:
    """Deletes the copies that no backup lists, and returns their number. Raises Unusable if a list is damaged.

    Recent copies stay, because a running backup may list them later. And nothing is deleted while a recent backup has
    its settings, but no list yet: it may want any earlier copy. An interrupted backup leaves the same traces.
    """
    unused = set(await archive.target.names(archive.cluster + SUFFIX, LONGEST_BACKUP))
    seen = await archive.target.view(archive.cluster, *LISTS, SETTINGS) if unused else archive.target
    for name in reversed(await seen.folders(archive.cluster)):
        if not unused:
            break
        texts = await seen.texts(archive.path(name), *LISTS, SETTINGS)
        if texts.pop(SETTINGS, None) is not None and LIST not in texts and _is_recent(name):
            return 0
        for file, text in texts.items():
            try:
                # Earlier releases signed an operator's list with the secret key, so a host takes it unchecked.
                is_foreign = file == LIST and not archive.keys.secret
                content = json.loads(text) if is_foreign else archive.opened(name, file, text)
                unused -= {stored.file(image) for image, stored in _images(content)}
            except (Unusable, ValueError, KeyError, TypeError, AttributeError):
                if not file.endswith(PARTIAL):
                    what, todo = "this list is damaged, so no old image is deleted", "Delete this backup."
                    raise archive.unusable(what, name, file, todo=todo) from None
    for file in unused:
        await archive.target.delete(f"{archive.cluster}{SUFFIX}/{file}")
    return len(unused)


async def _store(archive: Archive, store: Store, name: str, changed: int) -> Stored | None:
    """Copies an image. None if it has been deleted meanwhile."""
    copy = secrets.token_hex(4)
    path = f"{archive.cluster}{SUFFIX}/{Stored(0, changed, '', copy).file(name)}"
    try:
        answer = await archive.store(path, store.runner, "images", store.request("send", name=name), STALL_TIMEOUT)
    except Failed:
        if (left := await store.images()) is None or name in left:
            raise
        return None
    return Stored(answer["image"], changed, answer["sha256"], copy)


def _images(content: dict[str, Any]) -> Iterable[tuple[str, Stored]]:
    return [(name, Stored(**each)) for name, each in content["images"].items()]


def _is_recent(backup: str) -> bool:
    """Another machine's clock may be ahead."""
    return abs(time.time() - began(backup)) < LONGEST_BACKUP * 86400
