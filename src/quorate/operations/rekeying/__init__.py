"""What `quorate rotate` does for keys that `apply` alone can't change."""

from collections.abc import Collection

from quorate.hosts import Hosts
from quorate.progress import Say
from quorate.site import Site

EFFECTS: dict[str, str] = {}
"""By a pattern of secrets: what clients notice of a change."""
FIXED: dict[str, str] = dict.fromkeys(
    (
        "compute-metadata",
        "backup-key",
        "corosync-authkey",
        "messaging-cookie",
        "drbd-*",
        "dashboard-key",
        "key-manager-key",
        "orchestration-key",
    ),
    "It can't change in a running cloud.",
)
"""By a pattern of secrets: why `rotate` leaves them, and what the site does."""


async def before_apply(site: Site, hosts: Hosts, stage: int, names: Collection[str], say: Say) -> None:
    """Prepares the hosts for the files of a stage."""


async def after_apply(site: Site, hosts: Hosts, stage: int, names: Collection[str], say: Say) -> None:
    """Completes a stage."""
