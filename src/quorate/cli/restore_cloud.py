"""The part of `quorate restore` and `quorate status` that compares the databases with the running cloud."""

from collections.abc import Awaitable, Callable, Container
from dataclasses import dataclass

from quorate.backup import settings
from quorate.backup.catalogue import Backup
from quorate.backup.scratch import Comparison, Scratch, Table
from quorate.backup.selection import Selection
from quorate.backup.targets import Target
from quorate.cli.progress import progress
from quorate.cli.site import Site
from quorate.converge import restored_accounts
from quorate.converge.rotation import CREDENTIALS
from quorate.credentials.keyring import KeyRing
from quorate.errors import HostError, QuorateError
from quorate.hosts import Hosts
from quorate.live import active_on
from quorate.progress import Say
from quorate.reconcile import afterwards, corrections, credentials, differences, pending, reality, records
from quorate.reconcile.corrections import ALLOCATIONS, Correction
from quorate.reconcile.differences import NEWER_SERVER, Difference
from quorate.reconcile.records import PORTS, SERVERS, Sql
from quorate.services.database import NAME, SOCKET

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

    def show(self) -> None:
        """Prints it."""
        if texts := [each.text for each in self.corrections if each.text]:
            print("Quorate corrects these records:", *texts, sep="\n  ")
        if self.differences:
            print("These differences will remain:", *(each.text for each in self.differences), sep="\n  ")
        if self.silent:
            print(
                f"No answer from {', '.join(self.silent)}. Servers there can't be compared: Nova may stop them, or "
                "start a second copy on an earlier host."
            )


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
    real = await reality.look(hosts, site.design.compute_hosts)
    corrected = corrections.corrected(then, real, restored)
    remaining = (*differences.of_servers(corrected, real), *differences.of_volumes(then, now))
    servers = tuple(each for each in real.domains if each in then.servers and then.servers[each].host)
    return Prospect(tuple(corrections.find(then, real, restored)), remaining, real.silent, servers)


async def correct(site: Site, scratch: Scratch, prospect: Prospect) -> None:
    """Changes the restored data in the second server, and notes the remaining differences."""
    await Sql(scratch.host, scratch.socket).run("\n".join(each.statements for each in prospect.corrections))
    pending.add(site.folder, prospect.differences)


async def correct_credentials(site: Site, scratch: Scratch, target: Target, chosen: Backup, key: bytes) -> list[str]:
    """Encrypts Identity's credentials in the second server with the current key. Returns those without a known key."""
    name = next(each.secret for each in site.design.keys if each.name == CREDENTIALS)
    earlier = settings.versions(target, chosen.cluster, f"secrets/{name}", key, chosen.name)
    return await credentials.encrypt_again(Sql(scratch.host, scratch.socket), KeyRing.parse(site.secret(name)), earlier)


async def reconcile(site: Site, restored: Container[Table], prospect: Prospect) -> list[QuorateError]:
    """Makes the cloud agree with the restored tables. One failure doesn't stop the other steps. Returns all."""
    design, failures = site.design, []

    async def step(title: str, action: Callable[[Say], Awaitable[None]]) -> None:
        try:
            with progress().phase(title) as say:
                await action(say)
        except QuorateError as error:
            failures.append(error)

    async with site.hosts() as hosts:
        await afterwards.flush_caches(hosts, design)
        if "identity" in design.services and restored_accounts.TABLE in restored:
            await step(
                "Set the passwords of services",
                lambda say: afterwards.set_passwords(hosts, design, site.secret, say),
            )
        if "network" in design.services and PORTS in restored:
            await step("Synchronise OVN", lambda _: afterwards.synchronise_ovn(hosts, design))
            if up := [name for name in design.compute_hosts if name not in prospect.silent]:
                await step("Connect compute nodes to OVN", lambda say: afterwards.reconnect_chassis(hosts, up, say))
        if prospect.servers and (PORTS in restored or SERVERS in restored):
            title = "Refresh the addresses of servers in Nova"
            await step(title, lambda _: afterwards.refresh_addresses(hosts, design, prospect.servers))
        if "compute" in design.services and (SERVERS in restored or ALLOCATIONS in restored):
            # Servers that Nova doesn't know still use their resources.
            deletes = not prospect.silent and all(each.kind != NEWER_SERVER for each in prospect.differences)
            await step(
                "Synchronise Placement", lambda _: afterwards.synchronise_placement(hosts, design, deletes=deletes)
            )
    return failures


async def unsolved(site: Site, hosts: Hosts) -> list[str]:
    """The warnings of `status` about the differences that a restore has left."""
    if not (noted := pending.read(site.folder)):
        return []
    try:
        server = Sql(await hosts.host(await active_on(hosts, site.design, NAME)), SOCKET)
        names = {schema.name for schema in site.design.schemas}
        tables = [table for table in records.TABLES if table[0] in names]
        now = await records.read(records.sources(server, tables))
    except HostError:  # `status` reports that by itself
        pass
    else:
        noted = pending.unsolved(noted, now, await reality.look(hosts, site.design.compute_hosts))
    dismiss = f"To dismiss these differences after a restore, delete {site.folder / pending.FILE}."
    return [*(each.text for each in noted), dismiss] if noted else []
