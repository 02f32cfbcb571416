"""Marks on a host for work that must be completed, even if this run is interrupted.

Example: `apply` writes a file and then reloads a daemon. If it is killed in between, the next run finds the right file
and would never reload the daemon. So the mark is written first, durably, and removed at the end.
"""

from quorate.hosts import Host
from quorate.hosts.facts import Request

FOLDER = "/var/lib/quorate/pending"
REQUEST = Request(pending=FOLDER)

INSTALLING = "installing"
"""Packages are being installed. Work that their scripts have postponed is still to do."""


def unread_files(what: str) -> str:
    """A daemon hasn't read its changed files yet."""
    return f"unread:{what}"


def new_unit(unit: str) -> str:
    """`apply` has installed this unit. If it runs, its package has started it, not an operator."""
    return f"new:{unit}"


def new_disk(volume: str) -> str:
    """A volume has a new disk here. Pacemaker's attempts without that disk have failed, so it must try again."""
    return f"joined:{volume}"


def unsynchronised(volume: str) -> str:
    """A new disk doesn't have all data of its volume yet."""
    return f"unsynchronised:{volume}"


async def make(host: Host, *names: str) -> None:
    """Writes marks. They survive a power failure."""
    for name in names:
        await host.put(f"{FOLDER}/{name}", b"", mode=0o600)


async def remove(host: Host, *names: str) -> None:
    """Removes marks."""
    await host.run("rm", "-f", "--", *(f"{FOLDER}/{name}" for name in names))
