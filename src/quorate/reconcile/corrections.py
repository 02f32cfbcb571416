"""Changes of the restored data, so that the services do no harm to the servers that exist. Pure.

They are made in the temporary MariaDB, before the exchange. So no service ever sees the data without them.
"""

from collections.abc import Container, Iterator
from dataclasses import dataclass, replace

from quorate.reconcile.reality import Domain, Reality
from quorate.reconcile.records import BINDINGS, VOLUMES, Records, literal
from quorate.services.compute.after_restore import ALLOCATIONS, SERVERS
from quorate.services.declaration import Table

RUNS = "UPDATE nova.instances SET vm_state = 'active', power_state = 1, task_state = NULL WHERE uuid = {server};"
MOVES = {
    SERVERS: """
UPDATE nova.instances AS server JOIN nova.compute_nodes AS node ON node.host = {host} AND node.deleted = 0
SET server.host = node.host, server.node = node.hypervisor_hostname, server.compute_id = node.id
WHERE server.uuid = {server} AND server.host IS NOT NULL;""",
    # A second binding is the destination of a migration.
    BINDINGS: """
DELETE FROM neutron.ml2_port_bindings
WHERE status <> 'ACTIVE' AND port_id IN (SELECT id FROM neutron.ports WHERE device_id = {server});
UPDATE neutron.ml2_port_bindings AS binding JOIN neutron.ports AS port ON port.id = binding.port_id
SET binding.host = {host} WHERE port.device_id = {server};
UPDATE IGNORE neutron.ml2_port_binding_levels AS level JOIN neutron.ports AS port ON port.id = level.port_id
SET level.host = {host} WHERE port.device_id = {server};""",
}
"""Nova would start a second copy on the earlier host, and OVN would cut the connections on the present one."""
ALLOCATE = """
UPDATE placement.allocations AS allocation
JOIN placement.resource_providers AS old ON old.id = allocation.resource_provider_id
JOIN nova.compute_nodes AS source ON source.uuid = old.uuid
JOIN nova.compute_nodes AS target ON target.host = {host} AND target.deleted = 0
JOIN placement.resource_providers AS new ON new.uuid = target.uuid
SET allocation.resource_provider_id = new.id WHERE allocation.consumer_id = {server};"""
"""A provider's name may differ from its host's: libvirt adds the domain, if the host has one."""
IN_USE = "UPDATE cinder.volumes SET status = 'in-use', attach_status = 'attached' WHERE id = {volume};"


@dataclass(frozen=True)
class Correction:
    """Statements, and what they mean to the operator; that is empty for routine."""

    statements: str
    text: str = ""


def find(then: Records, reality: Reality, restored: Container[Table]) -> Iterator[Correction]:
    """The corrections of the tables that are restored."""
    allocations = then.allocations or frozenset()
    allocated = {consumer for consumer, _ in allocations} if ALLOCATIONS in restored else ()
    for domain in reality.domains.values():
        yield from _of_server(domain, then, restored)
        if domain.id in allocated and (domain.id, domain.host) not in allocations:
            yield Correction(ALLOCATE.format(server=literal(domain.id), host=literal(domain.host)))
    if SERVERS in restored and reality.domains:  # a new server must not get the name that libvirt has for another one
        following = max(domain.number for domain in reality.domains.values()) + 1
        yield Correction(
            "SET @next = (SELECT AUTO_INCREMENT FROM information_schema.TABLES"  # noqa: S608  a number
            " WHERE TABLE_SCHEMA = 'nova' AND TABLE_NAME = 'instances');"
            f" EXECUTE IMMEDIATE CONCAT('ALTER TABLE nova.instances AUTO_INCREMENT = ', GREATEST(@next, {following}));"
        )


def corrected(then: Records, reality: Reality, restored: Container[Table]) -> Records:
    """The records with the hosts that the corrections give to servers."""
    moved = {
        identity: server._replace(host=reality.domains[identity].host)
        for identity, server in then.servers.items()
        if SERVERS in restored and server.host and identity in reality.domains
    }
    return replace(then, servers={**then.servers, **moved})


def _of_server(domain: Domain, then: Records, restored: Container[Table]) -> Iterator[Correction]:
    values = {"server": literal(domain.id), "host": literal(domain.host)}
    name, record = f"Server {domain.name} ({domain.id})", then.servers.get(domain.id) if SERVERS in restored else None
    if record and domain.is_running and (record.state == "stopped" or record.task == "powering-off"):
        yield Correction(RUNS.format_map(values), f"{name} was off then. It keeps running.")
    moves = "".join(statements for table, statements in MOVES.items() if table in restored)
    has_moved = record and record.host not in (None, domain.host)
    text = f"{name} was on {record.host} then. It stays on {domain.host}." if record and has_moved else ""
    yield Correction(moves.format_map(values), text)
    for volume in domain.volumes if VOLUMES in restored else ():
        if volume in then.volumes and then.volumes[volume].status != "in-use":
            text = f"Volume {volume} was {then.volumes[volume].status} then. It stays in use, and can't be deleted."
            yield Correction(IN_USE.format(volume=literal(volume)), text)
