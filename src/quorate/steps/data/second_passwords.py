"""The change of passwords in Identity by `quorate rotate`, without a rejected login.

During a rotation, an account has a second password (`quorate.node.patches.corrections.second_passwords`). At its end,
only the new one stays, and the account's tokens are revoked. Services then log in again by themselves.

That uses SQL. Keystone's API would also revoke the tokens from the rest of the same second. A busy service logs in
within it, gets a revoked token, and fails its request.
"""

import asyncio
import base64
import functools
import hashlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.credentials.rollover import OTHER
from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.hosts.facts import Login, Request
from quorate.node.inspection.sql import SECOND, accounts
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Say
from quorate.services.identity import ADMIN, ADMIN_SECRET
from quorate.services.parts import Account
from quorate.steps.data import caches, databases
from quorate.steps.step import ClusterStep, Phase, View

ROUNDS = 25_000
"""Keystone's default."""
MARGIN = 3
"""Seconds for logins in progress, and again for the difference between clocks."""


@functools.cache
def password_hash(login: Login) -> str:
    """Keystone's `pbkdf2_sha512`. The salt is fixed, so that hashes can be compared. New passwords are random."""
    salt = f"quorate {login.name}".encode()
    parts = salt, hashlib.pbkdf2_hmac("sha512", login.password.encode(), salt, ROUNDS)
    return f"$pbkdf2-sha512${ROUNDS}$" + "$".join(base64.b64encode(each).decode().rstrip("=") for each in parts)


def _user(login: Login) -> str:
    """Sets the variables `@user` and `@local` to the account's IDs."""
    return (
        f"SET @user = (SELECT id FROM {accounts(databases.IDENTITY)}"  # noqa: S608
        f" WHERE (name, domain) = ('{login.name}', '{login.domain}'));\n"
        "SET @local = (SELECT id FROM local_user WHERE user_id = @user);\n"
    )


REMOVE = f"DELETE FROM password WHERE local_user_id = @local AND {SECOND};\n"  # noqa: S608
ADD = (
    "INSERT INTO password (local_user_id, password_hash, created_at, created_at_int)"
    " VALUES (@local, '{}', '1970-01-01', 1);\n"
)
REPLACE = (
    "UPDATE password SET password_hash = '{0}' WHERE local_user_id = @local ORDER BY created_at_int DESC LIMIT 1;\n"  # noqa: S608
    f"UPDATE password SET password_hash = '{{0}}' WHERE local_user_id = @local AND {SECOND};\n"
)
REVOKE = (
    "INSERT INTO revocation_event (user_id, issued_before, revoked_at)"  # noqa: S608
    f" SELECT id, UTC_TIMESTAMP() - INTERVAL {MARGIN} SECOND, UTC_TIMESTAMP() FROM user WHERE id = @user;\n"
)
"""An event without a user would revoke all tokens."""


@dataclass(frozen=True)
class SetSecondPasswords(ClusterStep):
    """Adds and removes them. It follows `Register`, whose changes end a second password."""

    design: Design
    logins: Mapping[Login, Login]
    """Each account with the password in use, and with the other one."""
    phase: ClassVar[Phase] = Phase.OLD_PASSWORDS
    title: ClassVar[str] = "add or remove second passwords in Identity"

    def requests(self) -> Mapping[str, Request]:
        """Nothing: the hashes are part of the requests for the schemas."""
        return {}

    def differs(self, view: View) -> str | None:
        """The accounts whose rotation begins or ends."""
        new, ended = self._due(view)
        found = [f"{each.name} needs one" for each in new] + [f"{each.name} has an old one" for each in ended]
        return "; ".join(found) or None

    def _due(self, view: View) -> tuple[list[Login], list[Login]]:
        """The passwords to add, and those that stay alone."""
        new, ended = [], []
        if sql := databases.sql_state(view):
            for used, other in self.logins.items():
                second = sql.second_passwords.get((used.name, used.domain))
                if used == other and second:
                    ended.append(used)
                elif used != other and second not in (password_hash(other), password_hash(used)):
                    new.append(other)
        return new, ended

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """The second entry goes last. So after an interruption, the next run revokes the tokens."""
        server = await databases.wait_for_server(hosts, self.design.services["database"].hosts, say)

        async def change(logins: list[Login], statements: str) -> None:
            script = "".join(_user(each) + statements.format(password_hash(each)) for each in logins)
            await server.run(*CLIENT, databases.IDENTITY, input=f"BEGIN;\n{script}COMMIT;\n")

        new, ended = self._due(view)
        await change(new, REMOVE + ADD)
        if ended:
            await change(ended, REPLACE)
            await asyncio.sleep(2 * MARGIN)
            await change(ended, REVOKE)
            await caches.flush(hosts, self.design)
            await change(ended, REMOVE)


def step(design: Design, secret: Callable[[str], bytes]) -> SetSecondPasswords:
    """The step for `admin` and all other accounts."""

    def login(account: Account, version: str = "") -> Login:
        return Login("identity", account.name, secret(version + account.secret).decode(), account.domain)

    every = (Account(ADMIN, ADMIN_SECRET), *design.accounts)
    return SetSecondPasswords(design, {login(each): login(each, OTHER) for each in every})
