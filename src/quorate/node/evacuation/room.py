"""Whether the other compute nodes have room for the servers of lost ones.

As Nova does by default, it places each server on the node with the most free memory. It considers Placement's
resources, requested zones and anti-affinity, but no traits, aggregates or NUMA topology.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from quorate.node.evacuation.nova import HOST, Nova, Record
from quorate.node.evacuation.order import Order

MEMORY = "MEMORY_MB"


@dataclass(frozen=True)
class Room:
    """The resources of a cloud."""

    free: Mapping[str, Mapping[str, int]]
    """By node that takes servers."""
    zones: Mapping[str, str]
    needs: Mapping[str, Mapping[str, int]]
    """By server."""
    apart: Mapping[str, tuple[str, int, Counter[str]]]
    """By server with anti-affinity: its group, the most members on a node, and their present numbers."""

    def left_over(self, lost: Collection[str], servers: Sequence[Record]) -> list[str]:
        """The IDs of those servers of the lost nodes for which there is no room."""
        free = {name: each for name, each in self.free.items() if name not in lost}
        joined: Counter[tuple[str, str]] = Counter()
        found, places = [], Order().places(servers)
        for server in sorted(servers, key=lambda each: places[each["id"]]):
            needs, zone = self.needs.get(server["id"], {}), server.get("pinned_availability_zone")
            group, most, members = self.apart.get(server["id"], ("", len(servers), Counter()))
            for name in sorted(free, key=lambda name: -free[name].get(MEMORY, 0)):
                is_allowed = zone in (None, self.zones[name]) and members[name] + joined[group, name] < most
                if is_allowed and all(free[name].get(kind, 0) >= amount for kind, amount in needs.items()):
                    free[name] = {kind: amount - needs.get(kind, 0) for kind, amount in free[name].items()}
                    joined[group, name] += 1
                    break
            else:
                found.append(server["id"])
        return found


def read(nova: Nova, targets: Mapping[str, Record], servers: Sequence[Record], groups: Sequence[Record]) -> Room:
    """Asks Placement once for each provider of these servers. `targets` are the services of the usable nodes."""
    hosts, places = nova.hypervisors(), {each["id"]: each[HOST] for each in servers}
    free: dict[str, Counter[str]] = {name: Counter() for name in targets}
    for provider in nova.placement(f"allocation_candidates?resources={MEMORY}:1")["provider_summaries"].values():
        if (name := hosts.get(provider["root_provider_uuid"], "")) in free:
            free[name].update({kind: each["capacity"] - each["used"] for kind, each in provider["resources"].items()})
    needs: dict[str, Counter[str]] = {}
    used = {*places.values()}
    for provider in nova.placement("resource_providers")["resource_providers"]:
        if (name := hosts.get(provider["root_provider_uuid"], "")) in used:
            allocations = nova.placement(f"resource_providers/{provider['uuid']}/allocations")["allocations"]
            for server, own in allocations.items():
                if places.get(server) == name:  # an evacuated server keeps its room on the old node until that returns
                    needs.setdefault(server, Counter()).update(own["resources"])
    apart: dict[str, tuple[str, int, Counter[str]]] = {}
    for group in (each for each in groups if each["policy"] == "anti-affinity"):
        members = Counter(places[each] for each in group["members"] if each in places)
        apart |= dict.fromkeys(
            group["members"], (group["id"], int(group["rules"].get("max_server_per_host", 1)), members)
        )
    return Room(free, {name: each["zone"] for name, each in targets.items()}, needs, apart)
