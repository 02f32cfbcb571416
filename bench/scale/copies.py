"""Multiplies servers and ports by copying their rows. In the lab, the APIs need half an hour for a thousand."""

from collections.abc import Mapping, Sequence

from quorate.hosts import Hosts

OF_SERVERS = ("instance_extra", "instance_info_caches", "instance_system_metadata", "block_device_mapping")
SERVERS = {
    "nova.instances": "uuid",
    **{f"nova.{each}": "instance_uuid" for each in OF_SERVERS},
    "nova_api.instance_mappings": "instance_uuid",
    "nova_api.request_specs": "instance_uuid",
    "placement.consumers": "uuid",
    "placement.allocations": "consumer_id",
}
"""Each with the column of the server's ID."""
OF_PORTS = ("ipallocations", "ml2_port_bindings", "portsecuritybindings", "securitygroupportbindings")


async def servers(hosts: Hosts, originals: Sequence[str], copies: int) -> None:
    """A copy is on the node of its original."""
    changed = {key: _numbered(key) for key in SERVERS.values()}
    changed |= {"id": "NULL", "spec": f"REPLACE(spec, instance_uuid, {changed['instance_uuid']})"}
    await _copy(hosts, {table: (f"{key} IN {tuple(originals)}", changed) for table, key in SERVERS.items()}, copies)


async def ports(hosts: Hosts, original: str, name: str, copies: int) -> None:
    """The copies aren't in OVN."""
    number, address = "1000000 + seq", "INET_NTOA(INET_ATON('10.99.128.0') + seq)"
    own = {"id": _numbered("id"), "name": repr(name), "standard_attr_id": number}
    own["mac_address"] = "CONCAT('fa:16:3f:00:', INSERT(LPAD(seq, 4, '0'), 3, 0, ':'))"
    attributes = f"id = (SELECT standard_attr_id FROM neutron.ports WHERE id = {original!r})"
    rows = f"port_id = {original!r}", {"port_id": _numbered("port_id"), "ip_address": address}
    tables = {"standardattributes": (attributes, {"id": number}), "ports": (f"id = {original!r}", own)}
    await _copy(hosts, {f"neutron.{k}": v for k, v in (tables | dict.fromkeys(OF_PORTS, rows)).items()}, copies)


def _numbered(column: str) -> str:
    return f"CONCAT(LPAD(seq, 8, '0'), SUBSTR({column}, 9))"


async def _copy(hosts: Hosts, tables: Mapping[str, tuple[str, Mapping[str, str]]], copies: int) -> None:
    """Each table has the condition for its originals, and the values of the columns that differ."""
    host, statements = await hosts.host("ctl1"), ""
    for table, (originals, changed) in tables.items():
        described = (await host.run("mariadb", "--skip-column-names", input=f"DESCRIBE {table}")).stdout
        values = ", ".join(changed.get(name, f"`{name}`") for name, *_ in map(str.split, described.splitlines()))
        statements += f"INSERT {table} SELECT {values} FROM {table}, nova.seq_1_to_{copies} WHERE {originals};"
    await host.run("mariadb", input=f"BEGIN; {statements} COMMIT", timeout=300)
