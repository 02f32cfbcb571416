"""What the databases say of servers, volumes and ports."""

import json
from collections.abc import Container, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from quorate.hosts import Host
from quorate.node.backups.scratch import client
from quorate.services.compute.after_restore import SERVERS
from quorate.services.declaration import Table
from quorate.services.network.after_restore import PORTS

ATTACHMENTS, VOLUMES = ("nova", "block_device_mapping"), ("cinder", "volumes")
CINDER_ATTACHMENTS = ("cinder", "volume_attachment")
TABLES = (SERVERS, ATTACHMENTS, VOLUMES, CINDER_ATTACHMENTS, PORTS)
TIMEOUT = 300.0


@dataclass(frozen=True)
class Sql:
    """A database server, by its socket on a host."""

    host: Host
    socket: str

    async def run(self, statements: str) -> str:
        """Executes statements. They are in no argument list."""
        form = ("--batch", "--raw", "--skip-column-names", "--default-character-set=utf8mb4")
        return (await self.host.run(*client(self.socket), *form, input=statements, timeout=TIMEOUT)).stdout

    async def rows(self, table: Table, columns: str, condition: str = "TRUE") -> list[list[Any]]:
        """The rows of a table. The arguments must be constants."""
        query = f"SELECT JSON_ARRAY({columns}) FROM {'.'.join(table)} WHERE {condition}"  # noqa: S608
        return [json.loads(line) for line in (await self.run(query)).split("\n") if line]


def literal(text: str) -> str:
    """Any text as a value in SQL."""
    return f"_utf8mb3 x'{text.encode().hex()}'"


class Server(NamedTuple):
    """A row of Nova."""

    name: str
    state: str
    host: str | None
    task: str | None = None


class Volume(NamedTuple):
    """A row of Cinder."""

    name: str | None
    status: str
    size: int = 0
    """In GiB."""


class Attachment(NamedTuple):
    """A row of Cinder, with the names of its columns."""

    instance_uuid: str
    volume_id: str
    attach_status: str = "attached"
    attach_mode: str | None = "rw"
    attached_host: str | None = None
    mountpoint: str | None = None
    connector: str | None = None
    connection_info: str | None = None


@dataclass(frozen=True)
class Records:
    """Each by ID, without deleted ones. Empty without its service."""

    servers: Mapping[str, Server] = field(default_factory=dict)
    attachments: frozenset[tuple[str, str]] = frozenset()
    """A server and a volume, according to Nova."""
    volumes: Mapping[str, Volume] = field(default_factory=dict)
    deleted_volumes: frozenset[str] = frozenset()
    ports: Mapping[str, str] = field(default_factory=dict)
    """The server or other device of each."""
    attachment_ids: Mapping[tuple[str, str], str] = field(default_factory=dict)
    """For each of `attachments`: the row of Cinder that Nova refers to."""
    cinder_attachments: Mapping[str, Attachment] = field(default_factory=dict)


async def read(sources: Mapping[Table, Sql]) -> Records:
    """Reads each table from its server."""

    async def rows(table: Table, columns: str, condition: str = "TRUE") -> list[list[Any]]:
        return await sources[table].rows(table, columns, condition) if table in sources else []

    servers = await rows(SERVERS, "uuid, display_name, vm_state, host, task_state", "deleted = 0")
    attachments = await rows(
        ATTACHMENTS, "instance_uuid, volume_id, attachment_id", "deleted = 0 AND volume_id IS NOT NULL"
    )
    volumes = await rows(VOLUMES, "id, display_name, status, size, deleted")
    in_cinder = await rows(CINDER_ATTACHMENTS, ", ".join(("id", *Attachment._fields)), "NOT deleted")
    return Records(
        {identity: Server(*rest) for identity, *rest in servers},
        frozenset((server, volume) for server, volume, _ in attachments),
        {identity: Volume(*rest) for identity, *rest, deleted in volumes if not deleted},
        frozenset(identity for identity, *_, deleted in volumes if deleted),
        dict(await rows(PORTS, "id, device_id")),
        {(server, volume): identity for server, volume, identity in attachments if identity},
        {identity: Attachment(*rest) for identity, *rest in in_cinder},
    )


def sources(server: Sql, tables: Container[Table]) -> dict[Table, Sql]:
    """For `read`: those of its tables that are among these."""
    return {table: server for table in TABLES if table in tables}
