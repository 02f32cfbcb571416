"""Records the release of each database after its migration, for backups (`quorate.node.backups.releases`)."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import ClassVar

from quorate.cluster.releases import DEFAULT
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.node.backups import releases
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Say
from quorate.services.parts import Schema
from quorate.steps.data.databases import sql_state, wait_for_server, why_no_sql
from quorate.steps.step import ClusterStep, Phase, View


@dataclass(frozen=True)
class RecordReleases(ClusterStep):
    """As a step of the whole cluster, it follows the migrations."""

    wanted: Mapping[str, str]
    """By database."""
    candidates: tuple[str, ...]
    """The hosts on which the SQL server may run."""
    phase: ClassVar[Phase] = Phase.MIGRATIONS
    title: ClassVar[str] = "record the release of the databases"

    def requests(self) -> Mapping[str, Request]:
        """Nothing: that is part of the requests of `CreateSchemas`."""
        return {}

    def differs(self, view: View) -> str | None:
        """The databases with another record, or none."""
        if (sql := sql_state(view)) is None:
            return why_no_sql(view)
        due = (f"{name}: {each}" for name, each in self.wanted.items() if sql.releases.get(name) != each)
        return ", ".join(due) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """The records of removed services stay, as their databases do."""
        server = await wait_for_server(hosts, self.candidates, say)
        rows = ", ".join(f"('{name}', '{each}')" for name, each in self.wanted.items())
        await server.run(*CLIENT, input=f"{releases.CREATE};\nREPLACE {releases.NAME} VALUES {rows};\n")


def steps(schemas: Sequence[Schema], candidates: tuple[str, ...]) -> Iterator[RecordReleases]:
    """None while all have the release that needs no record."""
    if any(each.release != DEFAULT for each in schemas):
        yield RecordReleases({each.name: each.release.name for each in schemas}, candidates)
