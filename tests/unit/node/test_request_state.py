"""Keystone's threads don't share the state of a request."""

import sys
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

from quorate.node.patches.corrections.request_state import per_thread


def test_each_thread_has_its_own(monkeypatch):
    middleware = type("Middleware", (), {})()
    middleware.token = None  # Keystone creates it before the patch
    monkeypatch.setitem(sys.modules, per_thread.module, SimpleNamespace(AuthContextMiddleware=type(middleware)))
    per_thread.install()
    middleware.token = "own"
    with ThreadPoolExecutor() as other:
        other.submit(setattr, middleware, "token", "other").result()
    assert middleware.token == "own"
