"""Keeps the failure of one TLS connection away from the others in its thread. With eventlet, those are all.

After a failed system call, Python leaves the error in OpenSSL's queue (CPython's issue 148594, with OpenSSL 3.4 and
later). Each later read that would wait then fails at once. A consumer of a broker takes that for a time-out, and
repeats it for ever. Its process does nothing else from then on.
"""

from __future__ import annotations

import sys
from importlib import import_module

from quorate.node.patches.targets import wraps

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from typing import Any


@wraps("ssl", "SSLSocket.read", "SSLSocket.write", "SSLSocket.send", "SSLSocket.do_handshake", "SSLSocket.unwrap")
def clearing(method: Any, /, *arguments: Any, **options: Any) -> Any:
    """Empties the queue after a failure."""
    try:
        return method(*arguments, **options)
    except OSError as error:
        if not isinstance(error, sys.modules["_ssl"].SSLError):  # for those, Python has done it
            import_module("ctypes").CDLL(getattr(sys.modules["_ssl"], "__file__", None)).ERR_clear_error()
        raise
