"""The part of `quorate restore` and `quorate status` that compares the databases with the running cloud."""

from collections.abc import AsyncIterator, Container
from dataclasses import dataclass

from quorate import terminal
from quorate.backup import settings
from quorate.backup.catalogue import Backup
from quorate.backup.scratch import Comparison, Scratch
from quorate.backup.selection import Selection
from quorate.backup.targets import Target
from quorate.credentials.keyring import KeyRing
from quorate.errors import HostError, QuorateError
from quorate.hosts import Hosts
from quorate.operations.rotation import CREDENTIALS
from quorate.progress import Progress
from quorate.reconcile import (
    afterwards,
    corrections,
    credentials,
    differences,
    evacuations,
    pending,
    reality,
    records,
    volumes,
)
from quorate.reconcile.corrections import Correction
from quorate.reconcile.differences import NEWER_SERVER, Difference
from quorate.reconcile.records import Sql
from quorate.services.declaration import Restored, Table
from quorate.site import Site

OF_CLOUD = ("nova", "neutron", "cinder", "placement")
"""The databases that describe servers."""


@dataclass(frozen=True)
class Prospect:
    """What a restore means for the running cloud."""

    corrections: tuple[Correction, ...] = ()
    differences: tuple[Difference, ...] = ()
    silent: tuple[str, ...] = ()
    servers: tuple[str, ...] = ()
    """Those that both Nova and a compute node will have."""


def restored_tables(found: Comparison, selected: Selection) -> set[Table]:
    """The tables that the backup replaces."""
    return {(name, table) for name in selected.databases for table in found.backup[name] if (name, table) in selected}


async def foresee(site: Site, hosts: Hosts, scratch: Scratch, found: Comparison, selected: Selection) -> Prospect:
    """Compares the restored data with the compute nodes, and with the databases that stay. Changes nothing."""
    if not site.design.compute_hosts or not {*selected.databases} & {*OF_CLOUD}:
        return Prospect()
    restored = restored_tables(found, selected)
    present = {(name, table) for name, tables in found.live.items() for table in tables}
    in_use = records.sources(Sql(scratch.host, scratch.live), present)
    now = await records.read(in_use)
    then = await records.read(in_use | records.sources(Sql(scratch.host, scratch.socket), restored))
    real = (await reality.look(hosts, site.design.compute_hosts)).preferring(then.places).preferring(now.places)
    corrected = corrections.corrected(then, real, restored)
    remaining = (*differences.of_servers(corrected, real, now), *differences.of_volumes(then, now))
    servers = tuple(each for each in real.domains if each in then.servers and then.servers[each].host)
    of_volumes = (*volumes.attachments(then, now, restored), *volumes.sizes(then, now, real, restored))
    of_volumes += (*volumes.places(then, now, restored),)
    every = (*corrections.find(then, real, restored), *of_volumes, *evacuations.find(then, now, real, restored))
    return Prospect(every, remaining, real.silent, servers)


async def correct(site: Site, scratch: Scratch, prospect: Prospect) -> None:
    """Changes the restored data in the temporary MariaDB, and notes the remaining differences."""
    await Sql(scratch.host, scratch.socket).run("\n".join(each.statements for each in prospect.corrections))
    pending.add(site.folder, prospect.differences)


async def correct_credentials(site: Site, scratch: Scratch, target: Target, chosen: Backup, key: bytes) -> list[str]:
    """Encrypts Identity's restored credentials with the current key. Returns those without a known key."""
    name = next(each.secret for each in site.design.keys if each.name == CREDENTIALS)

    async def earlier() -> AsyncIterator[bytes]:
        for ring in site.secrets.retired(name):
            yield ring
        async for ring in settings.versions(target, chosen.cluster, f"secrets/{name}", key, chosen.name):
            yield ring

    current = KeyRing.parse(site.secret(name))
    return await credentials.encrypt_again(Sql(scratch.host, scratch.socket), current, earlier())


async def reconcile(site: Site, restored: Container[Table], prospect: Prospect, shown: Progress) -> list[QuorateError]:
    """Makes the cloud agree with the restored tables. Returns the failures."""
    reachable = tuple(name for name in site.design.compute_hosts if name not in prospect.silent)
    knows_all = not prospect.silent and all(each.kind != NEWER_SERVER for each in prospect.differences)
    cloud = Restored(restored, reachable, prospect.servers, knows_all)
    async with site.hosts() as hosts:
        return await afterwards.reconcile(hosts, site.design, site.secret, cloud, shown)


async def unsolved(site: Site, hosts: Hosts) -> list[str]:
    """The warnings of `status` about the differences that a restore has left."""
    if not (noted := pending.read(site.folder)):
        return []
    try:
        now = await records.in_use(hosts, site.design)
    except HostError:  # `status` reports that by itself
        pass
    else:
        noted = pending.unsolved(
            noted, now, (await reality.look(hosts, site.design.compute_hosts)).preferring(now.places)
        )
    dismiss = f"To dismiss these differences after a restore, delete {site.folder / pending.FILE}."
    return [*(terminal.one_line(each.text) for each in noted), dismiss] if noted else []
