"""Faults of the networks between the nodes: frames are dropped silently, as by a failed switch."""

from collections.abc import Callable, Iterator

from quorate.design.corosync import PORT
from quorate.drill.faults.fault import DURATION, Cut, Fault, Fencing, Lost, Tools
from quorate.drill.faults.targets import Target

FLAP_INTERVAL = 3.0
"""Seconds for which a flapping link is down, and then up."""
LONGEST = 1000
"""Bytes of the longest packet that still passes the MTU black hole."""


def _both_ways(target: Target, network: str, **only: object) -> Iterator[Cut]:
    """Traffic between the target and all other nodes, in both directions."""
    wiring = target.wiring
    for one, other in wiring.pairs(network, target.nodes, wiring.rest(target.nodes)):
        for sender, receiver in ((one, other), (other, one)):
            yield Cut(network, sender, receiver, **only)  # type: ignore[arg-type]  # the callers below pass fields of Cut


def isolation(target: Target) -> list[Cut]:
    """All traffic between the target and the other nodes, on all networks."""
    return [cut for network in target.wiring.addresses for cut in _both_ways(target, network)]


def isolation_with_bridge(target: Target) -> list[Cut]:
    """The same, but the last of the other nodes reaches both sides."""
    wiring = target.wiring
    others = wiring.rest(target.nodes)[:-1]
    return [
        Cut(network, *pair)
        for network in wiring.addresses
        for one, other in wiring.pairs(network, target.nodes, others)
        for pair in ((one, other), (other, one))
    ]


def sent_packets(target: Target) -> list[Cut]:
    """All traffic from the target to the other nodes. It still receives theirs."""
    wiring = target.wiring
    return [
        Cut(network, one, other)
        for network in wiring.addresses
        for one, other in wiring.pairs(network, target.nodes, wiring.rest(target.nodes))
    ]


def rings(*numbers: int) -> Callable[[Target], list[Cut]]:
    """Corosync's links with these numbers, or all. Other traffic on the same networks passes."""

    def cuts(target: Target) -> list[Cut]:
        chosen = numbers or range(len(target.wiring.rings))
        return [
            cut
            for number in chosen
            if number < len(target.wiring.rings)
            for cut in _both_ways(target, target.wiring.rings[number], protocol="udp", ports=(PORT + number,))
        ]

    return cuts


def replication(target: Target) -> list[Cut]:
    """DRBD's connections. Other traffic on the same network passes."""
    wiring = target.wiring
    return [
        Cut(network, *pair, protocol="tcp", ports=tuple(sorted(ports)))
        for network in wiring.replication
        for one, other in wiring.pairs(network, target.nodes, wiring.rest(target.nodes))
        if (ports := wiring.replicas[one] & wiring.replicas[other])
        for pair in ((one, other), (other, one))
    ]


def clients(target: Target) -> list[Cut]:
    """All traffic of the target on the clients' networks, as if its cable were unplugged."""
    return [
        cut
        for network in target.wiring.clients
        for node in target.nodes
        for cut in (Cut(network, node, None), Cut(network, None, node))
    ]


def flapping(target: Target) -> list[Cut]:
    """All traffic between the target and the other nodes on the first ring's network."""
    return list(_both_ways(target, target.wiring.rings[0]))


def long_packets(target: Target) -> list[Cut]:
    """Long packets on the replication network, or else on the first ring's. No ICMP error is sent (RFC 2923, 2.1).

    Only one network is affected, as if a switch had lost its setting for jumbo frames. On all networks at once no
    cluster could communicate.
    """
    networks = [network for network, ports in target.wiring.replication.items() if ports] or target.wiring.rings[:1]
    return [cut for network in networks for cut in _both_ways(target, network, longer_than=LONGEST)]


async def mend(tools: Tools, _target: Target) -> None:
    """Forwards all frames again."""
    assert tools.network
    await tools.network.mend()


def _cut(
    name: str,
    description: str,
    cuts: Callable[[Target], list[Cut]],
    *,
    partition: bool = False,
    fencing: Fencing = Fencing.NONE,
    every: float | None = None,
    service_needs: str = "",
    default_targets: tuple[str, ...] = ("one",),
) -> Fault:
    """A fault that drops frames. In a partition the cluster loses the nodes without a majority, as predicted."""

    async def inject(tools: Tools, target: Target) -> None:
        assert tools.network
        await tools.network.cut(cuts(target), every)

    return Fault(
        name=name,
        needs=("network",),
        description=description,
        inject=inject,
        heal=mend,
        cuts=cuts,
        lost=Lost.MINORITY if partition else Lost.NONE,
        fencing=Fencing.REQUIRED if partition else fencing,
        lasts=DURATION,
        predicted=partition,
        service_needs=service_needs,
        default_targets=default_targets,
    )


FAULTS = (
    _cut("partition", "no traffic between {target} and the other nodes", isolation, partition=True),
    _cut(
        "partition-bridge",
        "no traffic between {target} and the other nodes, but one of them reaches both sides",
        isolation_with_bridge,
        fencing=Fencing.ANY_NODE,
    ),
    _cut(
        "partition-one-way", "{target} receives from all nodes, and none receives from it", sent_packets, partition=True
    ),
    _cut("ring-0", "Corosync link 0 of {target} is cut, nothing else", rings(0)),
    _cut("ring-1", "Corosync link 1 of {target} is cut, nothing else", rings(1)),
    _cut("rings", "all Corosync links of {target} are cut, nothing else", rings(), partition=True),
    _cut(
        "replication-cut",
        "only DRBD's connections of {target} are cut",
        replication,
        service_needs="volume",
        default_targets=("active:*",),
    ),
    _cut("clients-cut", "only the link of {target} to the clients' network is cut", clients),
    _cut(
        "flapping",
        f"the link of {{target}} to the first ring's network: {FLAP_INTERVAL:g} s down, {FLAP_INTERVAL:g} s up",
        flapping,
        fencing=Fencing.ALLOWED,
        every=FLAP_INTERVAL,
    ),
    _cut(
        "mtu-black-hole",
        f"packets over {LONGEST} bytes between {{target}} and the other nodes vanish on the replication network",
        long_packets,
        fencing=Fencing.ALLOWED,
    ),
)
