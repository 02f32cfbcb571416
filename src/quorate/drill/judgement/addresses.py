"""The addresses that users connect to. Each has its own row in a verdict: its host, and its downtime.

These are the cluster's addresses that move, and the floating IP of the first server.
"""

from collections.abc import Mapping
from dataclasses import replace
from ipaddress import IPv4Address

from quorate.cluster.evacuation import SERVERS
from quorate.design.model import Design, ServiceDesign
from quorate.drill.audit.audit import Injection
from quorate.drill.clients import holders, outage
from quorate.drill.clients.probe import ProbeContext
from quorate.drill.clients.record import Record
from quorate.drill.faults.paths import CEPH_FREEZE
from quorate.drill.judgement.durability import NO_DATA
from quorate.drill.judgement.verdict import Promise, ServiceResult
from quorate.drill.prediction import expectation
from quorate.drill.probes.address import Address
from quorate.drill.server import first
from quorate.drill.server.first import FirstServer
from quorate.drill.spec import Drill
from quorate.live.state import State
from quorate.services import front, network
from quorate.services.blocks import floating_address
from quorate.services.parts import Primitive

SERVER_DOWNTIME = 5.0
"""The first server's objective in seconds. For a fault on its own node, that of the network or of servers applies."""
LINK_DOWNTIME = 15.0
"""The same for a dead link that it needn't leave. A silent uplink takes longer to notice than a dead gateway."""


def addresses(design: Design) -> Mapping[str, ServiceDesign]:
    """By cluster resource: each address that moves, in the form of a service that a probe can connect to."""
    moving = {
        each.parameters["ip"]: each.id
        for each in design.resources
        if isinstance(each, Primitive) and each.agent == floating_address.AGENT
    }
    found: dict[str, ServiceDesign] = {}
    for service in design.services.values():
        if name := moving.get(str(service.address)):
            found.setdefault(
                name,
                ServiceDesign(
                    name=name,
                    address=service.address,
                    port=service.port,
                    hosts=service.hosts,
                    resources=(name,),
                    active_resource=name,
                    volume=None,
                ),
            )
    for address, name in moving.items():
        if name == front.PUBLIC_ADDRESS:
            like = found[front.ADDRESS]
            found[name] = replace(
                like, name=name, address=IPv4Address(address), resources=(name,), active_resource=name
            )
    return found


def probes(drill: Drill, like: Mapping[str, ProbeContext]) -> Mapping[str, Address]:
    """A probe for each address of the probed services. `like` has the places of the services' own probes."""
    probed = {str(place.service.address): place for place in like.values()}
    if (public := drill.cluster.public_front) and (api := probed.get(str(drill.cluster.front.ip))):
        probed[str(public.ip)] = api
    found = {
        name: Address(replace(probed[str(service.address)], service=service))
        for name, service in addresses(drill.design).items()
        if str(service.address) in probed
    }
    if drill.server and not drill.fault.total_loss:
        found[first.ROW] = Address(replace(next(iter(like.values())), service=_service(drill.server)))
    return found


def _service(server: FirstServer) -> ServiceDesign:
    return ServiceDesign(
        name=first.ROW,
        address=IPv4Address(server.address),
        port=first.PORT,
        hosts=(server.host,),
        resources=(),
        active_resource="",
        volume=None,
    )


def result(
    drill: Drill, probe: Address, name: str, record: Record, injection: Injection, states: tuple[State, State]
) -> ServiceResult:
    """The address's row in the verdict. An address of the cluster has no objective, but must return.

    Args:
        drill: the drill.
        probe: the address's probe.
        name: the address's name.
        record: the probe's record.
        injection: the fault.
        states: the cluster before the fault, and when it was ready again.
    """
    nodes, downtime = [next(iter(state.started(name)), None) for state in states], None
    if drill.server and name == first.ROW:
        nodes = [drill.server.host] * 2
        if drill.fault.objectives_apply and expectation.has_objective(name, injection, None):
            is_hit = drill.server.host in injection.target.nodes or drill.fault is CEPH_FREEZE
            downtime = (
                expectation.allowed_downtime(drill, SERVERS if drill.fault.evacuates else network.NAME)
                if is_hit
                else SERVER_DOWNTIME
            )
            downtime = LINK_DOWNTIME if injection.target.network and not drill.fault.evacuates else downtime
    return ServiceResult(
        service=name,
        what=probe.what,
        before=nodes[0] or "",
        after=nodes[1],
        volume=None,
        promise=Promise(downtime, 0),
        clients=outage.summarize(record, injection.injected),
        holding=NO_DATA,
        phases=(),
        writes=probe.writes,
    )


def arp_logs(probes: Mapping[str, Address]) -> dict[str, holders.ArpLog]:
    """By address: the hosts that answered ARP requests for it."""
    return {name: holders.read(probe.heard) for name, probe in probes.items()}
