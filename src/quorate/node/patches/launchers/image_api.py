"""Glance as a WSGI application. It is active only where its store is mounted, and otherwise returns status 503.

It runs on every host of the volume all the time. Starting Glance takes longer than the rest of a failover, and opening
a store that has just been mounted takes milliseconds. HAProxy sends requests to the instance that doesn't return 503.
Without `QUORATE_IMAGE_STORE` the images aren't on a mounted file system, and Glance is active on all its hosts.

No image can be written to the folder under the mount point. Glance gets a request only while the store is mounted. If
the store is unmounted during a request, the folder under it belongs to root, and Glance has no permission to write
there.

Before a planned move, health checks get the status 404, so that the running requests can end (`drain.sh`).

Glance checks only once whether it can write to its store, and remembers the result (`configure` in glance_store). So
each process opens the stores again with the first request after they have been mounted.
"""

import os
import select
import threading
import time
from collections.abc import Callable, Iterable
from importlib import import_module
from typing import Any

from quorate.node.patches.corrections import ceph_reserve, staged_images
from quorate.node.patches.targets import install, wraps

STORE = os.environ.get("QUORATE_IMAGE_STORE", "")
"""The mount point."""
LEAVING = "/run/quorate-leaving-image-filesystem"
"""The agent of the file system has this file during a planned stop."""
UPLOAD_STALL_TIMEOUT = 60.0
"""Seconds that an upload may stand still, as `socket-timeout` in uWSGI's configuration."""

uwsgi = import_module("uwsgi")


@wraps("uwsgi", "chunked_read")
def read_chunk(_original: Any, _timeout: int = 0) -> bytes:
    """The next chunk of an upload; empty at its end.

    The original fails by TLS when data has arrived, but not yet a whole record.
    `chunked_read_nb` returns None then, and also if the connection has ended.
    """
    arriving, deadline, ended = select.poll(), time.monotonic() + UPLOAD_STALL_TIMEOUT, False
    arriving.register(uwsgi.connection_fd(), select.POLLIN | select.POLLRDHUP)
    while (chunk := uwsgi.chunked_read_nb()) is None:
        left = deadline - time.monotonic()
        if ended or left < 0 or not (events := arriving.poll(left * 1000)):
            raise ConnectionAbortedError(
                f"the upload has ended early, or no chunk has arrived for {UPLOAD_STALL_TIMEOUT:g} s"
            )
        ended = bool(events[0][1] & ~select.POLLIN)
    return bytes(chunk)


read_chunk.install()

glance = import_module("glance.common.wsgi_app")
"""Glance's WSGI module, loaded once in uWSGI's master process and shared by its workers."""
if not STORE:
    install(ceph_reserve, staged_images)
serve: Callable[..., Iterable[bytes]] = glance.init_app()

_lock = threading.Lock()
_opened = False


def application(environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
    """Answers one request."""
    if not is_open():
        answer = b"The image store is not mounted on this node.\n"
        start_response("503 Service Unavailable", [("Content-Type", "text/plain"), ("Retry-After", "2")])
        return [answer]
    if environ.get("PATH_INFO") == "/healthcheck" and "HTTP_X_FORWARDED_PROTO" in environ and os.path.exists(LEAVING):
        start_response("404 Not Found", [("Content-Type", "text/plain")])  # for HAProxy, not for Pacemaker's monitor
        return [b"The image store is about to leave this node.\n"]
    return serve(environ, start_response)


def is_open() -> bool:
    """Whether the store is mounted, if it has to be. Opens it after it has been mounted."""
    global _opened
    if not STORE:
        return True
    with _lock:
        if not is_mounted(STORE):
            _opened = False
        elif not _opened:
            stores = import_module("glance_store")
            stores.create_multi_stores(glance.CONF, reserved_stores=glance.RESERVED_STORES)
            _opened = True
        return _opened


def is_mounted(folder: str) -> bool:
    """Whether a file system is mounted there, from the kernel's table (proc(5), mountinfo).

    Access to the folder itself would wait for an NFS server that is down.
    """
    with open("/proc/self/mountinfo", encoding="utf-8", errors="surrogateescape") as table:
        return any(line.split()[4] == folder for line in table)
