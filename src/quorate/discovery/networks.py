"""The networks that the hosts share, with proposed uses. Pure."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from ipaddress import IPv4Address, IPv4Network
from itertools import chain

from quorate.cluster.filling.defaults import DATABASE_VIP
from quorate.cluster.interfaces import port
from quorate.discovery.reading import Link, Machine
from quorate.steps.obstacle import Obstacle

PREFIXES = range(8, 30)
"""The prefix lengths that a cluster file accepts."""


@dataclass(frozen=True)
class Shared:
    """A network, and the links to it by host."""

    cidr: IPv4Network
    links: Mapping[str, Link]

    @cached_property
    def mtu(self) -> int:
        """The largest packet that all hosts accept."""
        return min(link.mtu for link in self.links.values())

    @property
    def ports(self) -> set[tuple[str, str]]:
        """The physical ports, each with its host."""
        return {(host, port(nic)) for host, link in self.links.items() for nic in link.bonded or [link.interface]}


def shared(machines: Mapping[str, Machine]) -> list[Shared]:
    """The networks with several hosts. A bridge such as docker0, with one address on all hosts, is none."""
    found: dict[IPv4Network, dict[str, Link]] = {}
    for name, machine in machines.items():
        for link in machine.links:
            found.setdefault(link.address.network, {}).setdefault(name, link)
    return [
        Shared(cidr, links)
        for cidr, links in sorted(found.items())
        if cidr.prefixlen in PREFIXES and len({link.address for link in links.values()}) > 1
    ]


def choose(machines: Mapping[str, Machine], controllers: Collection[str]) -> dict[str, Shared]:
    """The networks `management` and `storage`, as far as all controllers have them."""
    usable = [each for each in shared(machines) if each.links.keys() >= set(controllers)]
    if not usable:
        return {}

    def fitness(network: Shared) -> tuple[bool, ...]:
        has_bmcs = any(each.bmc and each.bmc in network.cidr for each in machines.values())
        return not any(link.is_down for link in network.links.values()), not has_bmcs

    def logins(network: Shared) -> int:
        return sum(str(link.address.ip) == machines[name].reached_at for name, link in network.links.items())

    first = max(usable, key=lambda each: (len(each.links), logins(each), fitness(each), -each.mtu))
    others = [each for each in usable if not each.cidr.overlaps(first.cidr)]
    second = max(others, key=lambda each: (fitness(each), each.ports.isdisjoint(first.ports), each.mtu), default=None)
    return {"management": first} | ({"storage": second} if second else {})


def free_addresses(cidr: IPv4Network, machines: Collection[Machine]) -> Iterator[IPv4Address]:
    """Addresses that no host has or knows of, beginning with the default virtual ones."""
    taken = {
        one for each in machines for one in (each.bmc, *each.neighbours, *(link.address.ip for link in each.links))
    }
    last = cidr.num_addresses - 1
    numbers = chain(range(DATABASE_VIP, last), reversed(range(1, min(DATABASE_VIP, last))))
    return (cidr[number] for number in numbers if cidr[number] not in taken)


def obstacles(chosen: Mapping[str, Shared], host: str) -> Iterator[Obstacle]:
    """The problems of a host's links to these networks."""
    for name, network in chosen.items():
        if (link := network.links.get(host)) is None:
            if name == "management":
                yield Obstacle(host, f"it has no address in {network.cidr}", "Connect it to this network.")
            continue
        if link.is_down:
            yield Obstacle(host, f"{link.interface} is down", "Check its cable and its switch port.")
        if link.is_leased:
            yield Obstacle(host, f"{link.address.ip} is from DHCP", "Make it static: Corosync fails if a lease ends.")
        if link.mtu > network.mtu:
            what = f"{link.interface} has the MTU {link.mtu}, but another host on {name} has {network.mtu}"
            yield Obstacle(host, what, "Set the same MTU on all hosts of a network.")
