"""Lets Keystone remember that a long password has matched a hash.

Each process of a service logs in at its first request, and again each hour. bcrypt takes half a second for that, and
an evacuation passes through dozens of processes.

Only the comparison is saved: a changed password has another hash, and Keystone still checks locks and expiry. A wrong
password always takes the full time. Short ones aren't remembered, because a fast digest in memory would help to guess
them.
"""

import hmac
import os
from collections.abc import Callable

from quorate.node.patches.targets import wraps

SHORTEST, MOST = 32, 1000
"""The length of Quorate's own passwords, and the digests in a process."""

_key, _matched = os.urandom(32), set[tuple[str, bytes]]()


@wraps("keystone.common.password_hashing", "check_password(password, hashed)")
def check_password(check: Callable[[str, str], bool], password: str, hashed: str) -> bool:
    """Whether they match."""
    if not isinstance(password, str) or len(password) < SHORTEST or not password.isascii():
        return check(password, hashed)
    if (pair := (hashed, hmac.digest(_key, password.encode(), "sha256"))) not in _matched:
        if not check(password, hashed):
            return False
        if len(_matched) >= MOST:
            _matched.clear()
        _matched.add(pair)
    return True
