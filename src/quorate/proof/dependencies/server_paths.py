"""What the loss of a compute node's link does to its running servers (`quorate.node.evacuation.impaired`)."""

import enum

from quorate.cluster.model import Cluster, Use
from quorate.services.blocks import watched_stores


class Outcome(enum.Enum):
    """With an estimate of the seconds beyond `evacuate_after`, on a host as fast as that of `proof.servers.RESTART`."""

    CONTINUES = "keep running", 0
    MIGRATES = "migrate", 30
    EVACUATED = "are evacuated", 64
    DOWN = "are down until the repair", 0


class Paths:
    """The networks that running servers need."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        disks = [each for use, each in watched_stores.stores(cluster).items() if use in ("servers", "volumes")]
        self.of_stores = dict.fromkeys(each.network for each in disks)
        self._watched = {each.network for each in disks if each.test and cluster.compute_nodes.keys() <= {*each.hosts}}
        self._can_evacuate = bool(cluster.evacuation and cluster.evacuation.at_most and len(cluster.compute_nodes) > 1)

    def outcome(self, host: str, network: str) -> Outcome:
        """For a provider network, that of the servers directly on it. The others use another gateway."""
        cluster = self._cluster
        links = cluster.host(host).links
        if network in links and network not in (*self.of_stores, cluster.carrier(Use.TUNNEL).name):
            return Outcome.CONTINUES
        if not cluster.evacuation or not self._can_evacuate:
            return Outcome.DOWN
        others = links.keys() - {network}
        if not any(all(each in node.links for node in cluster.nodes.values()) for each in others):
            return Outcome.EVACUATED  # it answers no ping
        if not cluster.evacuation.impaired or network in self.of_stores.keys() - self._watched:
            return Outcome.DOWN
        needed = (*self.of_stores, *(cluster.carrier(use).name for use in (Use.SSH, Use.MIGRATION)))
        return Outcome.EVACUATED if network in needed else Outcome.MIGRATES

    def seconds(self, outcome: Outcome) -> float:
        """The expected outage of a server that moves."""
        assert self._cluster.evacuation
        return self._cluster.evacuation.after.seconds + outcome.value[1]

    def words(self, host: str, network: str) -> str:
        """The outcome as a clause, with `{}` for the nodes."""
        outcome = self.outcome(host, network)
        which = "" if network in self._cluster.networks else f" with a port on {network}"
        outage = f", with an outage of about {self.seconds(outcome):g} s" if outcome.value[1] else ""
        return f"the servers on {{}}{which} {outcome.value[0]}{outage}"
