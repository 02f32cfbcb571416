"""Corosync's membership and quorum (quorum_overview(3))."""

import ctypes
import re
from collections.abc import Iterator
from typing import Any

LIBRARY, CONFIGURATION = "libquorum.so.5", "/etc/corosync/corosync.conf"
OK, DISPATCH_ONE, CURRENT_AND_CHANGES = 1, 1, 3
"""From <corosync/corotypes.h>."""
U32, U64 = ctypes.c_uint32, ctypes.c_uint64
OnChange = ctypes.CFUNCTYPE(None, U64, U32, U64, U32, ctypes.POINTER(U32))


def changes() -> Iterator[tuple[bool, set[str]]]:
    """Whether this node has quorum, and the members' names: now, and after each change. It ends with Corosync."""
    library, handle, found = ctypes.CDLL(LIBRARY), U64(), []

    def note(_handle: int, quorate: int, _ring: int, count: int, members: Any) -> None:
        found.append((bool(quorate), members[:count]))

    callback = OnChange(note)
    if library.quorum_initialize(ctypes.byref(handle), ctypes.byref(callback), ctypes.byref(U32())) != OK:
        return
    try:
        status = library.quorum_trackstart(handle, CURRENT_AND_CHANGES)
        while status == OK:
            with open(CONFIGURATION, encoding="utf-8") as file:  # before the wait: a hanging disk must not delay it
                nodes = re.findall(r"name: (\S+)\s+nodeid: (\d+)", file.read())
            status = library.quorum_dispatch(handle, DISPATCH_ONE)
            if found:
                quorate, members = found.pop()
                yield quorate, {name for name, number in nodes if int(number) in members}
    finally:
        library.quorum_finalize(handle)
