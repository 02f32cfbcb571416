"""All unmet requirements of all hosts in one report.

`plan` and `apply` stop at the first of these: controllers that refuse the login, and obstacles on controllers. Only
then does this module look at each host on its own, so a run without problems has no further round trip.
"""

import contextlib
import time
from collections.abc import AsyncIterator, Collection

from quorate.cluster.model import Cluster
from quorate.converge import obstacles
from quorate.converge.apply import HostsFailed
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import HostKeyChanged, HostKeyUnknown, Hosts, KeyRefused, NotRoot, Unreachable, bare
from quorate.hosts.facts import Request
from quorate.hosts.inspection import inspect_host
from quorate.hosts.turns import in_turns
from quorate.steps import marks
from quorate.steps.host import hypervisors
from quorate.steps.obstacle import Obstacle, Obstructed
from quorate.steps.storage import devices, volumes


@contextlib.asynccontextmanager
async def all_at_once(cluster: Cluster, design: Design, hosts: Hosts) -> AsyncIterator[None]:
    """If logins or obstacles stop the block, and the hosts have further problems, raises Obstructed with all."""
    try:
        yield
    except (Obstructed, HostsFailed, Unreachable, KeyRefused, HostKeyUnknown, HostKeyChanged, NotRoot) as error:
        if isinstance(error, Obstructed):
            known, failed, means = list(error.obstacles), set(), error.means
        else:
            known = [_failure(each) for each in (error.errors if isinstance(error, HostsFailed) else [error])]
            failed, means = {each.host.partition(" ")[0] for each in known}, ""
        found = await unmet(cluster, design, hosts, [name for name in cluster.all_hosts if name not in failed])
        solutions = {(each.host, each.todo) for each in known}  # a description may have a number that changes
        if not (further := [each for each in found if (each.host, each.todo) not in solutions]):
            raise
        if any(each.host.partition(" ")[0] not in cluster.nodes for each in further):
            means += " A problem of a compute node holds up only that node."
        whole = Obstructed([*known, *further])
        whole.means = means.strip()
        raise whole from None


async def unmet(cluster: Cluster, design: Design, hosts: Hosts, names: Collection[str]) -> list[Obstacle]:
    """The obstacles of these hosts that don't depend on other hosts. They needn't have Python."""

    async def one(name: str) -> list[Obstacle]:
        request, asked = _request(cluster, design, name), time.time()
        try:
            state = await inspect_host(hosts, name, request)
            if not state.python:
                state, _ = await bare.inspect(await hosts.host(name), request)
        except HostError as error:
            return [_failure(error)]
        found = obstacles.of_host(cluster, design, state)
        if name in cluster.compute_nodes:
            found += hypervisors.obstacles(cluster.name, state, asked, time.time())
        if name in cluster.nodes:
            found += volumes.host_obstacles(cluster.name, design.volumes, state)
        return found

    return [each for found in await in_turns(hosts, names, one) for each in found]


def _request(cluster: Cluster, design: Design, name: str) -> Request:
    wanted = design.all_hosts[name]
    backing = frozenset(volume.backing[name] for volume in design.volumes if name in volume.hosts)
    own = Request(
        packages=frozenset(wanted.packages),
        units=frozenset(unit.name for unit in wanted.units),
        devices=backing,
        modules=frozenset({"drbd"}),
        volume_group=devices.GROUP if backing else "",
    )
    return own | obstacles.links(cluster, cluster.all_hosts[name]) | marks.REQUEST | hypervisors.REQUEST


def _failure(error: HostError) -> Obstacle:
    todo = f"{error.means} {error.todo}".strip() or "Solve this on the host."
    return Obstacle(error.where, error.what, todo)
