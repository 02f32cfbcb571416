"""Compares the databases in use with the compute nodes. Changes nothing.

The cloud stays in use. So objects with a recent task are left out, and a difference counts only if a second look
confirms it.
"""

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass, replace

from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.node.interrupted import attachments, outcome
from quorate.reconcile import differences, reality, records
from quorate.reconcile.differences import DELETED_SERVER, Difference
from quorate.reconcile.reality import Domain, Reality
from quorate.reconcile.records import Records

RUNS_TWICE = "server-runs-twice"
REPEAT_AFTER = 5.0
OFF = ("stopped", "suspended", "shelved", "soft-delete", "error")
"""Nova's states of a server that shouldn't run."""
HARMLESS = (
    "leftover-copy",
    "running-server",
    "stopped-server",
    "larger-volume",
    "misplaced-port",
    "unfinished-snapshot",
)
"""The kinds with which a server can still migrate and reboot."""


@dataclass(frozen=True)
class Audit:
    """The result."""

    servers: int
    """The number of those that were compared."""
    differences: tuple[Difference, ...]
    silent: tuple[str, ...]
    """The compute nodes without an answer."""
    busy: tuple[str, ...]
    """The servers and volumes that were left out."""

    @property
    def endangered(self) -> dict[str, str]:
        """The servers that a migration or reboot could damage, each with the reason."""
        found = (each for each in self.differences if each.server and each.kind not in HARMLESS)
        return {each.server: f"differs from its records ({each.kind}); see `quorate audit`" for each in found}

    def since(self, earlier: "Audit") -> list[Difference]:
        """The differences that are new."""
        known = {(each.kind, each.id) for each in earlier.differences}
        return [each for each in self.differences if (each.kind, each.id) not in known]


NOTHING = Audit(0, (), (), ())


async def look(hosts: Hosts, design: Design) -> Audit:
    """Raises HostError without the database."""

    async def once() -> Audit:
        return compare(await records.in_use(hosts, design), await reality.look(hosts, design.compute_hosts))

    if not design.compute_hosts:
        return NOTHING
    if not (first := await once()).differences:
        return first
    await asyncio.sleep(REPEAT_AFTER)
    second, seen = await once(), {(each.kind, each.id) for each in first.differences}
    confirmed = [each for each in second.differences if (each.kind, each.id) in seen]
    if (release := design.releases["compute"]).environment:  # a shell would find Debian's
        tool = f"{release.bin}/nova-manage"
        confirmed = [replace(each, text=each.text.replace("nova-manage", tool)) for each in confirmed]
    return replace(second, differences=tuple(confirmed))


def compare(known: Records, real: Reality) -> Audit:
    """Pure."""
    real = real.preferring(known.places)
    busy = {identity for identity, each in known.servers.items() if each.task and each.is_recent}
    busy -= {each.server for each in known.moves.values() if each.status == outcome.INTERRUPTED}
    busy |= {
        identity
        for identity, each in known.volumes.items()
        if each.is_recent and (each.status == "reserved" or each.status.endswith("ing"))
    }
    twice = [_twice(real.domains[each.id], each) for each in real.copies if each.executes]
    at_home = [each for each in real.domains.values() if each.id in known.servers]
    at_home = [each for each in at_home if known.servers[each.id].host == each.host]
    unfinished = [*_unfinished(known)]
    explained = {("deleted-attachment", each.id) for each in unfinished}
    found = (
        *_leftovers(known, real),
        *(each for each in differences.of_servers(known, real) if (each.kind, each.id) not in explained),
        *(difference for each in at_home for difference in _of_domain(each, known)),
        *_without_owner(known, real),
        *unfinished,
    )

    def counts(each: Difference) -> bool:
        is_failed_build = each.kind == DELETED_SERVER and known.servers[each.id].state == "error"
        return not is_failed_build and each.id not in busy and each.server not in busy

    return Audit(len(real.domains.keys() - busy), (*twice, *filter(counts, found)), real.silent, tuple(sorted(busy)))


def _twice(chosen: Domain, copy: Domain) -> Difference:
    text = (
        f"Server {copy.name} ({copy.id}) runs on {chosen.host} and on {copy.host}, which can damage its disks. Run on "
        f"{copy.host} at once: `virsh destroy {copy.id}`"
    )
    return Difference(RUNS_TWICE, copy.id, text, copy.id)


def _leftovers(known: Records, real: Reality) -> Iterator[Difference]:
    for copy in real.copies:
        server = known.servers.get(copy.id)
        if not copy.executes and server and not server.is_moving and server.host != copy.host:
            text = (
                f"Server {copy.name} ({copy.id}) is on {server.host}, and {copy.host} still has a definition of it. "
                f"Run on {copy.host}, which deletes no disk: `{f'virsh destroy {copy.id}; ' * copy.is_running}"
                f"virsh undefine --keep-nvram {copy.id}`"
            )
            yield Difference("leftover-copy", copy.id, text, copy.id)


