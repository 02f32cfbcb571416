"""The lower half of the dependency graph: the facility, nodes, links and BMCs, with their dependencies."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import timedelta
from ipaddress import IPv4Address, IPv4Interface

from quorate.cluster.facility import FacilityPart, Kind, Need, figures
from quorate.cluster.filling.facility_defaults import NAMED_BY
from quorate.cluster.filling.provider_networks import PROVIDER_NETWORKS
from quorate.cluster.findings import Path
from quorate.cluster.keys.schema_facility import SECTIONS
from quorate.cluster.model import Bmc, Cluster, FenceDevice, Host, Link, Use
from quorate.proof.dependencies import adapters
from quorate.proof.dependencies.cutsets import Gate
from quorate.proof.dependencies.tree import Component, Tree

NO_ADDRESS = IPv4Interface(0)
BMC_NETWORK = "bmc-network"


@dataclass
class Hardware:
    """Makes each gate once. The name of a gate has a space, unlike the name of any part."""

    cluster: Cluster
    gates: dict[str, Gate] = field(default_factory=dict)
    words: dict[str, str] = field(default_factory=dict)
    codes: dict[str, str] = field(default_factory=dict)
    parts: dict[str, Component] = field(default_factory=dict)

    def tree(self) -> Tree:
        """The graph so far, without services."""
        return Tree(self.gates, self.words, self.codes, self.parts, {}, {}, {}, {}, ())

    # Parts and their dependencies

    def gate(self, name: str, words: str, children: Iterable[str], fails_at: int = 1, code: str = "") -> str:
        """Adds a gate. Its children must exist already, which keeps the gates in order."""
        self.gates[name] = Gate(fails_at, tuple(dict.fromkeys(children)))
        self.words[name] = words
        if code:
            self.codes[name] = code
        return name

    def leaf(
        self,
        name: str,
        kind: Kind,
        place: Path,
        *,
        node: str | None = None,
        known: bool = True,
        mtbf: timedelta | None = None,
        mttr: timedelta | None = None,
        with_ups: bool = False,
    ) -> str:
        default = figures(kind, with_ups=with_ups)
        defaulted = mtbf is None or mttr is None
        self.parts.setdefault(
            name, Component(name, kind, place, mtbf or default.mtbf, mttr or default.mttr, defaulted, node, known)
        )
        return name

    def of(self, part: FacilityPart) -> str:
        with_ups = "ups" in part.needs
        place = _place(part, self.cluster)
        return self.leaf(part.name, part.kind, place, mtbf=part.mtbf, mttr=part.mttr, with_ups=with_ups)

    def up(self, name: str) -> str:
        """A working part of the facility, with its dependencies."""
        if name in self.cluster.nodes or name in self.cluster.compute_nodes:
            return self.alive(name)
        return self._part(name)

    def _part(self, name: str) -> str:
        if (gate := f"up {name}") in self.gates:
            return gate
        part = self.cluster.facility.parts[name]
        if part.kind in (Kind.SITE, Kind.ZONE, Kind.RACK):
            return self.cool(name)
        children = [self.of(part)]
        if part.place:
            children.append(self.intact(part.place) if part.kind is Kind.PDU else self.cool(part.place))
        children += [self.need(f"{word} of {name}", need) for word, need in part.needs.items()]
        return self.gate(gate, f"{part.kind} {name} is down", children)

    def intact(self, name: str) -> str:
        """A rack, zone or site that exists: a fire destroys it."""
        if (gate := f"intact {name}") in self.gates:
            return gate
        part = self.cluster.facility.parts[name]
        children = [self.of(part), *([self.intact(part.place)] if part.place else [])]
        children += [self.need(f"{word} of {name}", need) for word, need in part.needs.items() if word != "cooling"]
        return self.gate(gate, f"{part.kind} {name} is lost", children)

    def cool(self, name: str) -> str:
        """A rack, zone or site with cooling, so that machines in it can run."""
        if (gate := f"cool {name}") in self.gates:
            return gate
        part = self.cluster.facility.parts[name]
        children = [self.intact(name), *([self.cool(part.place)] if part.place else [])]
        if "cooling" in part.needs:
            children.append(self.need(f"cooling of {name}", part.needs["cooling"]))
        return self.gate(gate, f"all machines in {part.kind} {name} are down", children)

    def need(self, name: str, need: Need) -> str:
        """A requirement of the cluster file, such as `2 of: [a, b, c]`."""
        if len(need.of) == 1 and isinstance(need.of[0], str):
            return self.up(need.of[0])
        children = [
            self.up(entry) if isinstance(entry, str) else self.need(f"{name}, {index}", entry)
            for index, entry in enumerate(need.of)
        ]
        fails_at = max(1, len(set(children)) - need.count + 1)  # a part that is listed twice is no second one
        return self.gate(f"need {name}", f"{name} is unavailable", children, fails_at)

    # Nodes

    def host(self, name: str) -> Host:
        """A host with its interfaces to provider networks as further links. They may share ports and adapters."""
        node, service = self.cluster.host(name), self.cluster.services.network
        more = {
            key: Link(
                network=key, address=NO_ADDRESS, nics=(each.interface(name),), via=each.switches.get(name, each.via)
            )
            for key, each in (service.provider_networks.items() if service else ())
            if name in each.on
        }
        return node.model_copy(update={"links": node.links | more}) if more else node

    def alive(self, name: str) -> str:
        """A running node."""
        if (gate := f"alive {name}") in self.gates:
            return gate
        node, place = self.cluster.host(name), self.cluster.place_of(name)
        if name in self.cluster.facility.parts:  # a compute node that is also written as a machine
            children = [self._part(name)]
        else:
            children = [self.leaf(name, Kind.NODE, place, node=name, mtbf=node.mtbf, mttr=node.mttr)]
        if node.rack:
            children.append(self.cool(node.rack))
        for word, need in (("power", node.power), ("needs", node.needs)):
            if need:
                children.append(self.need(f"{word} of {name}", need))
        return self.gate(gate, f"{name} is down", children)

    def link(self, name: str, network: str) -> str:
        """The link of a node to a network, without the node itself."""
        if (gate := f"link {name} {network}") in self.gates:
            return gate
        node = self.host(name)
        link, is_provider = node.links[network], network not in self.cluster.networks
        place: Path = (*PROVIDER_NETWORKS, network) if is_provider else ("networks", network)
        children = [
            self._interfaces(node, link, place if is_provider else (*self.cluster.place_of(name), "links", network))
        ]
        if link.via:
            children.append(self.need(f"switch of {name} on {network}", link.via))
        else:
            children.append(self.leaf(network, Kind.NETWORK, place, known=False))
        return self.gate(gate, f"{name} has no link to {network}", children)

    def _interfaces(self, node: Host, link: Link, path: Path) -> str:
        if not link.nics:
            return self.leaf(f"{node.name}:{link.network}", Kind.NIC, path, node=node.name)
        shared = {Kind.NIC: adapters.ports(node), Kind.CARD: adapters.of(node)}
        nics = []
        for nic in link.nics:
            parts = [(nic, Kind.NIC), *((names[nic], kind) for kind, names in shared.items() if nic in names)]
            leaves = [self.leaf(f"{node.name}:{name}", kind, (*path, "nic"), node=node.name) for name, kind in parts]
            words = f"interface {nic} of {node.name} is down"
            nics.append(self.gate(f"nic {node.name}:{nic}", words, leaves) if len(leaves) > 1 else leaves[0])
        if len(nics) == 1:
            return nics[0]
        return self.gate(
            f"bond {node.name} {link.network}", f"all interfaces of {node.name}'s bond are down", nics, len(nics)
        )

    def rings(self, name: str) -> str:
        """The Corosync rings of a node. One is enough."""
        if (gate := f"rings {name}") in self.gates:
            return gate
        links = [self.link(name, network.name) for network in self.cluster.networks_for(Use.RING)]
        return self.gate(gate, f"{name} has lost all rings", links, len(links), code="rings-together")

    def member(self, name: str) -> str:
        """A cluster member: a running node with a ring."""
        if (gate := f"member {name}") in self.gates:
            return gate
        return self.gate(gate, f"the cluster has lost {name}", [self.alive(name), self.rings(name)])

    def bmc(self, name: str) -> str:
        """The BMC of a node, and the path to it."""
        if (gate := f"fence {name}") in self.gates:
            return gate
        node, bmc = self.cluster.host(name), self._bmc_of(name)
        path: Path = (*self.cluster.place_of(name), "bmc")
        children = [self.leaf(f"{name}:bmc", Kind.BMC, path, node=name)]
        if power := bmc.power or node.power:
            children.append(self.need(f"power of {name}'s BMC", power))
        if node.rack:
            children.append(self.intact(node.rack))
        children.append(self._path_to(f"{name}'s BMC", bmc, (*path, bmc.kind)))
        words = f"the BMC of {name} is unreachable" if bmc.outlets else f"{name} can't be fenced"
        return self.gate(gate, words, children)

    def outlets(self, name: str) -> str:
        """The second fencing level of a node. It needs all outlets, and a PDU without power confirms nothing."""
        if (gate := f"outlets {name}") in self.gates:
            return gate
        node, bmc = self.cluster.host(name), self._bmc_of(name)
        children = [self.intact(node.rack)] if node.rack else []
        for key, outlet in bmc.outlets.items():
            children.append(
                self._path_to(f"{name}'s outlet {key}", outlet, (*self.cluster.place_of(name), "bmc", "outlets", key))
            )
            if outlet.power:
                children.append(self.need(f"power of {name}'s outlet {key}", outlet.power))
            elif node.power:
                children += map(self.up, node.power.names())
        return self.gate(gate, f"an outlet of {name} is unreachable", children)

    def fencing_levels(self, name: str) -> list[str]:
        """The ways to fence a node. One is enough."""
        return [self.bmc(name), *([self.outlets(name)] if self._bmc_of(name).outlets else [])]

    def _bmc_of(self, name: str) -> Bmc:
        bmc = (self.cluster.nodes.get(name) or self.cluster.compute_nodes[name]).bmc
        assert bmc, "with `evacuate`, compute nodes have one"
        return bmc

    def _path_to(self, name: str, device: FenceDevice, place: Path) -> str:
        if device.via:
            return self.need(f"switch of {name}", device.via)
        for network in self.cluster.networks.values():
            if isinstance(device.address, IPv4Address) and device.address in network.cidr:
                return self.leaf(network.name, Kind.NETWORK, ("networks", network.name), known=False)
        return self.leaf(BMC_NETWORK, Kind.NETWORK, place, known=False)


def _place(part: FacilityPart, cluster: Cluster) -> Path:
    if part.kind is Kind.PDU and part.place:
        return ("facility", "racks", part.place, "pdus", part.name)
    if part == FacilityPart(name=part.name, kind=part.kind):  # possibly named only by its dependents
        for other in cluster.facility.parts.values():
            for word, need in other.needs.items():
                if NAMED_BY.get(word) is part.kind and part.name in need.names():
                    return (*_place(other, cluster), word)
    section = next(section for section, kind in SECTIONS.items() if kind is part.kind)
    return ("facility", section, part.name)
