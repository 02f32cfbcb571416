"""DNS names in the lab. It has no name server: machines and clients each get a hosts(5) file."""

import ctypes
import os
from collections.abc import Mapping
from ipaddress import IPv4Address
from pathlib import Path

from quorate.errors import LabError

_CLONE_NEWNS, _MS_BIND, _MS_REC, _MS_SLAVE = 0x20000, 0x1000, 0x4000, 0x80000


def table(own: str, names: Mapping[str, IPv4Address]) -> str:
    """The file for the host with the name `own`."""
    return f"127.0.0.1 localhost\n127.0.1.1 {own}\n" + "".join(f"{ip} {name}\n" for name, ip in names.items())


def use(file: Path) -> None:
    """Replaces /etc/hosts for this thread and what it starts, as `ip netns exec` does. Raises LabError."""
    libc = ctypes.CDLL(None, use_errno=True)
    if (
        libc.unshare(_CLONE_NEWNS)
        or libc.mount(None, b"/", None, ctypes.c_ulong(_MS_REC | _MS_SLAVE), None)
        or libc.mount(bytes(file), b"/etc/hosts", None, ctypes.c_ulong(_MS_BIND), None)
    ):
        raise LabError(f"can't use the lab's DNS names: {os.strerror(ctypes.get_errno())}", where=str(file))