def _of_domain(domain: Domain, known: Records) -> Iterator[Difference]:
    """A server that is on its host."""
    server, name = known.servers[domain.id], f"{domain.name} ({domain.id})"
    if domain.executes and server.state in OFF:
        text = f"Server {name} runs, and Nova has it as {server.state}. To keep it running: "
        yield Difference(
            "running-server", domain.id, f"{text}`openstack server set --state active {domain.id}`", domain.id
        )
    elif not domain.is_running and server.state == "active":
        text = (
            f"Server {name} is off, and Nova has it as active. Start it: `openstack server reboot --hard {domain.id}`"
        )
        yield Difference("stopped-server", domain.id, text, domain.id)
    if known.allocations is not None and (domain.id, domain.host) not in known.allocations:
        text = (
            f"Placement doesn't count server {name} on {domain.host}, so that node may get too many servers. Run on a "
            f"controller: `runuser -u nova -- nova-manage placement heal_allocations --force --instance {domain.id}`"
        )
        yield Difference("missing-allocation", domain.id, text, domain.id)
    for port in domain.ports:
        if (bound := known.bindings.get(port, domain.host)) != domain.host:
            text = f"Neutron sends the traffic of server {name} to {bound}. Correct it: "
            yield Difference(
                "misplaced-port", port, f"{text}`openstack port set --host {domain.host} {port}`", domain.id
            )
    for volume in domain.volumes:
        if volume in known.volumes:
            yield from _of_volume(volume, domain, known)


def _of_volume(volume: str, domain: Domain, known: Records) -> Iterator[Difference]:
    attachment = known.attachment_ids.get((domain.id, volume))
    if attachment and attachment not in known.cinder_attachments:
        text = (
            f"Cinder doesn't know the attachment of volume {volume}, so a reboot would take it away from server "
            f"{domain.name}. Stop the server, and run `openstack volume set --state available --detached {volume}`. "
            f"Run on {domain.host}: `nova-manage volume_attachment get_connector --json`. Save the output as FILE on a "
            "controller, and run there: `runuser -u nova -- nova-manage volume_attachment refresh "
            f"{domain.id} {volume} FILE`"
        )
        yield Difference("unknown-attachment", volume, text, domain.id)
    if (real := domain.sizes.get(volume, 0)) > (recorded := known.volumes[volume].size):
        text = (
            f"Volume {volume} has {real} GiB, and Cinder has it with {recorded}. An extension to less would "
            f"cut data off. Correct it: `openstack --os-volume-api-version 3.42 volume set --size {real} {volume}`"
        )
        yield Difference("larger-volume", volume, text, domain.id)


def _unfinished(known: Records) -> Iterator[Difference]:
    """Requests that nova-compute should have ended."""
    for server, volume in sorted(known.attachments):
        record, status = known.servers.get(server), volume in known.volumes and known.volumes[volume].status
        has_begun = status == "available" and (server, volume) not in known.attachment_ids
        if record and record.host and not record.task and (has_begun or status in attachments.UNFINISHED):
            text = (
                f"A request for volume {volume} of server {record.name} is unfinished. nova-compute ends it within "
                f"eight minutes. To end it now, run on {record.host}: `systemctl restart nova-compute`"
            )
            yield Difference("busy-volume", volume, text, server)
    for image, server in known.empty_snapshots.items():
        if server in known.servers and not known.servers[server].task:
            text = (
                f"Image {image}, a snapshot of server {known.servers[server].name}, has no data. Unless a user "
                f"uploads it, delete it: `openstack image delete {image}`"
            )
            yield Difference("unfinished-snapshot", image, text, server)


def _without_owner(known: Records, real: Reality) -> Iterator[Difference]:
    """Attachments and allocations that neither Nova nor a domain uses. A silent node may have any domain."""
    if real.silent:
        return
    for identity, each in known.cinder_attachments.items():
        domain = real.domains.get(each.instance_uuid)
        is_used = (each.instance_uuid, each.volume_id) in known.attachments or (
            domain and each.volume_id in domain.volumes
        )
        if each.instance_uuid and not is_used:
            text = (
                f"Cinder has volume {each.volume_id} attached to server {each.instance_uuid}, which doesn't have it. "
                f"Free it: `openstack --os-volume-api-version 3.27 volume attachment delete {identity}`"
            )
            yield Difference("unused-attachment", each.volume_id, text, each.instance_uuid)
    for consumer, host in sorted(known.allocations or ()):
        if consumer not in known.servers and consumer not in known.moves and consumer not in real.domains:
            text = (
                f"Placement reserves room on {host} for {consumer}, which is neither a server nor a migration. Free "
                f"it, with the plugin osc-placement: `openstack resource provider allocation delete {consumer}`"
            )
            yield Difference("unused-allocation", consumer, text)
