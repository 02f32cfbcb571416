"""Keystone's comparison of passwords."""

import sys
from types import SimpleNamespace
from unittest import mock

from quorate.node.patches.savings import known_passwords


def test_only_a_long_password_that_has_matched_the_same_hash_is_remembered(monkeypatch):
    slow = mock.Mock(side_effect=lambda password, hashed: password == hashed.lower())
    hashing = SimpleNamespace(check_password=slow)
    monkeypatch.setitem(sys.modules, "keystone.common.password_hashing", hashing)
    known_passwords.check_password.install()
    check = hashing.check_password
    for password, hashed, matches, calls in [
        ("a" * 32, "A" * 32, True, 1),
        ("a" * 32, "B" * 32, False, 2),
        ("b" * 32, "A" * 32, False, 2),
        ("short", "SHORT", True, 2),
        (None, "A" * 32, False, 2),
    ]:
        slow.reset_mock()
        assert (check(password, hashed), check(password, hashed), slow.call_count) == (matches, matches, calls)
