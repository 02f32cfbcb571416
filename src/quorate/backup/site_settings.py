"""Backs up the cluster file, the state folder and the cluster's state.

`quorate backup` adds them to each of its backups. The nodes don't have them, so they can't do the same for scheduled
backups. Instead, with a schedule, the commands that put new settings or keys to use send them to the target.
"""

import asyncio

from quorate.backup import catalogue, settings
from quorate.backup.opening import open_target
from quorate.backup.site import KEY, key_of
from quorate.backup.targets import Target
from quorate.credentials import rollover
from quorate.errors import HostError, QuorateError
from quorate.hosts.ssh import Host
from quorate.live import active_on, backups
from quorate.progress import Progress
from quorate.services.database import mariadb
from quorate.site import Site, own_files

SAVED = "backup-settings.sha256"
"""In the state folder: the fingerprint of what the schedule's target has."""


async def save(site: Site, host: Host, target: Target, path: str, shown: Progress) -> None:
    """Writes them to a folder in the target, with Pacemaker's CIB and RabbitMQ's definitions as `host` has them.

    `apply` doesn't need these two; people may.
    """
    commands: dict[str, tuple[str, ...]] = {"cib.xml": ("cibadmin", "--query")}
    if site.cluster.services.messaging:
        commands["rabbitmq.json"] = ("rabbitmqctl", "--quiet", "export_definitions", "-")
    found = {}
    with shown.phase("Back up the cluster file and its state folder") as say:
        for name, command in commands.items():
            try:
                found[name] = (await host.run(*command)).stdout
            except HostError as error:  # for example a broker that is down
                say(f"without {name}: {error.what}")
        own = own_files.by_relative_path(site.cluster)
        await settings.save(target, path, site.path, site.folder, found, _newest_key(site), own)


def _newest_key(site: Site) -> bytes:
    """The state folder has the coming secrets from the start of a rotation. The old key must not disclose them."""
    coming, _ = rollover.beside(site.secrets.path(KEY))
    return site.secrets.read(KEY, coming) if coming.exists() else key_of(site)


def is_outdated(site: Site) -> bool:
    """Whether there is a schedule, and its target lacks the current settings."""
    try:
        return bool(backups.hosts(site.design)) and (site.folder / SAVED).read_text() != _fingerprint(site)
    except (OSError, ValueError):
        return True


def save_if_outdated(site: Site, shown: Progress) -> None:
    """Sends changed settings to the schedule's target. A failure is only a warning, as the cluster still works."""

    async def send(target: Target) -> None:
        path = f"{site.cluster.name}{settings.SUFFIX}/{catalogue.new_name()}"
        async with site.hosts() as hosts:
            await save(site, await hosts.host(await active_on(hosts, site.design, mariadb.NAME)), target, path, shown)

    if is_outdated(site):
        try:
            fingerprint = _fingerprint(site)
            asyncio.run(send(open_target(site)))
            (site.folder / SAVED).write_text(fingerprint)
        except (QuorateError, OSError) as error:
            what = f"the cluster file and its secrets weren't backed up: {error}"
            shown.note(f"Warning: {what}. Solve this, then run `quorate apply`.")


def _fingerprint(site: Site) -> str:
    return settings.fingerprint(site.path, site.folder, own_files.by_relative_path(site.cluster))
