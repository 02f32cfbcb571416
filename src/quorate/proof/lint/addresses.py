"""Floating addresses: each must be unused, on a network of all nodes, and managed by one resource."""

import ipaddress
from collections.abc import Iterator

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.corosync import Member
from quorate.proof.evidence.kinds import ADDRESSES
from quorate.proof.evidence.pacemaker import Primitive, value
from quorate.proof.lint.queries import monitors
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, on_pacemaker

Address = ipaddress.IPv4Address | ipaddress.IPv6Address


def floating(pacemaker: Pacemaker) -> Iterator[tuple[Primitive, Address | None]]:
    """Every resource for a floating address, with the address. None for an invalid address."""
    for primitive in pacemaker.primitives.values():
        if primitive.agent in ADDRESSES:
            try:
                # Old clusters may have Heartbeat's positional parameters (`1`).
                text = value(primitive.parameters, "ip", "ipv6addr", "1") or ""
                yield primitive, ipaddress.ip_address(text.partition("/")[0])
            except ValueError:
                yield primitive, None


@on_pacemaker("address-invalid", ERROR)
def addresses_are_addresses(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A floating address is a valid IP address.

    The agent rejects any other value, and resources that depend on the address don't start.

    Fix: Set `ip` to the address alone, and `cidr_netmask` to the prefix length.
    """
    for primitive, address in floating(pacemaker):
        if address is None:
            name = "ipv6addr" if primitive.agent.endswith(":IPv6addr") else "ip"
            text = value(primitive.parameters, name)
            yield Hit(primitive.spot, f"{primitive.id} has {f'`{name}={text[:40]}`' if text else f'no `{name}`'}")


@on_pacemaker("address-twice", ERROR)
def addresses_have_one_resource(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Only one resource manages a floating address.

    Two resources can bring the address up on two nodes at once. Clients then reach either of them.

    Fix: Delete one of the resources.
    """
    seen: dict[Address, str] = {}
    for primitive, address in floating(pacemaker):
        if address is not None and (first := seen.setdefault(address, primitive.id)) != primitive.id:
            yield Hit(primitive.spot, f"{primitive.id} and {first} both manage {address}")


@on_pacemaker("address-of-node", ERROR)
def addresses_belong_to_no_node(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """A floating address isn't a node's own address.

    When the resource runs on another node, two hosts have the address. Clients then can't reach the node or the
    service.

    Fix: Set `ip` to an unused address.
    """
    own = {address: member.name for member in _members(evidence) for address in member.addresses.values()}
    for primitive, address in floating(pacemaker):
        if str(address) in own:
            yield Hit(
                primitive.spot, f"{primitive.id} manages {address}, which is the own address of {own[str(address)]}"
            )


def _members(evidence: Evidence) -> tuple[Member, ...]:
    return evidence.corosync.members if evidence.corosync else ()


@on_pacemaker("address-off-network", ERROR)
def addresses_are_reachable(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """Every node has an interface on the network of the floating address.

    A node can only take an address of its own networks. With a wrong prefix length it also sends traffic for neighbours
    to the router.

    Fix: Use an address of a network that all nodes share. Set `cidr_netmask` to the prefix length of that network.
    """
    for primitive, address in floating(pacemaker):
        prefix = value(primitive.parameters, "cidr_netmask")
        for name in evidence.nodes if address is not None else ():
            host = evidence.hosts.get(name)
            if host is None or host.networks is None:
                yield Missing(f"the addresses of {name}")
                continue
            networks = [ipaddress.ip_interface(each).network for each in host.networks]
            # The floating address itself may be active on this node, with any prefix.
            around = [each for each in networks if address in each and each.num_addresses > 1]
            if not around:
                yield Hit(
                    primitive.spot, f"{name} has no interface on the network of {address}, which {primitive.id} manages"
                )
            elif prefix and prefix.isdigit() and all(int(prefix) not in (each.prefixlen, 32, 128) for each in around):
                yield Hit(primitive.spot, f"{primitive.id} has `cidr_netmask={prefix}`, but the network is {around[0]}")
                break


@on_pacemaker("address-monitor-slow", WARNING)
def addresses_are_monitored(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Pacemaker monitors a floating address at least once a minute.

    A restart of the host's network can remove the address without an error. Clients then wait for the next monitor.

    Fix: Set `op monitor interval=10s`. This monitor needs hardly any resources.
    """
    for primitive, _address in floating(pacemaker):
        intervals = [each.interval for each in monitors(primitive)]
        if intervals and min(intervals) > 60:
            yield Hit(primitive.spot, f"{primitive.id} is monitored only every {min(intervals):g} s")
