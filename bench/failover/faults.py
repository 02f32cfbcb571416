"""The faults. Power cuts, isolation and planned work are those of drills.

The faults of programs differ: a drill signals a systemd unit, and not every configuration has one. Here a signal
reaches the server alone, as a crash or the kernel's OOM killer would do, and not the script that may have started it.
"""

import contextlib
import dataclasses
import json
from collections.abc import Awaitable, Callable

from bench.failover.configuration import Configuration
from bench.failover.configurations.quorate import WITH_APIS
from bench.shared.client import NAME
from bench.shared.place import Place

from quorate.drill.audit.phases import Signs, completed
from quorate.drill.faults import FAULTS as DRILL_FAULTS
from quorate.drill.faults import POWER_LOSS, Fault, Tools
from quorate.drill.faults.fault import nothing_to_heal
from quorate.drill.faults.targets import Target
from quorate.drill.faults.wiring import wiring
from quorate.drill.tools import of_site
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.site import Site

PROGRAM = "mariadbd"


class Programs:
    """Implements `drill.faults.fault.Processes` for programs by their name."""

    def __init__(self, hosts: Hosts) -> None:
        self._hosts = hosts

    async def signal(self, node: str, unit: str, signal: str) -> None:
        """Signals all processes of the program `unit`."""
        await (await self._hosts.host(node)).run("killall", f"--signal={signal}", unit)


def _send(signal: str, program: str = PROGRAM) -> Callable[[Tools, Target], Awaitable[None]]:
    async def send(tools: Tools, target: Target) -> None:
        assert tools.processes
        for node in target.nodes:
            await tools.processes.signal(node, program, signal)

    return send


async def _resume(tools: Tools, target: Target) -> None:
    """The server may be gone by now, or its node."""
    with contextlib.suppress(HostError):
        await _send("SIGCONT")(tools, target)


def _constrain(action: str) -> Callable[[Tools, Target], Awaitable[None]]:
    async def constrain(tools: Tools, target: Target) -> None:
        assert tools.commands
        (node,), (server,) = target.nodes, target.resources
        await tools.commands.run(node, "crm_resource", action, "--resource", server, "--node", node)

    return constrain


MOVED = Fault(
    name="move",
    needs=("commands",),
    description="MariaDB is banned from {target}",
    inject=_constrain("--ban"),
    heal=_constrain("--clear"),
)
KILLED = Fault(
    name="mariadb-killed",
    needs=("processes",),
    description="SIGKILL to MariaDB on {target}",
    inject=_send("SIGKILL"),
    heal=nothing_to_heal,
)
BALANCER_KILLED = dataclasses.replace(
    KILLED, name="haproxy-killed", description="SIGKILL to HAProxy on {target}", inject=_send("SIGKILL", "haproxy")
)
FROZEN = Fault(
    name="mariadb-frozen",
    needs=("processes",),
    description="SIGSTOP to MariaDB on {target}",
    inject=_send("SIGSTOP"),
    heal=_resume,
)

FAULTS: dict[str, Callable[[Configuration], Fault]] = {
    "haproxy-killed": lambda _: BALANCER_KILLED,
    "move": lambda _: MOVED,
    "switch-over": lambda configuration: configuration.planned,
    "mariadb-killed": lambda _: KILLED,
    "mariadb-frozen": lambda _: FROZEN,
    "power-cut": lambda _: POWER_LOSS,
    "active-isolated": lambda _: DRILL_FAULTS["partition"],
    "address-power-cut": lambda _: POWER_LOSS,
    "api-power-cut": lambda _: POWER_LOSS,
    "leader-power-cut": lambda _: POWER_LOSS,
}
"""In the order in which they are injected: the last ones are the most likely to need an operator, and so a new lab."""
TITLES = {
    "move": "planned move of the database; both replicas stay connected",
    "switch-over": "planned work on the active node",
    "mariadb-killed": "SIGKILL to the active MariaDB",
    "mariadb-frozen": "SIGSTOP to the active MariaDB",
    "power-cut": "power cut of the active node",
    "active-isolated": "no traffic between the active node and the others; clients reach both sides",
    "haproxy-killed": "SIGKILL to HAProxy on the node with the address",
    "address-power-cut": "power cut of the node with the address",
    "api-power-cut": "power cut of the node with the API address; each write needs a new token",
    "leader-power-cut": "power cut of the node with the leader of a quorum queue",
}
NODE_LOST = ("power-cut", "active-isolated", "address-power-cut", "api-power-cut", "leader-power-cut")
"""The faults after which the others continue without a node."""
PLANNED = ("move", "switch-over")
"""The faults after which another node must be active."""
AT_ADDRESS = ("haproxy-killed", "address-power-cut")
"""The faults of the node with the address, instead of the active one."""
OTHER_SERVICES = {"api-power-cut": "identity", "leader-power-cut": "messaging"}
"""By fault: the service whose clients are measured, if that isn't the database."""


def applies(configuration: Configuration, fault: str) -> bool:
    """Whether a configuration can have a fault. With DRBD there is no HAProxy, and the active node has the address."""
    if fault == MOVED.name:
        return configuration.counterpart == "quorate-drbd"
    if fault in AT_ADDRESS:
        return configuration.counterpart == "quorate-galera"
    return (fault in OTHER_SERVICES) == (configuration in WITH_APIS)


def service(fault: str) -> str:
    """The service whose clients are measured."""
    return OTHER_SERVICES.get(fault, "database")


def signs(fault: str, configuration: Configuration, site: Site) -> Signs:
    """The messages that end each phase of the recovery: those of a lost address, or else those of the database."""
    if fault not in ("address-power-cut", "api-power-cut"):
        return configuration.signs(site)
    measured = site.design.services[service(fault)]
    return {"address": completed("start", measured.address_resource or measured.active_resource)}


async def node_for(fault: str, configuration: Configuration, place: Place) -> str:
    """The node that gets a fault now. Raises HostError."""
    if service(fault) == "messaging":
        return await _with_leader(place)
    if service(fault) == "identity":
        return await _with_address(place, "identity")
    active = await configuration.active(place)
    if configuration.counterpart != "quorate-galera":
        return active
    if (holder := await _with_address(place, "database")) == active:
        raise HostError(f"the active node {active} also has the address, so a fault would hit both")
    return holder if fault in AT_ADDRESS else active


async def _with_leader(place: Place) -> str:
    """The node with the leader of the client's queue."""
    nodes = tuple(place.site.cluster.nodes)
    (answer,) = await place.run(nodes[:1], "rabbitmqctl", "list_queues", "name", "leader", "--formatter=json")
    for queue in json.loads(answer.stdout):
        if queue["name"] == NAME and (node := queue["leader"].partition("@")[2]) in nodes:
            return str(node)
    raise HostError(f"the queue {NAME} has no leader on a known node: {answer.stdout}")


async def _with_address(place: Place, name: str) -> str:
    """The node with a service's address."""
    nodes, address = tuple(place.site.cluster.nodes), str(place.site.design.services[name].address)
    for node, answer in zip(
        nodes, await place.run(nodes, "ip", "-brief", "address", "show", "to", address), strict=True
    ):
        if answer.stdout:
            return node
    raise HostError(f"no node has the address {address}")


def tools(place: Place) -> Tools:
    """The tools for these faults."""
    return dataclasses.replace(of_site.tools(place.site, place.hosts), processes=Programs(place.hosts))


def target(configuration: Configuration, place: Place, node: str) -> Target:
    """A node as a target."""
    resources = (configuration.server,) if configuration.server else ()
    return Target((node,), PROGRAM, (), resources, wiring=wiring(place.site.cluster, place.site.design))
