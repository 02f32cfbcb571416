"""The hardware that the name of a network interface shows (systemd.net-naming-scheme(7), biosdevname(1))."""

import re

_SUFFIXES = re.compile(r"(?<=.)(\.[0-9][0-9a-f]*)*(:.*)?$")
"""VLANs or InfiniBand partitions, and an alias."""
_NO_PORT = re.compile("bond|team|br|vmbr|vlan")
"""Interfaces that may have several ports below them."""
_LOCATION = r"(?:P\d+)?(?:(?:p\d+)?s|o)\d+"
_VIRTUAL = re.compile(rf"((?:en|ib){_LOCATION}\w*?)v\d+|(em\d+|p\d+p\d+)_\d+")
_ON_ADAPTER = re.compile(rf"(?:en|ib)({_LOCATION})(?:[fnd]\w+)?|(p\d+)p\d+")


def port(nic: str) -> str:
    """The physical port of a VLAN, an alias or a virtual function. Any other interface is its own."""
    if _NO_PORT.match(nic):
        return nic
    parent = _SUFFIXES.sub("", nic)
    return found[1] or found[2] if (found := _VIRTUAL.fullmatch(parent)) else parent


def adapter(nic: str) -> str:
    """The PCI device of an interface: `ens1` for `ens1f0`, `ens1np1` and `ibs1f1`. Empty if the name shows none."""
    return found[2] or f"en{found[1]}" if (found := _ON_ADAPTER.fullmatch(port(nic))) else ""
