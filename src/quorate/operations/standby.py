"""A standby that outlasts a restart of its node."""

import contextlib
from collections.abc import Iterable

from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.idle import wait_until_idle

STOP_LIMIT = 300.0


async def begin(hosts: Hosts, node: str, through: str | None = None) -> None:
    """Returns when the node has stopped its resources. `through` runs the commands. Raises HostError."""
    host = await hosts.host(through or node)
    await host.run("crm_standby", "--node", node, "--update", "on")
    await wait_until_idle(host, STOP_LIMIT)


async def end(hosts: Hosts, node: str, through: Iterable[str]) -> bool:
    """Ends it through the first of these nodes on which Pacemaker answers. Returns whether one did."""
    for each in through:
        with contextlib.suppress(HostError):
            await (await hosts.host(each)).run("crm_standby", "--node", node, "--delete")
            return True
    return False
