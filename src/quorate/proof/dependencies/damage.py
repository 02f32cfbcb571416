"""The effect of failed parts on the machines, independent of services: the lower half of the graph. Pure.

`quorate lab fail` applies this damage to a copy of the site in the lab, which tests the predictions of the graph.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from quorate.cluster.findings import quoted, suggestion
from quorate.cluster.model import Cluster
from quorate.design.model import Design
from quorate.errors import InputError
from quorate.proof.dependencies.faulttree import Builder
from quorate.proof.dependencies.tree import Tree


@dataclass(frozen=True)
class Damage:
    """The machines, BMCs and networks that have failed."""

    powerless: tuple[str, ...] = ()
    """Nodes that are off and can't be switched on."""
    silent: tuple[str, ...] = ()
    """Nodes whose BMC doesn't answer."""
    cut: tuple[tuple[str, str], ...] = ()
    """Dead links, as node and network."""
    cut_off: tuple[str, ...] = ()
    """Networks that have lost their gateway, so outside clients can't reach them."""
    silent_outlets: tuple[str, ...] = ()
    """Nodes with an outlet that doesn't answer."""

    def sentences(self) -> list[str]:
        """The damage in words."""
        return [
            *(f"{node} has no power" for node in self.powerless),
            *(f"the BMC of {node} doesn't answer" for node in self.silent),
            *(f"an outlet of {node} doesn't answer" for node in self.silent_outlets),
            *(f"{node} has no link to {network}" for node, network in self.cut),
            *(f"clients can't reach {network}" for network in self.cut_off),
        ]


@dataclass(frozen=True)
class MachineGraph:
    """The dependencies of every node, BMC, link and gateway."""

    tree: Tree
    alive: Mapping[str, str]
    """By node: the gate that fails when it is down."""
    bmcs: Mapping[str, str]
    links: Mapping[tuple[str, str], str]
    gateways: Mapping[str, str]
    outlets: Mapping[str, str]

    def damage(self, parts: Iterable[str]) -> Damage:
        """The damage that the failure of these parts causes."""
        down = self.tree.failing(parts)
        return Damage(
            powerless=tuple(node for node, gate in self.alive.items() if gate in down),
            silent=tuple(node for node, gate in self.bmcs.items() if gate in down),
            silent_outlets=tuple(node for node, gate in self.outlets.items() if gate in down),
            cut=tuple(link for link, gate in self.links.items() if gate in down),
            cut_off=tuple(network for network, gate in self.gateways.items() if gate in down),
        )

    def parts(self, names: Iterable[str], where: str) -> tuple[str, ...]:
        """Checks the names of parts. Raises InputError, with a suggestion."""
        found = tuple(dict.fromkeys(name.strip() for name in names if name.strip()))
        for name in found or ("",):
            if name not in self.tree.parts:
                todo = suggestion(name, self.tree.parts)
                raise InputError(f"no node depends on a part called {quoted(name)}", where=where, todo=todo)
        return found


def machine_graph(design: Design, cluster: Cluster) -> MachineGraph:
    """The part of the graph below the services."""
    builder = Builder(cluster, design=design)
    alive = {name: builder.alive(name) for name in cluster.all_hosts}
    fenced = cluster.all_hosts if cluster.evacuation else cluster.nodes
    bmcs = {name: builder.bmc(name) for name in fenced}
    outlets = {name: builder.outlets(name) for name, node in fenced.items() if node.bmc and node.bmc.outlets}
    links = {
        (name, network): builder.link(name, network)
        for name in cluster.all_hosts
        for network in builder.host(name).links
    }
    gateways = {
        network.name: builder.need(f"gateway of {network.name}", network.gateway)
        for network in cluster.networks.values()
        if network.gateway
    }
    return MachineGraph(builder.tree(), alive, bmcs, links, gateways, outlets)
