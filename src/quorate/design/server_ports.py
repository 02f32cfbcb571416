"""The ports of hosts with servers, for `firewall: strict`.

Most of them are open only while a server runs or moves. They are closed at all addresses of a host, so all dedicated
compute nodes share one copy of the rules, with its list of all hosts.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from quorate.services.compute import migration
from quorate.services.network.chassis import TUNNELS
from quorate.services.parts import Listener, Reach

ANY_ADDRESS = "0.0.0.0"  # noqa: S104
CONSOLES = range(5900, 7000)
"""libvirt gives each server the lowest free port from 5900 on."""
MIGRATIONS = range(49152, 49216)
"""libvirt's default, for the memory and the disks of arriving servers."""


def of_servers(others: Iterable[Listener]) -> Iterator[Listener]:
    """Those of libvirt, QEMU and Nova's SSH, without the ports of a host's other listeners."""
    reaches = dict.fromkeys(CONSOLES, Reach.CLUSTER)
    reaches |= dict.fromkeys((migration.TLS_PORT, migration.SSH_PORT, *MIGRATIONS), Reach.CLOUD)
    taken = {each.port for each in others if each.protocol == "tcp"}
    return (Listener(port, ANY_ADDRESS, "", reach) for port, reach in reaches.items() if port not in taken)


def of_dedicated_nodes(others: Iterable[Listener]) -> tuple[Listener, ...]:
    """All of their ports. `others` are the listeners that they have in the design."""
    shared = {replace(each, address=ANY_ADDRESS) for each in others}
    return (*shared, Listener(TUNNELS, ANY_ADDRESS, "", Reach.NETWORK, "udp"), *of_servers(shared))
