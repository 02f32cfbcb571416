"""Compute nodes in Nova's API: their availability zones."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate import node
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.progress import Say
from quorate.services import compute, openstack, placement
from quorate.services.database import mariadb
from quorate.steps.data import identity
from quorate.steps.data.databases import HYPERVISORS, sql_state, why_no_sql
from quorate.steps.step import Phase, View


def apis(design: Design) -> dict[str, object]:
    """The part of a request that `quorate.node.shared.cloud` needs."""
    names = design.services.keys() & {"identity", compute.NAME, placement.NAME, "network"}
    return {
        **{name: f"https://{design.services[name].socket}" for name in names},
        "authority": openstack.CA,
        "patience": identity.TOKEN_TIMEOUT,
    }


async def change(design: Design, admin: bytes, hosts: Hosts, say: Say, /, **wanted: object) -> str:
    """Runs `quorate.node.tasks.compute_services`. Returns its error, or an empty text. Raises HostError."""
    request = {**apis(design), "password": admin.decode(), **wanted}
    host = await hosts.host(design.services[compute.NAME].hosts[0])
    answer = await host.python(node.program("tasks/compute_services"), request, timeout=identity.REGISTER_TIMEOUT)
    for line in answer["done"]:
        say(line)
    return str(answer.get("error", ""))


@dataclass(frozen=True)
class SetZone:
    """Puts a compute node into its availability zone."""

    host: str
    zone: str
    design: Design = field(repr=False)
    admin: bytes = field(repr=False)
    phase: ClassVar[Phase] = Phase.COMPUTE_NODES

    @property
    def title(self) -> str:
        return f"join the availability zone {self.zone}"

    def requests(self) -> Mapping[str, Request]:
        """Nova's lists."""
        return dict.fromkeys(self.design.services[mariadb.NAME].hosts, Request(hypervisors=HYPERVISORS))

    def differs(self, view: View) -> str | None:
        """The host's present zone."""
        if (sql := sql_state(view)) is None:
            return why_no_sql(view)
        present = sql.zones.get(self.host)
        return None if present == self.zone else f"it is in {present or 'the default zone'}"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Raises HostError if Nova refuses."""
        if error := await change(self.design, self.admin, hosts, say, zones={self.host: self.zone}):
            todo = "A host can change its zone only without servers, and outside of your own aggregates with a zone."
            raise HostError(error, where=self.host, todo=f"{todo} Solve that, then run `quorate apply` again.")
