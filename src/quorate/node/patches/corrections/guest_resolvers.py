"""Keeps Neutron from giving servers a resolver that only the controller can reach.

For a subnet without resolvers, Neutron announces those in the controller's /etc/resolv.conf. With systemd-resolved or
another local cache, that is a loopback address.
"""

import ipaddress
from typing import Any

from quorate.node.patches.targets import wraps

FILES = ("/etc/resolv.conf", "/run/systemd/resolve/resolv.conf")
"""systemd-resolved lists its upstream servers in the second one."""


@wraps("neutron.common.ovn.utils", "get_system_dns_resolvers(resolver_file)")
def reachable(read: Any) -> list[str]:
    """Install this before Neutron loads its plugins."""
    found = ([each for each in read(file) if not ipaddress.ip_address(each).is_loopback] for file in FILES)
    return next(filter(None, found), [])
