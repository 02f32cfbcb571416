"""Lets the messaging probe through `firewall: strict`, which closes the brokers to the operator's machine."""

import asyncio
import contextlib
import socket
from collections.abc import AsyncIterator, Container

from quorate.design import firewall
from quorate.drill.spec import Drill
from quorate.errors import HostError
from quorate.progress import Progress
from quorate.services import messaging

LONGEST = 6 * 3600
"""Seconds after which the hosts close the port by themselves, in case the drill is killed."""


@contextlib.asynccontextmanager
async def opened(drill: Drill, probed: Container[str], progress: Progress) -> AsyncIterator[None]:
    """The brokers admit this machine within the block, also after a boot. Raises HostError."""
    if messaging.NAME not in probed or not drill.cluster.has_strict_firewall:
        yield
        return
    brokers = drill.design.services[messaging.NAME]

    async def run(host: str, *words: object) -> None:
        await (await drill.hosts.host(host)).run(firewall.PROGRAM, *map(str, words))

    try:
        source = _source(str(brokers.address), brokers.port)
        for host in brokers.hosts:
            await run(host, "admit", source, brokers.port, LONGEST)
        yield
    finally:
        with progress.phase("Closing the brokers to this machine") as say:
            errors = await asyncio.gather(*(run(host, "dismiss") for host in brokers.hosts), return_exceptions=True)
            for host in (host for host, error in zip(brokers.hosts, errors, strict=True) if error):
                say(f"{host} may admit it for up to {LONGEST // 3600} h; `{firewall.PROGRAM} dismiss` there ends that")


def _source(address: str, port: int) -> str:
    """This machine's address on its route to another one. It sends no packet."""
    with socket.socket(type=socket.SOCK_DGRAM) as own:
        try:
            own.connect((address, port))
        except OSError as error:
            todo = "Add a route, or choose other services with `--probe`."
            raise HostError(f"this machine can't reach the brokers: {error}", where=address, todo=todo) from None
        return str(own.getsockname()[0])
