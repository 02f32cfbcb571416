"""Keeps the failure of one TLS connection away from the others in its thread. With eventlet, those are all.

After a failed system call, Python leaves the error in OpenSSL's queue (CPython's issue 148594, with OpenSSL 3.4 and
later). Each later read that would wait then fails at once. A consumer of a broker takes that for a time-out, and
repeats it for ever. Its process does nothing else from then on.
"""

from __future__ import annotations

from importlib import import_module

from quorate.node.patches.import_hook import after_import

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from typing import Any


def clear_after_failures(ssl: Any) -> None:
    """Changes the sockets of this module."""

    def clearing(method: Any) -> Any:
        def call(*arguments: Any, **options: Any) -> Any:
            try:
                return method(*arguments, **options)
            except OSError as error:
                if not isinstance(error, ssl.SSLError):  # for those, Python has done it
                    library = getattr(ssl._ssl, "__file__", None)
                    import_module("ctypes").CDLL(library).ERR_clear_error()
                raise

        return call

    for name in ("read", "write", "send", "do_handshake", "unwrap"):
        setattr(ssl.SSLSocket, name, clearing(getattr(ssl.SSLSocket, name)))


def install() -> None:
    """Call this before `ssl` is imported."""
    after_import("ssl", clear_after_failures)
