"""Makes a backup of the running database from the operator's machine (`quorate.node.backups.making`)."""

from quorate.backup import catalogue, logs
from quorate.backup.catalogue import Backup
from quorate.backup.failures import OverSsh
from quorate.backup.signed import archive
from quorate.backup.targets import Target
from quorate.errors import QuorateError
from quorate.hosts.ssh import Host
from quorate.node.backups import making, stored_logs
from quorate.progress import Say


async def make(host: Host, socket: str, target: Target, cluster: str, key: bytes, say: Say) -> Backup:
    """Copies the database of a host to the target. Raises HostError, TargetFailed.

    No timer may follow, so this also completes the changes of the backup before. If that fails, the new one is good
    nevertheless.
    """
    backups = archive(target, cluster, key)
    name = await making.free_name(backups)
    await making.make(backups, OverSsh(host), socket, name, say=say)
    made = await catalogue.read(target, cluster, name, key)
    if made.position:
        try:
            with logs.gap_explained(sources := [await logs.running(host, socket)]):
                await stored_logs.complete_previous(backups, sources, name, made.time)
        except logs.Gap as gap:
            say(f"{gap}. {gap.means}")
        except QuorateError as error:
            say(f"the changes before this backup weren't copied: {error}")
    return made
