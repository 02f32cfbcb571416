"""The change of a service's password in the database, without a rejected login.

An account of MariaDB can have two passwords. It gets the new one before any file has it, and loses the old one
when no program uses it. A program whose restart is left to the operator delays that until a later `apply`.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Say
from quorate.services.parts import Schema
from quorate.steps.data.databases import OTHER_PASSWORD, CreateSchemas, sql_state, wait_for_server
from quorate.steps.pacemaker.managed import Managed, managed
from quorate.steps.step import ClusterStep, Phase, Step, View


@dataclass(frozen=True)
class AddPasswords(ClusterStep):
    """Gives accounts their new passwords. If the database is down, `CreateSchemas` does that later."""

    accounts: CreateSchemas
    phase: ClassVar[Phase] = Phase.PASSWORDS
    title: ClassVar[str] = "add new passwords in the database"

    def requests(self) -> Mapping[str, Request]:
        """The accounts."""
        return self.accounts.requests()

    def differs(self, view: View) -> str | None:
        """Those with another password."""
        return "; ".join(f"{each.name} {OTHER_PASSWORD}" for each in self._due(view)) or None

    def _due(self, view: View) -> list[Schema]:
        sql = sql_state(view)
        return [each for each in self.accounts.schemas if sql and self.accounts.changes_password(each, sql)]

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Keeps their old passwords."""
        statements = (f"ALTER USER {self.accounts.identified(each, sql_state(view))};\n" for each in self._due(view))
        await (await wait_for_server(hosts, self.accounts.candidates, say)).run(*CLIENT, input="".join(statements))


@dataclass(frozen=True)
class RemovePasswords(ClusterStep):
    """Removes the old passwords, after the restarts."""

    accounts: CreateSchemas
    users: Mapping[str, tuple[Managed, ...]]
    """By account: the programs that log in with it."""
    phase: ClassVar[Phase] = Phase.OLD_PASSWORDS
    title: ClassVar[str] = "remove old passwords from the database"

    def requests(self) -> Mapping[str, Request]:
        """The accounts. The state of the programs is part of the requests of `RequireTls`."""
        return self.accounts.requests()

    def differs(self, view: View) -> str | None:
        """The accounts with an old password that no program needs."""
        names = ", ".join(each.name for each, units in self.old(view) if not units)
        return f"{names} can log in with one" if names else None

    def old(self, view: View) -> Iterator[tuple[Schema, list[str]]]:
        """The accounts with old passwords, each with its units that `apply` doesn't restart."""
        sql = sql_state(view)
        for each in self.accounts.schemas:
            if sql and (each.name in sql.old_passwords or self.accounts.changes_password(each, sql)):
                yield each, [one.unit for one in self.users[each.name] if one.postponed(view) or one.outage_hosts(view)]

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Existing connections stay."""
        statements = (f"ALTER USER {self.accounts.identified(each)};\n" for each, units in self.old(view) if not units)
        await (await wait_for_server(hosts, self.accounts.candidates, say)).run(*CLIENT, input="".join(statements))


def steps(accounts: CreateSchemas, design: Design) -> tuple[Step, ...]:
    """Both steps."""
    programs, users = tuple(managed(design)), {}
    for schema in accounts.schemas:
        units = design.units_with({schema.secret})
        users[schema.name] = tuple(each for each in programs if each.unit in units)
    return AddPasswords(accounts), RemovePasswords(accounts, users)


def notices(all_steps: Iterable[Step], view: View) -> list[str]:
    """The old passwords that stay valid, each a sentence."""
    return [
        f"The database accepts the old password of {schema.name} until {' and '.join(units)} has restarted. "
        "Run `quorate apply` again afterwards."
        for step in all_steps
        if isinstance(step, RemovePasswords)
        for schema, units in step.old(view)
        if units
    ]
