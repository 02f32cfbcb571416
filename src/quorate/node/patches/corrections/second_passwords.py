"""Lets Keystone accept a second password of an account while `quorate rotate` changes it.

The second one is an entry of the account's password history that dates from 1970 and hasn't expired. Only SQL can
make such an entry (`quorate.steps.data.second_passwords`). A password change through the API ends it.
"""

from importlib import import_module
from typing import Any

from quorate.node.patches.targets import requires, wraps

history = requires("keystone.identity.backends.sql_model", "LocalUser.passwords", "Password.expires_at_int")


@wraps("keystone.identity.backends.sql", "Identity._check_password(self, password, user_ref)")
def check_password(check: Any, self: Any, password: str, user_ref: Any) -> bool:
    """Whether it is one of the two."""
    matches = import_module("keystone.common.password_hashing").check_password
    entries = user_ref.local_user.passwords if user_ref.local_user else ()
    second = (each for each in entries if each.created_at.year == 1970 and each.expires_at is None)
    return any(matches(password, each.password_hash) for each in second) or bool(check(self, password, user_ref))
