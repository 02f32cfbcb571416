"""Identity's first content, and what the other services need in it: accounts and the catalogue.

The state is read with SQL, together with the schemas. `keystone-manage` and the API are slow, so they run only if
something differs. `keystone-manage bootstrap` creates the user `admin`, because before that no log-in works. Everything
else uses Identity's API.

Passwords are tested by a log-in, because only Identity can verify them. A log-in costs Identity a quarter of a second,
so the accounts are spread over the hosts. A wrong password is replaced, for `admin` by `bootstrap`.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate import node
from quorate.cluster.model import REGION
from quorate.errors import HostError
from quorate.hosts import CommandFailed, Hosts
from quorate.hosts.facts import Login, Request, SqlState
from quorate.progress import Say
from quorate.services.blocks import node_programs
from quorate.services.identity import ADMIN, ADMIN_SECRET
from quorate.services.key_manager import READER
from quorate.services.parts import Account, Endpoint, Schema
from quorate.steps.data import databases
from quorate.steps.step import ClusterStep, Phase, View

GRANTED = ("service", "admin", READER)
"""The roles that `apply` grants to accounts, and takes back. Others stay."""

BOOTSTRAP_TIMEOUT = 300.0
TOKEN_TIMEOUT = 120.0
"""Seconds to wait for a token. Identity may have just started."""
REGISTER_TIMEOUT = 300.0


@dataclass(frozen=True)
class BootstrapIdentity:
    """Creates the region and the user `admin` with its project and role. It runs on the host that has migrated the
    schema.
    """

    host: str
    schema: Schema
    login: Login
    region: str = REGION
    phase: ClassVar[Phase] = Phase.MIGRATIONS
    title: ClassVar[str] = "bootstrap Identity: the region, and the user admin"

    def requests(self) -> Mapping[str, Request]:
        """A log-in as `admin`. The catalogue is part of the requests for the schemas."""
        return {self.host: Request(logins=frozenset({self.login}))}

    def differs(self, view: View) -> str | None:
        """A missing region or administrator, or a rejected password."""
        if (sql := databases.sql_state(view)) is None:
            return databases.why_no_sql(view)
        if self.region not in sql.regions:
            return f"there is no region {self.region}"
        if (ADMIN, ADMIN, ADMIN) not in sql.roles:
            return f"there is no user {ADMIN} with its role"
        return f"the user {ADMIN} has a different password" if self.login.is_refused(view[self.host]) else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Runs Keystone's own command, which repairs all of this. It gets the password in its environment."""
        host = await hosts.host(self.host)
        command = ("keystone-manage", "bootstrap", "--bootstrap-region-id", self.region)
        as_user = node_programs.as_user(self.schema.user, self.schema.release)
        request = {
            "argv": [*as_user, *command],
            "environment": {"OS_BOOTSTRAP_USERNAME": ADMIN, "OS_BOOTSTRAP_PASSWORD": self.login.password},
        }
        ended = await host.python(node.program("tasks/environment"), request, timeout=BOOTSTRAP_TIMEOUT)
        if ended["status"] != 0:
            raise CommandFailed(self.host, command, ended["status"], ended["stdout"], ended["stderr"])


