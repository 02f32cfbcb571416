"""The volume types for Ceph's pools. `apply` removes only types that it has created, and changes none with volumes."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate import node
from quorate.cluster.model import Cluster
from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts
from quorate.hosts.facts import Request, SqlState
from quorate.node.inspection.sql import DECLARED
from quorate.progress import Say
from quorate.services.block_storage import NAME, pools
from quorate.services.blocks import node_programs
from quorate.services.identity import ADMIN_SECRET
from quorate.steps.data.compute_nodes import apis
from quorate.steps.data.databases import sql_state, why_no_sql
from quorate.steps.data.identity import REGISTER_TIMEOUT
from quorate.steps.step import ClusterStep, Phase, Step, View

PATIENCE = 1200.0
"""Seconds until Cinder answers. In a new cloud it starts after most other services, which takes minutes in the lab."""


@dataclass(frozen=True)
class KeepVolumeTypes(ClusterStep):
    """Refuses another pool for a type with volumes, before Cinder's configuration changes."""

    types: Mapping[str, str]
    """The back end of each."""
    phase: ClassVar[Phase] = Phase.STORES
    title: ClassVar[str] = "verify that volume types with volumes keep their pool"

    def requests(self) -> Mapping[str, Request]:
        """None but those of `SetVolumeTypes`."""
        return {}

    def differs(self, view: View) -> str | None:
        """The types that Cinder wouldn't change."""
        sql = sql_state(view) or SqlState()
        used = [name for name in _due(self.types, sql) if name in sql.used_types]
        return f"these types have volumes, and would get another back end: {', '.join(used)}" if used else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Raises Refused."""
        raise Refused(
            str(self.differs(view)),
            where="ceph.volume_types",
            means="Their volumes would stay where they are. Cinder keeps its settings.",
            todo="Give the pool a type with a new name, and move the volumes to it (docs/volume-types.md).",
        )


@dataclass(frozen=True)
class SetVolumeTypes(ClusterStep):
    """Creates the types, and removes the types and back ends that have left the cluster file."""

    cluster: Cluster
    design: Design
    admin: bytes = field(repr=False)
    phase: ClassVar[Phase] = Phase.VOLUME_TYPES
    title: ClassVar[str] = "set the volume types"

    def requests(self) -> Mapping[str, Request]:
        """Cinder's types and back ends."""
        return dict.fromkeys(self.design.services["database"].hosts, Request(cinder="cinder"))

    def _changes(self, view: View) -> tuple[dict[str, str], list[str], list[str]]:
        """The types to set; the types and the back ends to remove."""
        sql, types = sql_state(view) or SqlState(), pools.types(self.cluster)
        idle = sql.idle_backends - {f"{self.cluster.name}@{name}" for name in pools.backends(self.cluster)}
        return _due(types, sql), sorted(sql.declared_types - types.keys() - sql.used_types), sorted(idle)

    def differs(self, view: View) -> str | None:
        """Each change."""
        due, types, backends = self._changes(view)
        if due and not sql_state(view):
            return why_no_sql(view)
        why = [f"{name} gets the back end {backend}" for name, backend in due.items()]
        return "; ".join((*why, *(f"{name} has left the cluster file" for name in (*types, *backends)))) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Uses the API from one of Cinder's hosts."""
        due, types, backends = self._changes(view)
        service = self.design.services[NAME]
        host = await hosts.host(service.hosts[0])
        request = apis(self.design) | {NAME: f"https://{service.socket}", "password": self.admin.decode()}
        request |= {"types": due, "mark": DECLARED, "removed": types, "patience": PATIENCE}
        answer = await host.python(node.program("tasks/volume_types"), request, timeout=PATIENCE + REGISTER_TIMEOUT)
        for line in answer["done"]:
            say(line)
        if "error" in answer:
            todo = "`quorate logs block-storage` shows more. Solve the problem, and run `quorate apply` again."
            raise HostError(answer["error"], where="Cinder", todo=todo)
        for name in backends:
            remove = ("cinder-manage", "service", "remove", "cinder-volume", name)
            as_cinder = node_programs.as_user("cinder", self.design.releases[NAME])
            await host.run(*as_cinder, *remove, timeout=REGISTER_TIMEOUT)


def _due(types: Mapping[str, str], sql: SqlState) -> dict[str, str]:
    return {name: backend for name, backend in types.items() if sql.volume_types.get(name) != backend}


def type_steps(cluster: Cluster, design: Design, secret: Callable[[str], bytes]) -> Iterator[Step]:
    """The steps of a cloud with volumes in Ceph."""
    if "volumes" in cluster.ceph_uses:
        yield KeepVolumeTypes(pools.types(cluster))
        yield SetVolumeTypes(cluster, design, secret(ADMIN_SECRET))
