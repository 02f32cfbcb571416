"""Writes a cluster as a cluster file, with every default."""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from quorate.cluster import units
from quorate.cluster.facility import Facility, FacilityPart, Kind, Need, Waiver
from quorate.cluster.findings import Path
from quorate.cluster.keys.schema_facility import SECTIONS
from quorate.cluster.model import (
    Api,
    BlockStorage,
    Bmc,
    Canary,
    Cluster,
    Compute,
    ComputeNode,
    Database,
    FenceDevice,
    Host,
    Identity,
    Image,
    Link,
    Messaging,
    Network,
    NetworkService,
    Node,
    Objective,
    Orchestration,
    ProviderNetwork,
    Services,
    SingleThreadedApi,
    Store,
    Use,
)
from quorate.cluster.offerings.filling import spell as spell_offerings
from quorate.cluster.text.document import scalar

WIDEST = 60
"""The comments are aligned after the longest line up to this width. Longer lines don't move them."""


def spell(cluster: Cluster) -> dict[str, Any]:
    """The cluster as plain data with the keys of a cluster file. `loading.load` reads the same cluster from it."""
    compute_nodes = {
        name: _of_hypervisor(node) if name in cluster.nodes else _node(node)
        for name, node in cluster.compute_nodes.items()
    }
    return {
        "cluster": cluster.name,
        **cluster.model_dump(
            include={"openstack", "region", "ssh_user", "metrics_port", "firewall"}, exclude_defaults=True
        ),
        **({"purge_after": units.write_duration(cluster.purge_after)} if cluster.purge_after else {}),
        "nodes": {name: _node(node) for name, node in cluster.nodes.items()},
        **({"compute-nodes": compute_nodes} if compute_nodes else {}),
        "networks": {name: _network(network) for name, network in cluster.networks.items()},
        "token": units.write_duration(cluster.token),
        "disk_timeout": units.write_duration(cluster.disk_timeout),
        **({"ceph": cluster.ceph.model_dump(mode="json", exclude_defaults=True)} if cluster.ceph else {}),
        "services": _services(cluster.services),
        **({"limits": limits} if (limits := cluster.limits.spell()) else {}),
        **({"canary": _canary(cluster.canary)} if cluster.canary else {}),
        **({"offerings": offerings} if (offerings := spell_offerings(cluster.offerings)) else {}),
        "objectives": {name: _objective(objective) for name, objective in cluster.objectives.items()},
        **({"facility": _facility(cluster.facility)} if cluster.facility != Facility() else {}),
        **({"waivers": [_waiver(waiver) for waiver in cluster.waivers]} if cluster.waivers else {}),
    }


def write(cluster: Cluster, origins: Mapping[Path, str]) -> str:
    """The cluster as YAML. Each value has an aligned comment with its origin."""
    lines = list(_lines(spell(cluster), ()))
    width = max((len(line) for line, path in lines if path in origins and len(line) <= WIDEST), default=0)
    return "".join(f"{line:{width}}  # {origins[path]}\n" if path in origins else f"{line}\n" for line, path in lines)


def _node(node: Node | ComputeNode) -> dict[str, Any]:
    return {
        "links": _links(node),
        **({"bmc": _bmc(node.bmc)} if node.bmc else {}),
        **({"data": node.data} if isinstance(node, Node) else _of_hypervisor(node)),
        **({"rack": node.rack} if node.rack is not None else {}),
        **_needs({"power": node.power, "needs": node.needs}),
        **({"cards": {card: list(nics) for card, nics in node.cards.items()}} if node.cards else {}),
        **_figures(node),
    }


def _of_hypervisor(node: ComputeNode) -> dict[str, Any]:
    memory = {} if node.reserved_memory is None else {"reserved_memory": units.write_size(node.reserved_memory)}
    return memory | node.model_dump(include={"availability_zone", "cpu_model", "settings"}, exclude_defaults=True)


def _links(host: Host) -> dict[str, Any]:
    return {network: _link(link) for network, link in host.links.items()}


def _link(link: Link) -> dict[str, Any]:
    spelled: dict[str, Any] = {"address": str(link.address.ip)}
    if link.nics:
        spelled["nic"] = link.nic or list(link.nics)
    return spelled | _needs({"via": link.via})


