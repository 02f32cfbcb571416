"""The caches of the API services, with the results of token checks."""

import asyncio

from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.services.openstack import memcached

FLUSH = f"""
import socket
with socket.create_connection(("127.0.0.1", {memcached.PORT}), 5) as cache:
    cache.sendall(b"flush_all\\r\\n")
    assert cache.recv(4) == b"OK\\r\\n"
"""


async def flush(hosts: Hosts, design: Design) -> None:
    """Empties memcached on all hosts. A cache that doesn't answer keeps its entries for five minutes at most."""

    async def one(name: str) -> None:
        await (await hosts.host(name)).run("python3", "-I", "-S", "-c", FLUSH)

    names = [name for name, host in design.hosts.items() if memcached.UNIT in {unit.name for unit in host.units}]
    await asyncio.gather(*map(one, names), return_exceptions=True)