@dataclass(frozen=True)
class Register(ClusterStep):
    """Registers the services' endpoints and accounts through Identity's API."""

    endpoints: tuple[Endpoint, ...]
    accounts: tuple[Account, ...]
    candidates: tuple[str, ...]
    """The hosts on which Identity runs."""
    admin: bytes = field(repr=False)
    logins: Mapping[str, Login]
    """By account."""
    region: str = REGION
    phase: ClassVar[Phase] = Phase.CATALOGUE
    title: ClassVar[str] = "register services and their accounts"

    def requests(self) -> Mapping[str, Request]:
        """A log-in for each account, spread over the hosts. The catalogue is part of the requests for the schemas."""
        return {
            host: Request(
                logins=frozenset(self.logins[each.name] for each in self.accounts if self._tested_on(each) == host)
            )
            for host in self.candidates
        }

    def _tested_on(self, account: Account) -> str:
        """The host on which an account's password is tested. `admin` is usually tested on the first."""
        return self.candidates[(self.accounts.index(account) + 1) % len(self.candidates)]

    def changes_password(self, account: Account, sql: SqlState, view: View) -> bool:
        """Whether an existing account gets another password."""
        return _has_roles(account, sql) and self.logins[account.name].is_refused(view[self._tested_on(account)])

    def _is_complete(self, account: Account, sql: SqlState | None, view: View) -> bool:
        login = self.logins[account.name]
        refused = login.is_refused(view[self._tested_on(account)])
        return sql is not None and _has_roles(account, sql) and not _excess(account, sql) and not refused

    def differs(self, view: View) -> str | None:
        """Missing services, accounts and roles, roles that aren't needed any more, and rejected passwords."""
        if (sql := databases.sql_state(view)) is None:
            return databases.why_no_sql(view)
        endpoints = [f"service {each.name}" for each in self.endpoints if not _is_registered(each, self.region, sql)]
        accounts = [f"account {each.name}" for each in self.accounts if not _has_roles(each, sql)]
        missing = [*endpoints, *accounts]
        why = [f"not registered: {', '.join(missing)}"] if missing else []
        for each in self.accounts:
            if self.changes_password(each, sql, view):
                why.append(f"account {each.name} has a different password")
            why += [f"account {each.name} doesn't need the role {role}" for role in _excess(each, sql)]
        return "; ".join(why) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Uses the API on a host with Identity."""
        sql = databases.sql_state(view)
        request = {
            "password": self.admin.decode(),
            "region": self.region,
            "services": [
                {"type": each.type, "name": each.name, "description": each.description, "urls": each.urls}
                for each in self.endpoints
                if sql is None or not _is_registered(each, self.region, sql)
            ],
            "accounts": [
                {
                    "name": each.name,
                    "password": self.logins[each.name].password,
                    "domain": each.domain,
                    "project": each.project,
                    "roles": each.roles,
                    "user_roles": each.user_roles,
                    "revoked": _excess(each, sql) if sql else [],
                }
                for each in self.accounts
                if not self._is_complete(each, sql, view)
            ],
        }
        await change(hosts, self.candidates, request, say)


async def change(hosts: Hosts, candidates: tuple[str, ...], request: Mapping[str, object], say: Say) -> None:
    """Runs `quorate.node.tasks.catalogue` on the first host whose Identity answers. Raises HostError."""
    request = {"patience": TOKEN_TIMEOUT / len(candidates), **request}
    errors = []
    for name in candidates:
        host = await hosts.host(name)
        answer = await host.python(node.program("tasks/catalogue"), request, timeout=REGISTER_TIMEOUT)
        for line in answer["done"]:
            say(line)
        if "error" not in answer:
            return
        errors.append(f"{name}: {answer['error']}")
    raise HostError(
        "\n".join(errors),
        where="Identity",
        todo="`quorate status` shows whether Identity runs, `journalctl -u keystone` on its hosts shows why. "
        f"If Identity rejects the password, write the right one into the secret {ADMIN_SECRET}.",
    )


def _is_registered(endpoint: Endpoint, region: str, sql: SqlState) -> bool:
    ids = [id_ for id_, found in sql.services.items() if found == (endpoint.type, endpoint.name, True)]
    return any(all((id_, each, region, url) in sql.endpoints for each, url in endpoint.urls.items()) for id_ in ids)


def _has_roles(account: Account, sql: SqlState) -> bool:
    found, place = (sql.administrators, account.domain) if account.domain else (sql.roles, account.project)
    return all((account.name, place, role) in found for role in account.roles)


def _excess(account: Account, sql: SqlState) -> list[str]:
    """The roles that an earlier release granted to the account, and that it doesn't need."""
    return [
        role for role in GRANTED if role not in account.roles and (account.name, account.project, role) in sql.roles
    ]


def register(
    endpoints: tuple[Endpoint, ...],
    accounts: tuple[Account, ...],
    candidates: tuple[str, ...],
    secret: Callable[[str], bytes],
    region: str,
) -> Register:
    """The step with its passwords. No other place reads these secrets."""
    logins = {each.name: Login("identity", each.name, secret(each.secret).decode(), each.domain) for each in accounts}
    return Register(endpoints, accounts, candidates, secret(ADMIN_SECRET), logins, region)


def bootstrap(host: str, schema: Schema, secret: Callable[[str], bytes], region: str) -> BootstrapIdentity:
    """The step with its password. No other place reads this secret."""
    return BootstrapIdentity(host, schema, Login("identity", ADMIN, secret(ADMIN_SECRET).decode()), region)