def _bmc(bmc: FenceDevice) -> dict[str, Any]:
    spelled = bmc.model_dump(mode="json", exclude_defaults=True, exclude={"timeout", "wait", "via", "power", "outlets"})
    spelled |= {"timeout": units.write_duration(bmc.timeout), "wait": units.write_duration(bmc.wait)}
    if isinstance(bmc, Bmc) and bmc.outlets:
        spelled["outlets"] = {name: _bmc(outlet) for name, outlet in bmc.outlets.items()}
    return spelled | _needs({"via": bmc.via, "power": bmc.power})


def _network(network: Network) -> dict[str, Any]:
    spelled = {"cidr": str(network.cidr), "uses": [str(use) for use in Use if use in network.uses]}
    vip = {key: str(address.ip) for key in ("vip", "public_vip") if (address := getattr(network, key))}
    given = network.model_dump(mode="json", include={"fqdn", "mtu", "subnets"}, exclude_defaults=True)
    return spelled | vip | given | {"link": network.link} | _needs({"gateway": network.gateway})


def _canary(canary: Canary) -> dict[str, Any]:
    return canary.model_dump() | {key: units.write_duration(getattr(canary, key)) for key in ("every", "timeout")}


def _objective(objective: Objective) -> dict[str, Any]:
    spelled: dict[str, Any] = {"downtime": units.write_duration(objective.downtime)}
    spelled["lost_writes"] = objective.lost_writes
    return spelled | ({"per_year": units.write_duration(objective.per_year)} if objective.per_year else {})


def _needs(needs: Mapping[str, Need | None]) -> dict[str, Any]:
    return {word: _need(need, all_of=word == "needs") for word, need in needs.items() if need is not None}


def _need(need: Need, *, all_of: bool = False) -> Any:
    """A dependency in its shortest form: a plain list means all entries under `needs`, and any one elsewhere."""
    of = [entry if isinstance(entry, str) else _need(entry) for entry in need.of]
    if need.count == (len(of) if all_of else 1):
        return of
    return {"all" if need.count == len(of) else "any" if need.count == 1 else f"{need.count} of": of}


def _figures(part: Host | FacilityPart) -> dict[str, str]:
    figures = {"mtbf": part.mtbf, "mttr": part.mttr}
    return {word: units.write_duration(value) for word, value in figures.items() if value is not None}


def _facility(facility: Facility) -> dict[str, Any]:
    spelled: dict[str, Any] = {}
    for section, kind in SECTIONS.items():
        if parts := facility.of_kind(kind):
            spelled[section] = {part.name: _part(part, facility) for part in parts}
            for rack in spelled[section] if kind is Kind.RACK else ():
                pdus = [pdu for pdu in facility.of_kind(Kind.PDU) if pdu.place == rack]
                spelled[section][rack] |= (
                    {"pdus": {pdu.name: _needs(pdu.needs) | _figures(pdu) for pdu in pdus}} if pdus else {}
                )
    return spelled | ({"goals": {name: _need(goal) for name, goal in facility.goals.items()}} if facility.goals else {})


def _part(part: FacilityPart, facility: Facility) -> dict[str, Any]:
    words = {Kind.RACK: "rack", Kind.ZONE: "zone", Kind.SITE: "site"}
    place = {words[facility.parts[part.place].kind]: part.place} if part.place is not None else {}
    return place | _needs(part.needs) | _figures(part)


def _waiver(waiver: Waiver) -> dict[str, Any]:
    return {
        "finding": waiver.finding,
        "where": list(waiver.where),
        "because": waiver.because,
        "until": waiver.until.isoformat(),
    }


def _services(services: Services) -> dict[str, Any]:
    spelled = {name: _service(body) for name, body in services.declared().items()}
    if store := services.object_store:
        urls = [f"{'https' if each.has_tls else 'http'}://{each.socket}" for each in store.gateways]
        spelled["object-store"] = store.model_dump(exclude_defaults=True) | {"gateways": urls}
    return spelled


