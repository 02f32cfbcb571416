"""A middleware for Horizon that keeps uploads from filling a controller's disk. It replaces no upstream code.

Django saves the files of a request before any view tests the login. The database and the brokers may be on the same
file system. So anonymous uploads are refused unread, and those of users leave `RESERVE` free.
"""

import shutil
import tempfile
from collections.abc import Callable
from importlib import import_module
from typing import Any

SMALLEST_UPLOAD = 64 << 10
"""Bytes. No form before a login is as large."""
RESERVE = 5 << 30
"""Bytes; a fifth of a smaller file system."""
ANONYMOUS = "Log in before you send a request of this size."
NO_ROOM = "The dashboard has no room for this file. Upload it with the client `openstack`."


def room() -> int:
    """The bytes that uploads may still use."""
    disk = shutil.disk_usage(import_module("django.conf").settings.FILE_UPLOAD_TEMP_DIR or tempfile.gettempdir())
    return disk.free - min(RESERVE, disk.total // 5)


def middleware(respond: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """For the end of `MIDDLEWARE`. The test against forged requests reads the body later, just before the view."""
    response = import_module("django.http").HttpResponse
    handlers: Any = import_module("django.core.files.uploadhandler")
    in_memory = import_module("django.conf").settings.FILE_UPLOAD_MAX_MEMORY_SIZE

    class Watcher(handlers.FileUploadHandler):  # type: ignore[misc]
        """Several uploads may each fit at their beginning."""

        has_stopped = False

        def receive_data_chunk(self, chunk: bytes, _start: int) -> bytes:
            if room() < len(chunk):
                self.has_stopped = True
                raise handlers.StopUpload(connection_reset=True)  # deletes the file
            return chunk

        def file_complete(self, _size: int) -> None:
            """The next handler has the file."""

    def save(request: Any) -> bool:
        request.upload_handlers.insert(0, watcher := Watcher(request))
        _ = request.FILES
        return not watcher.has_stopped

    def guarded(request: Any) -> Any:
        size = int(request.META.get("CONTENT_LENGTH") or 0)
        if size > SMALLEST_UPLOAD and not request.user.is_authenticated:
            return response(ANONYMOUS, "text/plain", 413)
        if size > in_memory and (size > room() or not save(request)):
            return response(NO_ROOM, "text/plain", 413)
        return respond(request)

    return guarded
