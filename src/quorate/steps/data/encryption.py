"""TLS between the services and their database: the server's certificate, and accounts that can't do without TLS.

A running cluster takes it over without an outage, in this order: the server restarts with its certificate, when an
operator chooses or at the next failover; `apply` makes the services verify it (`files.WriteSqlClient`) and restarts
them one by one; then their accounts require TLS.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.hosts.pacemaker import STATUS_AND_CIB
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Say
from quorate.services.database.mariadb import UNIT
from quorate.steps import marks
from quorate.steps.data.databases import sql_state, sql_states, wait_for_server
from quorate.steps.host.files import CERTIFICATE_VARIABLE, lacks_certificate
from quorate.steps.pacemaker.managed import Managed
from quorate.steps.step import ClusterStep, Phase, View


@dataclass(frozen=True)
class ReadCertificate(ClusterStep):
    """Makes the running server use its renewed certificate. Connections stay."""

    candidates: tuple[str, ...]
    """The hosts on which the SQL server may run."""
    phase: ClassVar[Phase] = Phase.SCHEMAS
    title: ClassVar[str] = "use the database's new certificate"

    def requests(self) -> Mapping[str, Request]:
        """The marks of changed files, and whether the server has a certificate."""
        return dict.fromkeys(self.candidates, marks.REQUEST | Request(variables=frozenset({CERTIFICATE_VARIABLE})))

    def differs(self, view: View) -> str | None:
        """The hosts with such a mark."""
        hosts = self._marked(view)
        return f"it has changed on {', '.join(hosts)}" if hosts else None

    def _marked(self, view: View) -> list[str]:
        return [host for host in self.candidates if marks.unread_files(UNIT) in view[host].pending]

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Runs FLUSH SSL on each server, as Galera doesn't replicate it. Others read the file when they start."""
        for name in {(await wait_for_server(hosts, self.candidates, say)).name, *sql_states(view)}:
            await (await hosts.host(name)).run(*CLIENT, "--execute=FLUSH SSL")
        for name in self._marked(view):
            await marks.remove(await hosts.host(name), marks.unread_files(UNIT))


@dataclass(frozen=True)
class RequireTls(ClusterStep):
    """Makes the services' accounts refuse connections without TLS.

    Otherwise a client that has lost its settings would connect without TLS, and no error would show it.
    """

    accounts: tuple[str, ...]
    candidates: tuple[str, ...]
    """The hosts on which the SQL server may run."""
    services: tuple[Managed, ...]
    """Also those that use these accounts."""
    phase: ClassVar[Phase] = Phase.ENCRYPTION
    title: ClassVar[str] = "require TLS of the services' accounts in the database"

    def requests(self) -> Mapping[str, Request]:
        """The services' files and units, and Pacemaker's status. The accounts are part of the requests of
        `CreateSchemas`.
        """
        requests = dict.fromkeys(self.candidates, STATUS_AND_CIB)
        for service in self.services:
            for host, request in service.requests().items():
                requests[host] = requests.get(host, STATUS_AND_CIB) | request
        return requests

    def differs(self, view: View) -> str | None:
        """The accounts that don't require it. None while the server has no certificate, or while a service can't
        restart with its new settings.
        """
        if (sql := sql_state(view)) is None or lacks_certificate(view):
            return None
        if any(service.postponed(view) for service in self.services):
            return None
        found = [name for name in self.accounts if name in sql.accounts and name not in sql.encrypted]
        return f"{', '.join(found)} can connect without it" if found else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Changes the accounts. Existing connections stay."""
        server = await wait_for_server(hosts, self.candidates, say)
        statements = (f"ALTER USER IF EXISTS '{name}'@'%' REQUIRE SSL;\n" for name in self.accounts)
        await server.run(*CLIENT, input="".join(statements))
