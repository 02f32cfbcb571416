"""Keeps Neutron from giving servers a resolver that only the controller can reach.

For a subnet without resolvers, Neutron announces those in the controller's /etc/resolv.conf. With systemd-resolved or
another local cache, that is a loopback address.
"""

import ipaddress
from importlib import import_module
from typing import Any

FILES = ("/etc/resolv.conf", "/run/systemd/resolve/resolv.conf")
"""systemd-resolved lists its upstream servers in the second one."""


def install() -> None:
    """Call this before Neutron loads its plugins."""
    utils: Any = import_module("neutron.common.ovn.utils")
    read = utils.get_system_dns_resolvers

    def reachable() -> list[str]:
        found = ([each for each in read(file) if not ipaddress.ip_address(each).is_loopback] for file in FILES)
        return next(filter(None, found), [])

    utils.get_system_dns_resolvers = reachable
