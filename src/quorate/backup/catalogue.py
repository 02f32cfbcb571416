"""The backups of a cluster in a target (`quorate.node.backups.archive`), and which one a command uses."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime

from quorate.backup.signed import Unusable, archive
from quorate.backup.targets import Target
from quorate.cluster.releases import DEFAULT
from quorate.node.backups.archive import DESCRIPTION, new_name
from quorate.node.backups.changes import Position
from quorate.node.backups.signatures import ANOTHER

__all__ = ["Backup", "Position", "Unusable", "before", "latest", "moment", "new_name", "read"]

Rows = Mapping[str, Mapping[str, int]]
"""The number of rows, by database and table."""


class Incomplete(Unusable):
    """A backup has no description."""


@dataclass(frozen=True)
class Backup:
    """A complete backup."""

    name: str
    """Its folder: the time in UTC, `20270201T030000Z`."""
    cluster: str
    time: float
    """It has all commits until then. Seconds since 1970."""
    version: str
    """MariaDB's."""
    size: int
    """Bytes in the target."""
    sha256: str
    used: int
    """Bytes of the restored data."""
    rows: Rows | None
    """Counted at the moment of the backup. None if that failed."""
    position: Position | None = None
    """Its last commit. None if MariaDB wrote no binary logs."""
    installations: tuple[int, ...] = ()
    """Its own, then those that were restored into it (`node/backups/installations.py`). Earlier releases named none."""
    releases: Mapping[str, str] = field(default_factory=dict)
    """By database: its release of OpenStack. Empty for 2025.1 (`node/backups/releases.py`)."""

    @property
    def openstack(self) -> list[str]:
        """Its releases of OpenStack; two in the middle of an upgrade."""
        return sorted({*self.releases.values()}) or [DEFAULT.name]

    @property
    def path(self) -> str:
        """Its folder in the target."""
        return f"{self.cluster}/{self.name}"

    @property
    def moment(self) -> str:
        """Its time, for people."""
        return moment(self.time)


def moment(time: float) -> str:
    """A time, for people."""
    return datetime.fromtimestamp(time, UTC).strftime("%Y-%m-%d %H:%M:%S UTC")


async def read(target: Target, cluster: str, name: str, key: bytes) -> Backup:
    """Reads a description, and compares it with the data's size. Raises Unusable."""
    try:
        content = await archive(target, cluster, key).description(name)
    except FileNotFoundError:
        is_there = name in await target.names(cluster)
        what = "this backup is incomplete: it was interrupted, or is still being made" if is_there else "no such backup"
        raise Incomplete(what, where=str(target.folder / cluster / name), todo=ANOTHER) from None
    position = content.pop("position", None)
    installations = tuple(content.pop("installations", ()))
    return Backup(**content, position=position and Position(**position), installations=installations)


async def read_all(target: Target, cluster: str, key: bytes) -> dict[str, Backup | Unusable]:
    """By name, oldest first: each backup, or the reason why it can't be used."""
    found: dict[str, Backup | Unusable] = {}
    seen = await target.view(cluster, DESCRIPTION)
    for name in await seen.names(cluster):
        try:
            found[name] = await read(seen, cluster, name, key)
        except Unusable as error:
            found[name] = error
    return found


async def latest(target: Target, cluster: str, key: bytes) -> Backup:
    """The latest complete backup. Raises Unusable for the reason why the latest one can't be used."""
    for name in reversed(await target.names(cluster)):
        if DESCRIPTION in await target.names(f"{cluster}/{name}"):
            return await read(target, cluster, name, key)
    raise Unusable(f"there is no backup of {cluster}", where=str(target.folder), todo="`quorate backup` makes one.")


async def before(target: Target, cluster: str, key: bytes, time: float) -> Backup:
    """The latest complete backup whose data is older than a moment. Raises Unusable."""
    first, seen = None, await target.view(cluster, DESCRIPTION)
    for name in reversed(await seen.names(cluster)):
        if DESCRIPTION in await seen.names(f"{cluster}/{name}"):
            first = await read(seen, cluster, name, key)
            if first.time <= time:
                return first
    raise Unusable(
        f"there is no backup from before {moment(time)}",
        where=str(target.folder),
        means=f"The first one has the data of {first.moment}." if first else "",
        todo="Choose a later moment." if first else "`quorate backup` makes one, for moments from then on.",
    )
