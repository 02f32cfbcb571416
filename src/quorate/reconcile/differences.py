"""Differences between the databases and reality that only an operator can solve, each with its command. Pure."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from quorate.node.evacuation import stages
from quorate.node.interrupted import outcome
from quorate.reconcile.reality import Domain, Reality
from quorate.reconcile.records import Records, Server

NEWER_SERVER, NEWER_VOLUME, DELETED_VOLUME = "newer-server", "newer-volume", "deleted-volume"
DELETED_SERVER = "deleted-server"


@dataclass(frozen=True)
class Difference:
    """One object that differs."""

    kind: str
    id: str
    text: str
    server: str = ""
    """The ID of the server that it concerns."""


def of_servers(records: Records, reality: Reality, now: Records | None = None) -> Iterator[Difference]:
    """Servers, with their volumes and ports. Before a restore, `now` has the records that it replaces."""
    volumes, ports = defaultdict(list), defaultdict(list)
    for owner, volume in sorted(records.attachments):
        volumes[owner].append(volume)
    for port, owner in records.ports.items():
        ports[owner].append(port)
    awaited = {
        each.server: host
        for each in records.moves.values()
        for host in (each.source, each.target)
        if each.kind != "evacuation" and each.status != outcome.DONE and host in reality.silent
    }
    for domain in reality.domains.values():
        if domain.id in records.servers:
            found = _of_known_server(domain, records, volumes[domain.id], ports[domain.id], awaited.get(domain.id))
            yield from (replace(each, server=domain.id) for each in found)
        else:
            yield _unknown(domain)
    for identity, server in records.servers.items():
        if identity not in reality.domains and server.host in reality.hosts:
            yield Difference(DELETED_SERVER, identity, _absent(identity, server, reality, now or Records()), identity)


def _absent(identity: str, server: Server, reality: Reality, now: Records) -> str:
    """A deletion also deletes volumes, so the lack of a domain is no reason for one."""
    text = f"Server {server.name} ({identity}) isn't on {server.host} any more."
    if identity in now.deleted_servers:
        return f"{text} It was deleted. Remove its record: `openstack server delete {identity}`"
    if identity in now.servers and now.servers[identity].state.startswith("shelved"):
        text += " It was shelved. Don't start or delete it."
    elif reality.silent:
        return (
            f"{text} It may be on {_some(reality.silent)}. Don't start or delete it. When these answer: `quorate audit`"
        )
    else:
        text += " It may have been shelved or deleted. Don't start it."
    return (
        f"{text} Its data may be in an image or in volumes: `openstack image list --property instance_uuid={identity}; "
        f"openstack server volume list {identity}`"
    )


def _some(hosts: Sequence[str]) -> str:
    return " or ".join(hosts[:3]) + (f", or on {len(hosts) - 3} more" if hosts[3:] else "")


def _unknown(domain: Domain) -> Difference:
    text = f"Server {domain.name} ({domain.id}) on {domain.host} is unknown to Nova. It stays as it is."
    for device in domain.layered:
        text += f" Nova deletes its image in a day, unless you run there: `virsh blockpull {domain.id} {device}`."
    text += f" To remove it, run there: `virsh destroy {domain.id}; virsh undefine {domain.id}`"
    return Difference(NEWER_SERVER, domain.id, text, domain.id)


def _of_known_server(
    domain: Domain, records: Records, volumes: Sequence[str], ports: Sequence[str], awaited: str | None
) -> Iterator[Difference]:
    server, name = records.servers[domain.id], f"server {domain.name}"
    if server.task and server.is_moving:  # either host may have its only disk
        text = f"The move of {name} ({domain.id}) is unfinished, in the task {server.task}. Remove none of its copies. "
        if awaited:
            text += (
                f"It ends when {awaited} is back. If that node is lost, make sure that it has no power, and run: "
                f"`{stages.SET.format(stages.FENCED, awaited)}`"
            )
        else:
            text += f"Find the step that has failed: `openstack server migration list --server {domain.id}`"
        yield Difference("busy-server", domain.id, text)
    elif server.host != domain.host:
        text = (
            f"Server {domain.name} ({domain.id}) is on {domain.host}, and Nova has it on {server.host or 'no host'}. "
            f"Before you start or unshelve it, run on {domain.host}: `virsh destroy {domain.id}; virsh undefine "
            f"{domain.id}`"
        )
        yield Difference("moved-server", domain.id, text)
    elif server.task:
        text = f"Nova has {name} in the task {server.task}. If that doesn't end: `openstack server set --state active"
        yield Difference("busy-server", domain.id, f"{text} {domain.id}`")
    for volume, device in domain.volumes.items():
        if (domain.id, volume) not in records.attachments:
            text = (
                f"Nova doesn't know that {name} has volume {volume}, and its next start would lack it. Run on "
                f"{domain.host}: `virsh detach-disk {domain.id} {device} --persistent`. Then: `openstack volume set "
                f"--state available --detached {volume}; openstack server add volume {domain.id} {volume}`"
            )
            yield Difference("newer-attachment", volume, text)
        elif volume not in records.volumes:
            text = (
                f"Cinder doesn't know volume {volume}, so a reboot would take it away from {name}. Its data stays in "
                "the store. Restore a later moment, or let Cinder manage it again after the reboot and run: "
                f"`openstack server add volume {domain.id} NEW_ID`"
            )
            yield Difference("unknown-volume", volume, text)
    for volume in volumes:
        if volume not in domain.volumes:
            text = (
                f"Volume {volume} was detached from {name}, and its next start would attach it again. Before that: "
                f"`openstack server remove volume {domain.id} {volume}`"
            )
            yield Difference("deleted-attachment", volume, text)
    for port in domain.ports:
        if port not in records.ports:
            text = (
                f"Port {port} of {name} is unknown to Neutron, and has no connection. Give it a new one: `openstack "
                f"server add network {domain.id} NETWORK`"
            )
            yield Difference("newer-port", port, text)
    for port in ports:
        if port not in domain.ports:
            text = f"Port {port} was detached from {name}. Remove it: `openstack server remove port {domain.id} {port}`"
            yield Difference("deleted-port", port, text)


def of_volumes(then: Records, now: Records) -> Iterator[Difference]:
    """Volumes that were created or deleted since the chosen moment."""
    for identity, volume in now.volumes.items():
        if identity not in then.volumes:
            text = (
                f"Volume {volume.name or ''} ({identity}) is unknown to Cinder. Its data stays in the store. To use it "
                f"again: `cinder manage HOST@BACKEND volume-{identity}`"
            )
            yield Difference(NEWER_VOLUME, identity, text)
    for identity in sorted(now.deleted_volumes & then.volumes.keys()):
        text = (
            f"Volume {then.volumes[identity].name or ''} ({identity}) was deleted, and has no data. Remove it: "
            f"`openstack volume delete --force {identity}`"
        )
        yield Difference(DELETED_VOLUME, identity, text)