def _service(service: Database | Messaging | Api) -> dict[str, Any]:
    """The keys of a service. Values that are None are left out."""
    spelled: dict[str, Any] = {"engine": service.engine}
    if isinstance(service, Database | Messaging):
        spelled |= {"replicated_by": service.replicated_by}
    spelled |= {"on": list(service.on)}
    if isinstance(service, Database) and service.arbitrator:
        spelled |= {"arbitrator": service.arbitrator}
    if isinstance(service, Database) and service.member_timeout:
        spelled |= {"member_timeout": units.write_duration(service.member_timeout)}
    if isinstance(service, Image | BlockStorage) and (store := service.store):
        spelled |= {"store": _store(store)}
    if isinstance(service, Database | Messaging | Image | BlockStorage):
        spelled |= {"size": units.write_size(service.size)} if service.size else {}
    if isinstance(service, Database | Messaging | BlockStorage):
        spelled |= {"vip": str(service.vip.ip)} if service.vip else {}
    if isinstance(service, Database | Messaging):
        spelled |= {"port": service.port}
    if isinstance(service, Messaging) and service.clients:
        spelled |= {"clients": [*map(str, service.clients)]}
    if isinstance(service, Database) and service.backup:
        written = service.backup.model_dump()
        written |= {key: units.write_duration(written[key]) for key in ("every", "keep") if written[key]}
        spelled |= {"backup": {key: value for key, value in written.items() if value}}
    if isinstance(service, BlockStorage) and service.backup:
        spelled |= {"backup": _store(service.backup)}
    if isinstance(service, Identity) and service.openid:
        spelled |= {"openid": service.openid.model_dump(mode="json", exclude_none=True)}
    if isinstance(service, SingleThreadedApi):
        spelled |= {"processes": service.processes, "max_processes": service.max_processes}
    if isinstance(service, Compute):
        spelled |= {"disks": service.disks} | ({"move_encrypted": True} if service.move_encrypted else {})
    if isinstance(service, Compute) and (own := service.evacuation):
        spelled |= {
            "evacuate": True,
            "evacuate_after": units.write_duration(own.after),
            "evacuate_at_most": own.at_most,
            "evacuate_impaired": own.impaired,
        }
    if isinstance(service, NetworkService) and service.provider_networks:
        networks = {name: _provider_network(network) for name, network in service.provider_networks.items()}
        spelled |= {"provider_networks": networks, "gateways": list(service.gateways)}
    if isinstance(service, NetworkService) and service.probe_interval:
        spelled |= {"probe_interval": units.write_duration(service.probe_interval)}
    if isinstance(service, NetworkService) and service.resolvers:
        spelled |= {"resolvers": [*map(str, service.resolvers)]}
    if isinstance(service, Orchestration) and service.template_sources:
        spelled |= {"template_sources": [*map(str, service.template_sources)]}
    spelled |= {"settings": service.settings} if service.settings else {}
    return spelled | ({"files": service.files} if isinstance(service, Api) and service.files else {})


def _store(store: Store) -> Any:
    return store.kind if store.kind in ("drbd", "ceph") else {store.kind: store.options}


def _provider_network(network: ProviderNetwork) -> dict[str, Any]:
    vlans = [first if first == last else f"{first}-{last}" for first, last in network.vlans]
    return {
        "nic": network.nic,
        "on": list(network.on),
        **({"nics": network.nics} if network.nics else {}),
        **({"vlans": vlans} if vlans else {}),
        **({"mtu": network.mtu} if network.mtu else {}),
        **_needs({"via": network.via}),
        **({"switches": {host: _need(each) for host, each in network.switches.items()}} if network.switches else {}),
    }


def _lines(mapping: Mapping[str, Any], above: Path) -> Iterator[tuple[str, Path]]:
    for key, value in mapping.items():
        path = (*above, key)
        indented = f"{'  ' * len(above)}{_word(key)}:"
        if isinstance(value, dict) and value:
            yield indented, path
            yield from _lines(value, path)
        elif isinstance(value, list):
            yield f"{indented} [{', '.join(map(_word, value))}]", path
        else:
            yield f"{indented} {_word(value)}", path


def _word(value: object) -> str:
    """One value. It is quoted as in JSON if YAML would read the plain word differently."""
    if (
        isinstance(value, str)
        and re.fullmatch(r"(?!\d+$)(\./)?[\w/][\w./@+=-]*", value, re.ASCII)
        and scalar(value) == value
    ):
        return value
    return re.sub("[^ -~]", _escaped, json.dumps(value, ensure_ascii=False))


def _escaped(match: re.Match[str]) -> str:
    """A character in YAML's notation. JSON's differs for emojis, which it writes as two."""
    number = ord(match[0])
    return f"\\u{number:04x}" if number < 1 << 16 else f"\\U{number:08x}"
